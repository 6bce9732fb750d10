using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Says what the cells of a data file mean, by the types in the table's own schema.</summary>
internal static class StoredCells
{
    private const long NanosPerMicro = 1000;

    /// <param name="schema">The table's schema as the catalog has it.</param>
    /// <param name="cells">A row of a data file.</param>
    /// <param name="record">Names the fields. A column's name may differ from its field's in case.</param>
    public static Dictionary<string, StoredValue> RowOf(JsonNode schema, Value cells, Schema? record)
    {
        var columns = Fields(schema, cells).ToList();
        var row = new Dictionary<string, StoredValue>();
        foreach (var name in record?.Fields!.Select(field => field.Name) ?? [])
        {
            if ((columns.Find(column => column.Name == name).Stored
                ?? columns.Find(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Stored)
                is { } stored)
                row[name] = stored;
        }
        return row;
    }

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
