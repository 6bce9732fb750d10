using System.Diagnostics;
using System.Globalization;
using Millrace.Connect.Http.Warehouses;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Snowflake;

/// <summary>A value with the name of its column.</summary>
internal readonly record struct Cell(string Name, Schema? Schema, Value Value);

/// <summary>A table's columns as DESCRIBE TABLE lists them, and the encoding of rows for them.</summary>
internal sealed class SnowflakeTable
{
    private const int MaxDigits = 38;
    private readonly Dictionary<string, Column> _columns = new(StringComparer.OrdinalIgnoreCase);
    private readonly Column[] _required;
    private readonly HashSet<Column> _written = [];
    private readonly Cells _cells;

    /// <param name="description">Rows of name, type, kind, null? and default.</param>
    public SnowflakeTable(IEnumerable<string?[]> description, Loss allowed)
    {
        _cells = new Cells(allowed);
        foreach (var row in description)
            _columns[row[0]!] = new Column(row[0]!, Parse(row[1]!), row is [_, _, _, "N", null, ..]);
        _required = [.. _columns.Values.Where(column => column.IsRequired)];
    }

    /// <summary>When the description was read, as a timestamp of <see cref="Stopwatch"/>.</summary>
    public long DescribedAt { get; } = Stopwatch.GetTimestamp();

    public static string TypeOf(Schema? schema) => schema is null ? "VARIANT" : TypedTargets.TypeOf(schema) switch
    {
        { Kind: LogicalKind.Decimal, Scale: >= 0 and < MaxDigits and var scale } => $"NUMBER(38,{scale})",
        { Kind: LogicalKind.Decimal or LogicalKind.String or LogicalKind.Bytes } => "VARCHAR",
        { Kind: LogicalKind.Date } => "DATE",
        { Kind: LogicalKind.Time } => "TIME",
        { Kind: LogicalKind.Timestamp } => "TIMESTAMP_NTZ",
        { Kind: LogicalKind.ZonedTimestamp } => "TIMESTAMP_TZ",
        { Kind: LogicalKind.Integer } => "NUMBER(38,0)",
        { Kind: LogicalKind.Float } => "FLOAT",
        { Kind: LogicalKind.Boolean } => "BOOLEAN",
        { Kind: LogicalKind.Array } => "ARRAY",
        _ => "VARIANT",
    };

    public bool HasColumnsOf(SnowflakeTable other) => _columns.Values.SequenceEqual(other._columns.Values);

    public bool Has(string column) => _columns.ContainsKey(column);

    /// <summary>Writes a line of NDJSON. Every value that is not null must have a column.</summary>
    /// <exception cref="FormatException">A value does not fit its column.</exception>
    public void Write(List<Cell> cells, JsonOutput output)
    {
        _written.Clear();
        output.Raw((byte)'{');
        foreach (var (name, schema, value) in cells)
        {
            if (value.IsNull)
                continue;
            if (!_columns.TryGetValue(name, out var column) || !_written.Add(column))
                throw new FieldException(
                    name, column is null ? "the table has no such column" : "two fields have this column");
            if (_written.Count > 1)
                output.Raw((byte)',');
            output.String(column.Name);
            output.Raw((byte)':');
            try
            {
                Write(column, schema, value, output);
            }
            catch (Exception e) when (Cells.IsRefusal(e))
            {
                throw new FieldException(name, TypedTargets.ReasonOf(e));
            }
        }
        if (Array.Find(_required, column => !_written.Contains(column)) is { } missing)
            throw new FieldException(missing.Name, "the column is NOT NULL");
        output.Raw("}\n"u8);
    }

    private static DataType Parse(string name)
    {
        var parts = name.Split(['(', ',', ')', ' ']);
        var type = parts[0] switch
        {
            "NUMBER" => new(LogicalKind.Decimal) { Precision = Size(1) ?? MaxDigits, Scale = Size(2) ?? 0 },
            "FLOAT" => Cells.Double,
            "BOOLEAN" => new(LogicalKind.Boolean),
            "BINARY" => new(LogicalKind.Bytes) { Length = Size(1) },
            "DATE" => Cells.TimeType(LogicalKind.Date, 0),
            "TIME" => Cells.TimeType(LogicalKind.Time, Size(1) ?? 9),
            "TIMESTAMP_NTZ" => Cells.TimeType(LogicalKind.Timestamp, Size(1) ?? 9),
            "TIMESTAMP_TZ" or "TIMESTAMP_LTZ" => Cells.TimeType(LogicalKind.ZonedTimestamp, Size(1) ?? 9),
            "ARRAY" => new(LogicalKind.Array),
            "OBJECT" or "MAP" => new(LogicalKind.Map),
            "VARIANT" or "VECTOR" => new(LogicalKind.Json),
            _ => new DataType(LogicalKind.String) { Length = Size(1) },
        };
        return type with { Label = name };

        int? Size(int i) =>
            int.TryParse(parts.ElementAtOrDefault(i), CultureInfo.InvariantCulture, out var n) ? n : null;
    }

    private void Write(Column column, Schema? schema, Value value, JsonOutput output)
    {
        switch (column.Type.Kind)
        {
            case LogicalKind.Array when value.Kind != DataKind.Array:
            case LogicalKind.Map when value.Kind is not (DataKind.Struct or DataKind.Map):
                throw new ConversionException(DataType.Of(schema), column.Type, Loss.Mismatch);
            case LogicalKind.Json or LogicalKind.Array or LogicalKind.Map:
                Variant(schema, value, output);
                return;
        }
        var text = _cells.Text(schema, value, column.Type);
        if (column.Type.Kind == LogicalKind.Bytes)
            output.String(Convert.ToHexString(Convert.FromBase64String(text)));
        else if (column.Type.Kind == LogicalKind.Boolean || (column.Type.IsNumeric && char.IsAsciiDigit(text[^1])))
            output.Raw(text);
        else
            output.String(text);
    }

    /// <summary>Writes a value as it is in the topic, with decimals as numbers and without unchanged fields.</summary>
    private void Variant(Schema? schema, Value value, JsonOutput output)
    {
        if (value.Kind == DataKind.Number || (schema?.Logical is { Kind: LogicalKind.Decimal } type
            && type.IsEncoded(value)))
            Number(schema, value, output);
        else if (value.Struct is { } row)
            Members(row.Schema.Fields!.Select((field, i) => new Cell(field.Name, field.Schema, row.Values[i])), output);
        else if (value.Kind == DataKind.Map)
            Members(value.Entries.Select(entry => new Cell($"{entry.Key}", schema?.Values, entry.Value)), output);
        else if (value.Kind == DataKind.Array)
        {
            output.Raw((byte)'[');
            for (var i = 0; i < value.Items.Count; i++)
            {
                if (i > 0)
                    output.Raw((byte)',');
                Variant(schema?.Items, value.Items[i], output);
            }
            output.Raw((byte)']');
        }
        else
            value.WriteJson(output);
    }

    /// <summary>A VARIANT has a double for a number with an exponent or with more digits than a NUMBER.</summary>
    private void Number(Schema? schema, Value value, JsonOutput output)
    {
        var start = output.Length;
        Logical.WriteJson(schema, value, output);
        var text = output.Written[start..];
        var digits = text.Length - text.Count((byte)'.') - text.Count((byte)'-');
        if (digits > MaxDigits || text.ContainsAny("eE"u8))
            _cells.RequireDouble(schema, value);
    }

    private void Members(IEnumerable<Cell> members, JsonOutput output)
    {
        output.Raw((byte)'{');
        foreach (var (i, member) in members.Where(member => !member.Value.IsUnchanged).Index())
        {
            if (i > 0)
                output.Raw((byte)',');
            output.String(member.Name);
            output.Raw((byte)':');
            Variant(member.Schema, member.Value, output);
        }
        output.Raw((byte)'}');
    }

    private sealed record Column(string Name, DataType Type, bool IsRequired);
}
