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
    public const int MaxDigits = 38;

    /// <summary>The default length of a VARCHAR, which no row of a request reaches.</summary>
    public const int MaxLength = 16_777_216;
    private readonly Dictionary<string, Column> _columns = new(StringComparer.OrdinalIgnoreCase);
    private readonly Column[] _required;
    private readonly HashSet<Column> _written = [];
    private readonly Cells _cells;
    private readonly Variants _variants;
    private readonly string _binaryFormat;
    private readonly bool _allowsRounding;

    /// <param name="description">Rows of name, type, kind, null? and default.</param>
    public SnowflakeTable(IEnumerable<string?[]> description, SnowflakeSettings settings)
    {
        _cells = new Cells(settings.Config.AllowedLosses);
        _variants = new Variants(settings, _cells);
        _binaryFormat = settings.Config[SnowflakeProperties.BinaryFormat];
        _allowsRounding = settings.Config.AllowedLosses.HasFlag(Loss.Rounding);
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

    /// <summary>The clauses of ALTER TABLE that give columns the digits or the length that their values need.</summary>
    public List<string> Widenings(List<Cell> cells) =>
    [
        .. from cell in cells
           let column = _columns.GetValueOrDefault(cell.Name)
           where column is not null
           let wider = Widest(column.Type)
           let source = DataType.Of(cell.Schema)
           where wider is not null && Fit.Check(source, cell.Value, column.Type) == Loss.Overflow
               && Fit.Check(source, cell.Value, Parse(wider)) == Loss.None
           select $"ALTER COLUMN {SnowflakeSettings.Quote(column.Name)} SET DATA TYPE {wider}",
    ];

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

    /// <summary>Snowflake can raise a precision and a length, but not a scale.</summary>
    private static string? Widest(DataType type) => type switch
    {
        { Kind: LogicalKind.Decimal } => $"NUMBER({MaxDigits},{type.Scale})",
        { Kind: LogicalKind.String, Length: < MaxLength } => $"VARCHAR({MaxLength})",
        _ => null,
    };

    public static DataType Parse(string name)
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
            "ARRAY" => new(LogicalKind.Array) { Element = parts.Length > 1 ? Parse(name["ARRAY(".Length..^1]) : null },
            "VECTOR" => new(LogicalKind.Array)
            {
                Element = new(parts[1] == "INT" ? LogicalKind.Integer : LogicalKind.Float) { Bits = 32, Label = name },
            },
            "OBJECT" or "MAP" => new(LogicalKind.Map),
            "VARIANT" => new(LogicalKind.Json),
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
                RequireMembers(column.Type, schema, value);
                _variants.Write(schema, value, output);
                return;
            case LogicalKind.Bytes when _binaryFormat.Length == 0:
                throw new ConnectorException(
                    $"column {column.Name} is BINARY, and accounts differ in how they decode its values",
                    $"set {SnowflakeProperties.BinaryFormat} to base64 if the account has "
                        + "ENABLE_SSV2_DEFAULT_BINARY_FORMAT_BASE64, and else to hex; then check one row");
        }
        var text = _cells.Text(schema, value, column.Type);
        if (column.Type.Kind == LogicalKind.Bytes && _binaryFormat == "hex")
            output.String(Convert.ToHexString(Convert.FromBase64String(text)));
        else if (column.Type.Kind == LogicalKind.Boolean || (column.Type.IsNumeric && char.IsAsciiDigit(text[^1])))
            output.Raw(text);
        else
            output.String(text);
    }

    /// <summary>Checks the items of a structured array or a vector. A structured object's members are not known.
    /// </summary>
    private void RequireMembers(DataType type, Schema? schema, Value value)
    {
        if (type is { Kind: LogicalKind.Map, Label: not "OBJECT" } && !_allowsRounding)
            throw new ConversionException(DataType.Of(schema), type, Loss.Rounding);
        if (type.Element is not { } element || value.Kind != DataKind.Array)
            return;
        foreach (var item in value.Items.Where(item => !item.IsNull))
        {
            if (element.Kind is LogicalKind.Json or LogicalKind.Array or LogicalKind.Map)
                RequireMembers(element, schema?.Items, item);
            else
                _cells.Text(schema?.Items, item, element);
        }
    }

    private sealed record Column(string Name, DataType Type, bool IsRequired);
}
