using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Sinks;

/// <summary>
/// Gives a copy's rows an unchanged field for each value that the target has in a kept column. A sink keeps such a
/// value as it keeps a large one that an update lacks. Owned by one task.
/// </summary>
internal sealed class KeptValues(ISinkReader reader, IReadOnlyList<string> columns) : IAsyncDisposable
{
    private const int RowsAtOnce = 500;

    private static readonly Schema AnyType = Schema.String.AsOptional() with { IsInferred = true };

    /// <summary>Sinks prepare a table once for each instance of a schema.</summary>
    private readonly Dictionary<string, Schema> _schemas = [];

    public async Task<List<SinkRecord>> MarkAsync(IEnumerable<SinkRecord> rows, CancellationToken cancellation)
    {
        var marked = new List<SinkRecord>();
        foreach (var some in rows.Chunk(RowsAtOnce))
        {
            _schemas.Clear();
            var stored = await reader.ReadAsync(Array.ConvertAll(some, row => Extended(row, columns)), cancellation);
            marked.AddRange(some.Zip(stored, (row, old) =>
                Extended(row, columns.Where(name => old?.GetValueOrDefault(name)?.Value.IsNull == false))));
        }
        return marked;
    }

    public ValueTask DisposeAsync() => reader.DisposeAsync();

    private SinkRecord Extended(SinkRecord record, IEnumerable<string> names)
    {
        if (record.Row is not { } row || names.Where(it => row.Schema.IndexOf(it) < 0).ToList() is not [_, ..] added)
            return record;
        var id = string.Join('\0', added);
        if (!_schemas.TryGetValue(id, out var schema))
            _schemas[id] = schema = Schema.Struct(
                "row", null, [.. row.Schema.Fields!, .. added.Select(name => new Field(name, AnyType))]);
        return record with { Row = new Struct(schema, [.. row.Values, .. added.Select(_ => Value.Unchanged)]) };
    }
}
