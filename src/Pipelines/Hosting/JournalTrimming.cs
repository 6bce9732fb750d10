using Millrace.Base;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Hosting;

/// <summary>
/// Deletes the records of a journal that all readers have passed a while ago. It keeps their earlier positions in the
/// state topic, so that a capture which restarts often is trimmed too.
/// </summary>
internal sealed class JournalTrimming(IConnectors connectors, ConnectorConfig capture, Action<Notice> log)
{
    private const string Note = "passed";

    /// <summary>Records stay this long after all have read them, for a target that loses its last commits.</summary>
    private const long KeptMs = 10 * TimeSpan.MillisecondsPerMinute;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    public async Task RunAsync(CancellationToken cancellation)
    {
        while (true)
        {
            await SharedTicks.NextAsync(Interval, cancellation); // A restart does not postpone a tick.
            try
            {
                await TrimAsync(cancellation);
            }
            catch (Exception e) when (!cancellation.IsCancellationRequested)
            {
                log($"the journal of {capture.Name.As("connector")} cannot be trimmed: {e.Message.As("reason")}");
            }
        }
    }

    /// <summary>Returns null while a reader has no position.</summary>
    public static async Task<JournalPosition?> SlowestAsync(
        IConnectors connectors, ConnectorConfig source, CancellationToken cancellation)
    {
        using var state = new StateTopic(source, connectors.BootstrapServers);
        return await SlowestAsync(connectors, source, state, cancellation);
    }

    private static async Task<JournalPosition?> SlowestAsync(
        IConnectors connectors, ConnectorConfig source, StateTopic state, CancellationToken cancellation)
    {
        var readers = connectors.States.Select(it => it.Name).Where(name => name == source.Name
            ? source[JournalProperties.WritesTopics]
            : connectors.Properties(name)?.GetValueOrDefault(PipelineSettings.CaptureProperty) == source.Name
                && !TopicOptions.IsStreamOfCapture(connectors.Properties(name)));
        if (source[CaptureProperties.UsedBySql])
            readers = readers.Concat(await state.ReadersAsync(SqlSource.ReaderPrefix, cancellation));
        var positions = new List<JournalPosition>();
        foreach (var reader in readers)
        {
            if (await state.ReportOfAsync(reader, cancellation) is not { Position: { } position } report)
                return null;
            positions.AddRange(position, report.CopyPosition ?? position, report.PassedFrom ?? position);
            positions.Add(report.StoredPosition ?? position);
        }

        return positions.MinBy(position => position.Offset);
    }

    private async Task TrimAsync(CancellationToken cancellation)
    {
        using var state = new StateTopic(capture, connectors.BootstrapServers);
        if (await SlowestAsync(connectors, capture, state, cancellation) is not { } slowest)
            return;
        var notes = state.NotesOf(capture.Name);
        var stored = StoredJson.Read<List<Passed>>(await notes.ReadAsync(Note, cancellation) ?? "[]");
        var nowMs = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

        // A reader that has gone back, as after a restore, must pass its records again.
        var passed =
            stored.FindAll(it => it.Position.Journal == slowest.Journal && it.Position.Offset <= slowest.Offset);
        if (passed.FindLast(it => nowMs - it.AtMs >= KeptMs) is { } due)
        {
            using var journal = new CaptureJournal(capture, connectors.BootstrapServers);
            await journal.TrimAsync(due.Position, cancellation);
            passed.RemoveAll(it => it.Position.Offset < due.Position.Offset);
        }
        if (passed.LastOrDefault()?.Position.Offset != slowest.Offset)
            passed.Add(new Passed(slowest, nowMs));
        if (!passed.SequenceEqual(stored))
            await notes.WriteAsync(Note, StoredJson.Write(passed), cancellation);
    }

    /// <summary>The position of the slowest reader at a time.</summary>
    private sealed record Passed(JournalPosition Position, long AtMs);
}
