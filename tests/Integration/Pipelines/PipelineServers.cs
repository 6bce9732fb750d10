using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>A Millrace and a PostgreSQL for tests that run one at a time, and may keep a slot from being created.
/// </summary>
public sealed class PipelineServers : IAsyncLifetime
{
    private Task<PrivatePostgres>? _postgres;
    private Task<MillraceServer>? _millrace;

    public ValueTask InitializeAsync() => default;

    public async ValueTask DisposeAsync()
    {
        if (_millrace is { IsCompletedSuccessfully: true })
            await (await _millrace).DisposeAsync();
        if (_postgres is { IsCompletedSuccessfully: true })
            await (await _postgres).DisposeAsync();
    }

    internal Task<MillraceServer> MillraceAsync() => _millrace ??= MillraceServer.Start();

    internal Task<PrivatePostgres> PostgresAsync()
    {
        PrivatePostgres.Require();
        return _postgres ??= PrivatePostgres.LeaseAsync();
    }
}
