using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;
using Millrace.Connect.Sources.Io;
using Millrace.Protocol;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>The connector of a <see cref="SourceKind"/>: checks, snapshots and stream, attempt after attempt.</summary>
internal sealed class SourceConnector(
    SourceKind kind, ConnectorConfig config, string bootstrapServers, Action<Notice> log)
    : CaptureConnector(config, bootstrapServers, new SourceProgress(), log)
{
    private const int WatchesPerCheck = 5;

    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WatchBackoff = TimeSpan.FromSeconds(5);

    private LogGap? _gap;
    private bool _hasStarted;

    private protected override OffsetKeys Keys => CaptureOffset.Keys(kind, Config);

    private SourceProgress Own => (SourceProgress)Progress;

    private protected override Task AttemptAsync(CancellationToken cancellation) =>
        WithWriterAsync((offset, count) => Own.Committed((CaptureOffset)offset, count), RunAsync, cancellation);

    private protected override async Task WatchAsync(bool isResting, CancellationToken cancellation)
    {
        while (!isResting)
        {
            // Until an attempt has started, more logins would only add to the failed ones.
            await Task.Delay(WatchInterval / 4, cancellation);
            if (Status.State is not (Runtime.ConnectorState.Streaming or Runtime.ConnectorState.Snapshot))
                continue;
            try
            {
                await using var database = await kind.OpenAsync(kind.ContextOf(Config), cancellation);
                for (var count = 0L; ; await Task.Delay(WatchInterval, cancellation))
                {
                    Own.Watched(await database.EndAsync(cancellation));
                    if (count++ % WatchesPerCheck == 0)
                        Progress.Findings.Replace(finding => finding.Name == ISourceDatabase.ReplicaStopped,
                            await database.CheckReplicationAsync(cancellation) is { } stopped ? [stopped] : [], Log);
                }
            }
            catch (Exception) when (!cancellation.IsCancellationRequested)
            {
                Own.Watched(null); // The attempt reports the error if it concerns the stream.
            }

            await Task.Delay(WatchBackoff, cancellation);
        }
    }

    private protected override bool IsRetriable(Exception error) => error is NotReadyException
        || (error is not (ConnectorException or ConfigException) && (error is IOException || kind.IsRetriable(error)));

    private protected override bool ChangesPlan(Exception error)
    {
        _gap = (error as LogGapException)?.Gap ?? _gap;
        return error is LogGapException or TablesAddedException;
    }

    private protected override string Describe(Exception error) => error.Message;

    private protected override Exception Unexpected(Exception error) => new ConnectorException(
        $"cannot capture from {kind.Product}: {error.Message}",
        "restart the connector when the cause is removed; it continues at its stored position", error);

    private protected override Exception Translated(Exception error) =>
        error is OperationCanceledException or ConnectorException ? error
        : kind.Explain(error, Config) ?? KafkaErrors.Translate(error, Config);

    private async Task RunAsync(SourceWriter output, Action<Exception> failed, CancellationToken cancellation)
    {
        if (Lease is not null)
            await Lease.ConfirmAsync(cancellation);
        var offsets = await output.OpenAsync(failed, cancellation);
        var stored = CaptureOffset.Of(kind, offsets);
        var source = kind.ContextOf(Config, stored, Progress.Findings, Log);
        var context = new CaptureContext(kind, source, output.Writer, Own, BootstrapServers);
        await using var database = await context.OpenAsync(cancellation);
        var all = await database.TablesAsync(cancellation);
        var captured = all.Where(source.Tables.Includes).ToList();
        var found = await new SourceChecks(source).RunAsync(database, all, captured, cancellation);
        if (found.FindAll(f => f.Severity == Severity.Error) is { Count: > 0 } errors)
            throw new ConnectorException(errors);
        if (found.FindAll(f => f.Severity == Severity.Wait) is { Count: > 0 } obstacles)
            throw new NotReadyException(new ConnectorException(obstacles).Message);
        Progress.Findings.Start(found, Log);
        if (offsets.Position.AsSpan().IndexOf("\"incremental_snapshot_collections\""u8) >= 0)
            Progress.Findings.Add(new Finding("snapshot_not_continued", "Debezium had not finished an incremental "
                + "snapshot, and it is not continued", $"request it again: millrace cdc snapshot {Config.Name} TABLE")
            { Severity = Severity.Hint }, Log);
        var topics = captured.DistinctBy(source.Tables.TopicOf).ToDictionary(source.Tables.TopicOf, t => t.FullName);
        Progress.Capture(topics, output.Writer.Pending);
        var start = await new SourceStart(context, database, captured) { KnownGap = _gap, IsRetry = _hasStarted }
            .RunAsync(stored, cancellation);
        (_gap, _hasStarted) = (null, true);
        if (Config[SnapshotProperties.Mode] == "initial_only")
            return;
        using var stream = new SourceStream(context, start, Signals);
        try
        {
            await stream.RunAsync(database, start.Start, found, cancellation);
        }
        finally
        {
            using var timeout = new CancellationTokenSource(FlushOnStop ? StopTimeout : TimeSpan.Zero);
            if (FlushOnStop && !output.HasFailed)
                await stream.FlushAsync(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>A check has found a condition that clears by itself.</summary>
    private sealed class NotReadyException(string message) : Exception(message);
}
