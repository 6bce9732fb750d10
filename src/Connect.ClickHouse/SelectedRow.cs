using System.Collections;
using System.Diagnostics.CodeAnalysis;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.ClickHouse;

/// <summary>A column of a query's result.</summary>
/// <param name="Place">Its index among the selected columns.</param>
internal sealed record SelectedColumn(int Place, DataType Type);

/// <summary>
/// A row of a query's result. All rows share their columns, and a field is made only when it is read, because a history
/// holds thousands of rows at once. Immutable.
/// </summary>
/// <param name="values">As the server prints them in JSON. Further ones may follow those of the columns.</param>
internal sealed class SelectedRow(Dictionary<string, SelectedColumn> columns, IReadOnlyList<Value> values)
    : IReadOnlyDictionary<string, StoredValue>
{
    public int Count => columns.Count;

    public IEnumerable<string> Keys => columns.Keys;

    public IEnumerable<StoredValue> Values => columns.Values.Select(FieldOf);

    public StoredValue this[string key] => FieldOf(columns[key]);

    public bool ContainsKey(string key) => columns.ContainsKey(key);

    public bool TryGetValue(string key, [MaybeNullWhen(false)] out StoredValue value)
    {
        value = columns.TryGetValue(key, out var column) ? FieldOf(column) : null;
        return value is not null;
    }

    public IEnumerator<KeyValuePair<string, StoredValue>> GetEnumerator() =>
        columns.Select(it => KeyValuePair.Create(it.Key, FieldOf(it.Value))).GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static Value Respelled(DataType type, Value value) => type switch
    {
        // An array comes within another, which is empty for null.
        { Element: { } element } => value.Items is [var array] ? ItemsOf(element, array) : default,
        { Kind: LogicalKind.Float } when value.Kind == DataKind.String =>
            Value.Of(value.Text switch { "inf" => "Infinity", "-inf" => "-Infinity", _ => "NaN" }),
        _ => value,
    };

    private static Value ItemsOf(DataType element, Value array) =>
        Value.OfItems([.. array.Items.Select(item => Respelled(element, item))]);

    private StoredValue FieldOf(SelectedColumn column) =>
        new(column.Type, Respelled(column.Type, values[column.Place]));
}
