using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>What the copy sources of all products share: positions, and drivers' errors as ones to retry.</summary>
internal abstract class CopySource(SourceKind kind, ConnectorConfig config) : ICopySource
{
    public virtual bool AwaitsTransactions => false;

    protected ConnectorConfig Config => config;

    public LogPosition Parse(string position) => kind.ParsePosition(JsonNode.Parse(position)!.AsObject());

    public Task<string> IdentityAsync(CancellationToken cancellation) => ExplainedAsync(IdentifyAsync(cancellation));

    public Task<string?> FindRewindAsync(LogPosition position, CancellationToken cancellation) =>
        ExplainedAsync(CompareHistoryAsync(position, cancellation));

    public Task<string?> FindDoubtAsync(LogPosition position, CancellationToken cancellation) =>
        ExplainedAsync(DoubtHistoryAsync(position, cancellation));

    public Task<ISourceSnapshot> OpenViewAsync(int readers, string? captured, CancellationToken cancellation)
    {
        // A reader with its own lists does not follow the tables that signals have added.
        var offset = captured is null || config.ReaderSelection is not null ? null
            : CaptureOffset.Of(kind.ParsePosition, Encoding.UTF8.GetBytes(captured), null);
        return ExplainedAsync(OpenAsync(readers, offset, cancellation));
    }

    public abstract Task<string?> ActivityAsync(CancellationToken cancellation);

    protected abstract Task<string> IdentifyAsync(CancellationToken cancellation);

    protected virtual Task<string?> DoubtHistoryAsync(LogPosition position, CancellationToken cancellation) =>
        Task.FromResult<string?>(null);

    protected abstract Task<string?> CompareHistoryAsync(LogPosition position, CancellationToken cancellation);

    /// <param name="captured">Has the tables that signals have added.</param>
    protected abstract Task<ISourceSnapshot> OpenAsync(
        int readers, CaptureOffset? captured, CancellationToken cancellation);

    private async Task<T> ExplainedAsync<T>(Task<T> call)
    {
        try
        {
            return await call;
        }
        catch (Exception e) when (e is not (OperationCanceledException or ConnectorException or ConfigException
            or IOException))
        {
            throw new IOException(kind.FailureOf(e, config).Problem, e);
        }
    }
}
