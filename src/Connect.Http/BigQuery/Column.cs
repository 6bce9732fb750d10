using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Connect.Http.Warehouses;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>A column of a table, or a field of a RECORD. The table itself is a RECORD too.</summary>
internal sealed class Column
{
    private readonly Dictionary<string, int> _places;

    /// <param name="field">A TableFieldSchema, or a TableSchema.</param>
    public Column(JsonNode? field)
    {
        Name = (string?)field?["name"] ?? "";
        Type = (string?)field?["type"] switch
        {
            "INTEGER" => "INT64",
            "FLOAT" => "FLOAT64",
            "BOOLEAN" => "BOOL",
            "STRUCT" or null => "RECORD",
            var other => other,
        };
        (IsRepeated, IsRequired) = ((string?)field?["mode"] == "REPEATED", (string?)field?["mode"] == "REQUIRED");
        RepeatsKey = (string?)field?["description"] == KeyFilter.Description;
        var (precision, scale) = (Number("precision"), Number("scale"));
        var logical = Type switch
        {
            "STRING" => new(LogicalKind.String) { Length = Number("maxLength") },
            "BYTES" => new(LogicalKind.Bytes) { Length = Number("maxLength") },
            "INT64" => new(LogicalKind.Integer) { Bits = 64 },
            "FLOAT64" => Cells.Double,
            "NUMERIC" or "BIGNUMERIC" when precision is not null =>
                new(LogicalKind.Decimal) { Precision = precision, Scale = scale ?? 0 },
            "NUMERIC" => new(LogicalKind.Decimal) { Precision = 38, Scale = 9 },
            "BIGNUMERIC" => BigNumeric,
            "BOOL" => new(LogicalKind.Boolean),
            "DATE" => Cells.TimeType(LogicalKind.Date, 0),
            "TIME" => Cells.TimeType(LogicalKind.Time, 6),
            "DATETIME" => Cells.TimeType(LogicalKind.Timestamp, 6),
            "TIMESTAMP" => Cells.TimeType(LogicalKind.ZonedTimestamp, 6),
            "JSON" => new(LogicalKind.Json),
            "GEOGRAPHY" => new(LogicalKind.String),
            "RECORD" => new(LogicalKind.Struct),
            _ => new DataType(LogicalKind.Other),
        };
        Logical = logical with { Label = precision is null ? Type : $"{Type}({precision}, {scale ?? 0})" };

        // A statement leaves out the table's columns of other types, such as RANGE.
        Fields = [.. (field?["fields"]?.AsArray() ?? []).Select(child => new Column(child))
            .Where(child => Name.Length > 0 || child.IsWritable)];
        _places = Fields.Index().ToDictionary(at => at.Item.Name, at => at.Index, StringComparer.OrdinalIgnoreCase);

        int? Number(string name) =>
            int.TryParse(field?[name]?.ToString(), CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    public static DataType BigNumeric { get; } = new(LogicalKind.Decimal) { Precision = 76, Scale = 38 };

    public string Name { get; }

    /// <summary>GoogleSQL's name of the type, or RECORD.</summary>
    public string Type { get; }

    public bool IsRepeated { get; }

    public bool IsRequired { get; }

    /// <summary>See <see cref="KeyFilter"/>.</summary>
    public bool RepeatsKey { get; }

    public DataType Logical { get; }

    public IReadOnlyList<Column> Fields { get; }

    private bool IsWritable => Logical.Kind != LogicalKind.Other && Fields.All(child => child.IsWritable);

    public int IndexOf(string name) => _places.GetValueOrDefault(name, -1);
}
