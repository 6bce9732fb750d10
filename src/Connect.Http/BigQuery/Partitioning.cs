using System.Globalization;
using System.Text.Json.Nodes;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Tells the partitions of a table's rows apart, since a job may change only so many of them.</summary>
/// <param name="table">The table's resource.</param>
internal sealed class Partitioning(JsonObject table)
{
    private readonly JsonNode? _range = table["rangePartitioning"]?["range"];

    /// <summary>The characters of a time in ISO 8601 that its partition's rows share.</summary>
    private readonly int _length = (string?)table["timePartitioning"]?["type"] switch
    {
        "HOUR" => "2000-01-01T00".Length,
        "MONTH" => "2000-01".Length,
        "YEAR" => "2000".Length,
        _ => "2000-01-01".Length,
    };

    /// <summary>The name of the column; empty if the time of ingestion decides, or there are no partitions.</summary>
    public string Field { get; } = $"{(table["timePartitioning"] ?? table["rangePartitioning"])?["field"]}";

    public string Of(string cell) => _range is null ? cell[..Math.Min(cell.Length, _length)]
        : $"{(Number(cell) - Number($"{_range["start"]}")) / Number($"{_range["interval"]}")}";

    private static Int128 Number(string text) => Int128.Parse(text, CultureInfo.InvariantCulture);
}
