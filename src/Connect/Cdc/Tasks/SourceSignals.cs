using System.Text;
using System.Text.Json;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Snapshots;
using Millrace.Connect.Config;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Cdc.Tasks;

/// <summary>
/// Collects the signals of all channels and applies them. Used only during a turn at the stream's head. Invariants:
/// 1. A signal's effect is stored together with the position after the signal.
/// 2. A sender learns of success only once that position is on stable storage, except for a blocking snapshot.
/// </summary>
internal sealed class SourceSignals(CaptureContext context, SourceSession session, StreamHead head)
{
    private readonly SignalHandler _handler = new(context, session, head);

    private readonly string _table = context.Config[SnapshotProperties.SignalEnabledChannels].Contains("source")
        ? context.Config[SnapshotProperties.SignalDataCollection] : "";

    /// <summary>Signals in the stream. They end with the attempt, because the next one reads them again.</summary>
    private readonly Queue<Signal> _streamed = new();

    public bool HasStreamed => _streamed.Count > 0;

    private StringComparison Comparison => session.Comparison;

    /// <summary>Takes a signal from the stream.</summary>
    public void Add(Signal signal) => _streamed.Enqueue(signal);

    /// <summary>A row that is inserted into the signal table is a signal.</summary>
    public void Changed(TableSchema table, RowChange change)
    {
        if (_table.Length == 0 || change.Operation != Operation.Create || change.After.Count < 3 || table.HasOwnEnvelope
            || !_table.EndsWith(table.Table, Comparison) || !_table.Equals($"{table.Schema}.{table.Table}", Comparison))
            return;
        var (id, type, data) = (Text(0), Text(1), Text(2));
        if (Signal.ParseData(data) is { } parsed)
            Add(new Signal(id, type, parsed));
        else
            context.Log($"signal {id.As("id")}: its data is not a JSON object: {data.As("data")}");

        string Text(int column)
        {
            if (change.After.Kind(column) != ValueKind.Text)
                return "";
            if (table.Row.ElementAtOrDefault(column)?.Type is not { IsUtf8: false } encoded)
                return Encoding.UTF8.GetString(change.After.Text(column));
            var json = new JsonOutput();
            encoded.Write(change.After.Text(column), json);
            return JsonElement.Parse(json.Written).ToString();
        }
    }

    /// <summary>Applies the waiting signals, and stores their effect with the position after them.</summary>
    /// <exception cref="TablesAddedException">The stream must start again.</exception>
    public async Task ApplyAllAsync(CancellationToken cancellation)
    {
        var senders = new List<Signal>();
        try
        {
            while (_streamed.TryDequeue(out var signal) || context.Signals.TryTake(out signal))
            {
                senders.Add(signal);
                await _handler.ApplyAsync(signal, cancellation);
            }

            await head.CommitAsync(cancellation);
        }
        catch (Exception e)
        {
            var refusal = e is not OperationCanceledException ? SignalRefusal.Of(e, isUnknownTable: false)
                : new("the connector stopped before it stored the request; send it again", IsUnknownTable: false);
            senders.ForEach(signal => signal.Response?.TrySetResult(refusal));
            throw;
        }

        Invariant.That(ReferenceEquals(head.Written, head.Offset));
        senders.ForEach(signal => signal.Response?.TrySetResult(null));
        if (session.MustRestart)
            throw new TablesAddedException();
    }
}

/// <summary>Ends a stream, so that the next one has the added tables.</summary>
internal sealed class TablesAddedException() : Exception("tables were added, so the stream starts again");
