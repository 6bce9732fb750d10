using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Records;

/// <summary>The connector of a <see cref="RecordSource"/>.</summary>
internal sealed class RecordConnector(
    RecordSource source, ConnectorConfig config, string bootstrapServers, Action<Notice> log)
    : CaptureConnector(config, bootstrapServers, new RecordProgress(), log), IConnector
{
    private protected override OffsetKeys Keys => KeysOf(Config);

    private RecordProgress Own => (RecordProgress)Progress;

    /// <summary>Keys under which nothing is stored, because every source partition has a key of its own.</summary>
    public static OffsetKeys KeysOf(ConnectorConfig config) =>
        new(PartitionOffsets.KeyOf(config.Name, []), PartitionOffsets.KeyOf(config.Name, []));

    Task<SignalRefusal?> IConnector.AskAsync(Signal signal) => Task.FromResult<SignalRefusal?>(
        new($"{Config[CaptureProperties.ConnectorClass]} takes no signals; to read again, reset its offsets", false));

    public override async Task ForgetAsync(CancellationToken cancellation)
    {
        using var router = new RequestRouter(Config.ClientSettings(BootstrapServers));
        await new OffsetStore(router, Config, Keys, Log).DeletePartitionsAsync(cancellation);
    }

    private protected override Task AttemptAsync(CancellationToken cancellation) =>
        WithWriterAsync((_, count) => Own.Committed(count), RunAsync, cancellation);

    private protected override Task WatchAsync(bool isResting, CancellationToken cancellation) => Task.CompletedTask;

    private protected override bool IsRetriable(Exception error) =>
        error is not (ConnectorException or ConfigException or FileNotFoundException)
        && (error is IOException || source.IsRetriable(error));

    private protected override bool ChangesPlan(Exception error) => false;

    private protected override string Describe(Exception error) =>
        error is ClusterException ? error.Message : source.Explain(error, Config).Problem;

    private protected override Exception Unexpected(Exception error) => source.Explain(error, Config);

    private async Task RunAsync(SourceWriter writer, Action<Exception> failed, CancellationToken cancellation)
    {
        if (Lease is not null)
            await Lease.ConfirmAsync(cancellation);
        await writer.OpenAsync(failed, cancellation);
        var stored = await writer.ReadPartitionsAsync(cancellation);
        Progress.Capture([], writer.Writer.Pending);
        await source.RunAsync(new RecordOutput(Config.Fresh(), writer.Writer, stored, Own, Log), cancellation);
    }
}
