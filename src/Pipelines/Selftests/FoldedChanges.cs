using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Sources;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Selftests;

/// <summary>Applies a source's stream to the rows of one table, which it keeps as JSON by their keys.</summary>
internal sealed class FoldedChanges(Dictionary<string, string> rows, ISnapshotView view, ISourceBlock source)
    : IChangeOutput
{
    private LogPosition _position = view.Position;
    private ISourceOffset? _state = view.State;

    /// <summary>The rows at the last commit. Any task may read them.</summary>
    public IReadOnlyDictionary<string, string> Rows { get; private set; } = rows.ToDictionary();

    /// <summary>Where the next stream continues.</summary>
    public StreamStart Start => new(_position, _state is null ? null : JsonNode.Parse(_state.ToJson()));

    public ISourceBlock Source => source;

    public long CommitMicros { get; set; }

    public ulong CommitOrder { get; set; }

    public string MetadataId { get; set; } = "";

    public bool HasPendingReads => false;

    public static async Task<Dictionary<string, string>> ReadAsync(ITableReader reader, CancellationToken cancellation)
    {
        var found = new Dictionary<string, string>();
        var change = new RowChange();
        while (await reader.ReadAsync(change.After, cancellation))
            found[KeyOf(reader.Schema, change.After)] = TextOf(reader.Schema, change);
        return found;
    }

    public ValueTask PublishAsync(TableSchema table, RowChange change, CancellationToken cancellation)
    {
        if (change.Operation == Operation.Delete || table.ChangesKey(change))
            rows.Remove(KeyOf(table, change.Before));
        if (change.Operation is Operation.Create or Operation.Update)
            rows[KeyOf(table, change.After)] = TextOf(table, change);
        return default;
    }

    public ValueTask CommitAsync(LogPosition end, CancellationToken cancellation)
    {
        (_position, Rows) = (end, rows.ToDictionary());
        return default;
    }

    public ValueTask AdvanceAsync(LogPosition end, CancellationToken cancellation) => CommitAsync(end, cancellation);

    public void Store(ISourceOffset state) => _state = state;

    public bool Publishes(TableSchema table, RowChange change) => true;

    public bool HasPendingReadOf(string table) => false;

    // The other calls concern topics and snapshots, and change no row.
    public ValueTask BeginAsync(string? id, long commitMicros, CancellationToken cancellation) => default;

    public ValueTask SendAsync(string topic, Payload key, Payload value, CancellationToken cancellation) => default;

    public ValueTask SendMessageAsync(Payload key, Payload value, CancellationToken cancellation) => default;

    public ValueTask<SourcePosition> CountAsync(string collection, CancellationToken cancellation) => default;

    public void StorePosition() { }

    public void Signal(Signal signal) { }

    public void Resync(string table) { }

    public void Backfill(string table) { }

    public void Dropped(string table) { }

    public void SchemaChanged() { }

    public void KeyChanged(string table) { }

    private static string KeyOf(TableSchema table, Row row)
    {
        var output = new JsonOutput();
        table.WriteKeyPayload(row, BeforeKind.None, null, output);
        return Encoding.UTF8.GetString(output.Written);
    }

    private static string TextOf(TableSchema table, RowChange change)
    {
        var output = new JsonOutput();
        table.WriteRow(change.After, BeforeKind.None, change.Before, output);
        return Encoding.UTF8.GetString(output.Written);
    }
}
