using Millrace.Connect.Config;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks;

/// <summary>
/// Lets the events of a table share one source block. A batch then has fewer objects for the garbage collector and the
/// sink to visit. Owned by one thread at a time.
/// </summary>
/// <param name="fields">The fields in which a shared block equals the event's own.</param>
internal sealed class SharedSources(IReadOnlyList<string> fields)
{
    private const int MaxTopics = 10_000;
    private readonly Dictionary<string, SourceTable> _tables = [];

    /// <summary>Whether the fields are the same in all events of a table.</summary>
    public bool HasOnlyNames => fields.All(name => name is "connector" or "name" or "db" or "schema" or "table");

    /// <summary>Returns null for a sink that needs whole events.</summary>
    public static SharedSources? For(ISink sink, ConnectorConfig config) =>
        sink.SourceFields(config) is { } fields ? new(fields) : null;

    public Struct? Like(string topic, Struct source)
    {
        if (_tables.TryGetValue(topic, out var table) && table.IsOf(source))
            return table.Source;
        if (_tables.Count >= MaxTopics)
            _tables.Clear();
        _tables[topic] = table = new SourceTable(source, fields);
        return table.Source;
    }
}
