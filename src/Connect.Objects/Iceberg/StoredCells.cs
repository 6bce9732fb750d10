using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Says what the cells of a data file mean, by the types in the table's own schema.</summary>
internal static class StoredCells
{
    private const long NanosPerMicro = 1000;

    /// <param name="cells">A row of a data file.</param>
    /// <param name="record">Names the fields. A column's name may differ in case, or by the name mapping.</param>
    public static Dictionary<string, StoredValue> RowOf(Table table, Value cells, Struct? record)
    {
        var columns = Fields(table.Schema, cells).ToList();
        var root = table.Root with { IgnoresCase = true };
        var row = new Dictionary<string, StoredValue>();
        foreach (var (field, given) in record?.Schema.Fields!.Zip(record.Values) ?? [])
        {
            var at = root.IndexOfField(field.Name);
            if (at < 0 || at >= columns.Count)
                continue;
            var stored = columns[at].Stored;
            var mayBeMapped = table.Mapping is not null && root.Children[at].Children.Length > 0;
            row[field.Name] = mayBeMapped ? StoredValue.Of(Named(root.Children[at], stored.Value, given)) : stored;
        }
        return row;
    }

    /// <summary>Returns what prints a key, given the cells of some columns that include the key's.</summary>
    public static Func<Value, string> KeyPrinter(Table table, Column key, Column read)
    {
        var parts = Array.ConvertAll(key.Children, column => (
            Type: table.Schema["fields"]!.AsArray().First(field => (int)field!["id"]! == column.Id)!["type"]!,
            At: Array.FindIndex(read.Children, other => other.Id == column.Id)));
        return cells => string.Join(", ", parts.Select(part => Of(part.Type, cells.At(part.At)).Value.Text));
    }

    /// <summary>Gives the members of stored structs the names that they have in the record's value.</summary>
    private static Value Named(Column column, Value stored, Value given) => column.Kind switch
    {
        _ when stored.IsNull => stored,
        LogicalKind.Array =>
            Value.OfItems([.. stored.Items.Select((item, i) => Named(column.Children[0], item, given.At(i)))]),
        LogicalKind.Map => Value.OfEntries([.. stored.Entries.Select((entry, i) =>
            KeyValuePair.Create(entry.Key, Named(column.Children[1], entry.Value, MemberAt(given, i))))]),
        LogicalKind.Struct when given.Struct is { } row => Value.OfEntries([.. stored.Entries.Select((entry, i) =>
            row.Schema.Fields!.FirstOrDefault(it => column.IndexOfField(it.Name) == i) is { } field
                ? KeyValuePair.Create(Value.Of(field.Name), Named(column.Children[i], entry.Value, row[field.Name]))
                : entry)]),
        _ => stored,
    };

    private static Value MemberAt(Value map, int index) => map.Kind == DataKind.Map
        ? map.Entries.ElementAtOrDefault(index).Value : map.Struct?.Values.ElementAtOrDefault(index) ?? default;

    private static IEnumerable<(string Name, StoredValue Stored)> Fields(JsonNode type, Value cells) =>
        type["fields"]!.AsArray()
            .Zip(cells.Items, (field, cell) => ((string)field!["name"]!, Of(field["type"]!, cell)));

    private static StoredValue Of(JsonNode type, Value cell)
    {
        if (cell.IsNull)
            return StoredValue.Of(cell);
        if (type is not JsonObject)
            return OfScalar(((string)type!).Split('(', ',', ')'), cell);
        return StoredValue.Of((string?)type["type"] switch
        {
            "list" => Value.OfItems([.. cell.Items.Select(item => Of(type["element"]!, item).Value)]),
            "map" => Value.OfEntries([.. cell.Items.Select(entry => KeyValuePair.Create(
                Of(type["key"]!, entry.Items[0]).Value, Of(type["value"]!, entry.Items.ElementAtOrDefault(1)).Value))]),
            _ => Value.OfEntries(
                [.. Fields(type, cell).Select(field => KeyValuePair.Create(Value.Of(field.Name), field.Stored.Value))]),
        });
    }

    /// <param name="type">The type's name and its parameters.</param>
    private static StoredValue OfScalar(string[] type, Value cell) => type[0] switch
    {
        "boolean" => new(new(LogicalKind.Boolean), cell),
        "int" or "long" => new(new(LogicalKind.Integer), cell),
        "float" => new(new(LogicalKind.Float) { Bits = 32 }, Value.OfFloat((float)cell.AsDouble)),
        "double" => new(new(LogicalKind.Float), cell),
        "decimal" => new(new(LogicalKind.Decimal), Value.OfJson(new ExactNumber(
            cell.Kind == DataKind.Integer ? cell.AsInt64 : new BigInteger(cell.AsBytes.Span, isBigEndian: true),
            int.Parse(type[2], CultureInfo.InvariantCulture)).ToString())),
        "date" => OfTime(LogicalKind.Date, Temporal.SecondsPerDay * Temporal.NanosPerSecond, cell),
        "time" => OfTime(LogicalKind.Time, NanosPerMicro, cell),
        "timestamp" or "timestamptz" => OfTime(LogicalKind.Timestamp, NanosPerMicro, cell),
        "uuid" => new(new(LogicalKind.Uuid), Value.Of($"{new Guid(cell.AsBytes.Span, bigEndian: true)}")),
        "binary" => new(new(LogicalKind.Bytes), cell),
        _ => StoredValue.Of(cell),
    };

    private static StoredValue OfTime(LogicalKind kind, long nanosPerUnit, Value count)
    {
        var type = new DataType(kind) { NanosPerUnit = nanosPerUnit };
        return new StoredValue(type, Value.Of(type.Text(count)));
    }
}
