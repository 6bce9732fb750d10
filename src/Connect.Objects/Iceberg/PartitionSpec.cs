using System.Buffers.Binary;
using System.Globalization;
using System.Numerics;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>Iceberg's partition transforms, from a row to its partition tuple.</summary>
internal sealed partial class PartitionSpec
{
    private const long HourMicros = 3_600_000_000;
    private readonly List<(int[] Path, Func<Value, Value> Transform)> _fields = [];

    /// <exception cref="ConnectorException">The sink does not know a transform, or not for its column.</exception>
    public PartitionSpec(int id, JsonArray fields, Column root)
    {
        (Id, Json, Tuple) = (id, fields.ToJsonString(), new Column("partition", ColumnTypes.Struct));
        foreach (var field in fields)
        {
            var (name, transform) = ((string)field!["name"]!, (string)field["transform"]!);
            var (path, source) = Leaves(root).FirstOrDefault(leaf => leaf.Column.Id == (int)field["source-id"]!);
            var (type, apply) = TransformOf(transform, source?.Type ?? ColumnTypes.Int) ?? throw new ConnectorException(
                $"the sink cannot partition by {transform} of column {source?.Name}, whose type is {source?.Type}",
                "partition by a column that is a boolean, an integer, a string, a date or a timestamp");
            _fields.Add((path ?? [int.MaxValue], apply));
            Tuple = Tuple with { Children = [.. Tuple.Children, new(name, type) { Id = (int)field["field-id"]! }] };
        }
    }

    public int Id { get; }

    public string Json { get; }

    /// <summary>The columns of a partition tuple.</summary>
    public Column Tuple { get; }

    /// <summary>Reads a partition-by property, such as "day(ts),bucket(id, 16)"; null if it is malformed.</summary>
    public static List<(string Column, string Transform)>? Parse(string text) =>
        Terms().Match(text) is { Success: true } match ? [.. match.Groups["term"].Captures.Select(term =>
            term.Value.Split(['(', ',', ')'], StringSplitOptions.TrimEntries) switch
            {
                [var transform, var column, var width, _] => (column, $"{transform}[{width}]"),
                [var transform, var column, _] => (column, transform.TrimEnd('s')),
                var parts => (parts[0], "identity"),
            })] : null;

    /// <summary>The fields of a new table's spec.</summary>
    public static JsonArray FieldsOf(string partitionBy, Column root) => [.. Parse(partitionBy)!.Select((term, i) =>
        new JsonObject
        {
            ["field-id"] = 1000 + i,
            ["source-id"] = term.Column.Split('.')
                .Aggregate((Column?)root, (parent, name) => parent?.Children.FirstOrDefault(c => c.Name == name))?.Id
                ?? throw new ConnectorException(
                    $"the first record of a new table has no value for {term.Column}", "check partition-by"),
            ["name"] = term.Column + (term.Transform == "identity" ? "" : $"_{term.Transform.Split('[')[0]}"),
            ["transform"] = term.Transform,
        })];

    public Value TupleOf(Value row) => Value.OfItems([.. _fields.Select(field =>
        field.Path.Aggregate(row, Rows.At) is { IsNull: false } cell ? field.Transform(cell) : default)]);

    /// <summary>MurmurHash3 for x86 with 32 bits and seed 0, as Iceberg's specification demands.</summary>
    internal static int Hash(Value cell)
    {
        Span<byte> number = stackalloc byte[8];
        BinaryPrimitives.WriteInt64LittleEndian(number, cell.Kind == DataKind.Integer ? cell.AsInt64 : 0);
        var bytes =
            cell.Kind == DataKind.Integer ? number : (cell.Kind == DataKind.String ? cell.Utf8 : cell.AsBytes).Span;
        var (hash, tail, whole) = (0u, 0u, bytes.Length & ~3);
        for (var i = 0; i < whole; i += 4)
            hash = BitOperations.RotateLeft(hash ^ Mix(BinaryPrimitives.ReadUInt32LittleEndian(bytes[i..])), 13) * 5
                + 0xE6546B64;
        for (var i = bytes.Length - 1; i >= whole; i--)
            tail = tail << 8 | bytes[i];
        hash ^= Mix(tail) ^ (uint)bytes.Length;
        hash = (hash ^ hash >> 16) * 0x85EBCA6B;
        hash = (hash ^ hash >> 13) * 0xC2B2AE35;
        return (int)(hash ^ hash >> 16);

        static uint Mix(uint block) => BitOperations.RotateLeft(block * 0xCC9E2D51, 15) * 0x1B873593;
    }

    private static IEnumerable<(int[] Path, Column Column)> Leaves(Column column) => column.Kind != LogicalKind.Struct
        ? [([], column)] : column.Children.SelectMany(
            (child, index) => Leaves(child).Select(leaf => (leaf.Path.Prepend(index).ToArray(), leaf.Column)));

    private static (DataType Type, Func<Value, Value> Apply)? TransformOf(string transform, DataType source)
    {
        var parts = transform.Split('[', ']');
        var width = parts.Length > 1 ? int.Parse(parts[1], CultureInfo.InvariantCulture) : 0;
        var kind = source.Kind;
        var isTime = kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;
        var isPlain = isTime || kind is LogicalKind.Integer or LogicalKind.String;
        return parts[0] switch
        {
            "identity" when isPlain || kind == LogicalKind.Boolean => (source, cell => cell),
            "void" => (source, _ => default),
            "bucket" when isPlain || kind is LogicalKind.Uuid or LogicalKind.Bytes =>
                (ColumnTypes.Int, cell => Value.Of((Hash(cell) & int.MaxValue) % width)),
            "truncate" when kind == LogicalKind.Integer =>
                (source, cell => Value.Of(Gregorian.Floor(cell.AsInt64, width) * width)),
            "truncate" when kind == LogicalKind.String =>
                (source, cell => Value.Of(string.Concat(cell.Text!.EnumerateRunes().Take(width)))),
            "year" when isTime => (ColumnTypes.Int, cell => Value.Of(Gregorian.Floor(Month(cell), 12))),
            "month" when isTime => (ColumnTypes.Int, cell => Value.Of(Month(cell))),
            "day" when isTime => (ColumnTypes.Date, cell => Value.Of(Day(cell))),
            "hour" when isTime && kind != LogicalKind.Date =>
                (ColumnTypes.Int, cell => Value.Of((int)Gregorian.Floor(cell.AsInt64, HourMicros))),
            _ => null,
        };

        long Day(Value cell) =>
            kind == LogicalKind.Date ? cell.AsInt64 : Gregorian.Floor(cell.AsInt64, 24 * HourMicros);

        long Month(Value cell)
        {
            var date = Gregorian.DateOf(Day(cell));
            return (date.Year - 1970) * 12 + date.Month - 1;
        }
    }

    [GeneratedRegex(@"\A(\s*(?<term>(year|month|day|hour)s?\([^(),]+\)|(bucket|truncate)\([^(),]+,\s*[1-9]\d{0,8}\)"
        + @"|[^(),\s][^(),]*)\s*(,|\z))*\z")]
    private static partial Regex Terms();
}
