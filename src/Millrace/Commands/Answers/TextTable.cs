using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Millrace.Commands.Answers;

/// <summary>
/// Prints a document as text: a list as a table; an object as one line per field, followed by its nested tables. Fields
/// that end in _bytes are formatted as sizes.
/// </summary>
internal sealed class TextTable(TextWriter output)
{
    private const string SizeEnding = "_bytes";
    private const string Gap = "  ";
    private const string Bold = "\e[1m";
    private const string Plain = "\e[0m";

    public void Write(JsonNode? document)
    {
        if (document is JsonArray rows)
            WriteRows(rows);
        else if (document is JsonObject fields)
            WriteFields(fields);
        else
            output.WriteLine(Cell("", document));
    }

    /// <summary>A size with its unit, such as 1.5 MiB.</summary>
    public static string Size(double bytes)
    {
        foreach (var unit in new[] { "B", "KiB", "MiB", "GiB" })
        {
            if (bytes < 1024)
                return string.Create(CultureInfo.InvariantCulture, $"{bytes:0.#} {unit}");
            bytes /= 1024;
        }

        return string.Create(CultureInfo.InvariantCulture, $"{bytes:0.#} TiB");
    }

    private void WriteFields(JsonObject fields)
    {
        var isPart = fields.ToLookup(field => field.Value is JsonObject { Count: > 0 }
            || (field.Value is JsonArray items && items is [JsonObject, ..]));
        var width = isPart[false].Select(field => field.Key.Length).DefaultIfEmpty().Max();
        foreach (var (name, value) in isPart[false])
            output.WriteLine($"{Title(name).PadRight(width)}{Gap}{Cell(name, value)}");
        foreach (var (name, part) in isPart[true])
        {
            output.WriteLine();
            WriteHeading(Title(name));
            Write(part);
        }
    }

    private void WriteRows(JsonArray rows)
    {
        if (rows.Count == 0 || rows[0] is not JsonObject first)
        {
            foreach (var row in rows)
                output.WriteLine(Cell("", row));
            return;
        }

        var columns = first.Select(field => field.Key).ToList();
        var cells = rows.Select(row => columns.ConvertAll(column => Cell(column, row![column]))).ToList();
        var widths = columns.Select((column, i) => Math.Max(Title(column).Length, cells.Max(row => row[i].Length)))
            .ToList();
        var areNumbers = columns.ConvertAll(column =>
            rows.All(row => row![column] is not { } value || value.GetValueKind() == JsonValueKind.Number));
        WriteHeading(Line(columns.ConvertAll(column => Title(column).ToUpperInvariant())));
        foreach (var row in cells)
            output.WriteLine(Line(row));

        string Line(List<string> row) => string.Join(Gap, row.Select((cell, i) =>
            areNumbers[i] ? cell.PadLeft(widths[i]) : cell.PadRight(widths[i]))).TrimEnd();
    }

    private void WriteHeading(string text)
    {
        if (output == Console.Out && Terminal.IsColoured)
            Terminal.RawOutput.WriteLine($"{Bold}{TerminalText.Line(text)}{Plain}");
        else
            output.WriteLine(text);
    }

    private static string Title(string field) => (field.EndsWith(SizeEnding, StringComparison.Ordinal)
        ? field[..^SizeEnding.Length] : field).Replace('_', ' ');

    private static string Cell(string name, JsonNode? value) => value switch
    {
        null => "-",
        JsonArray items => items.Count == 0 ? "-" : string.Join(',', items.Select(item => Cell("", item))),
        JsonObject { Count: 0 } => "-",
        JsonObject fields => string.Join(',', fields.Select(field => $"{field.Key}={Cell("", field.Value)}")),
        _ when name.EndsWith(SizeEnding, StringComparison.Ordinal) => Size(value.GetValue<double>()),
        _ => Answer.Line(value) is { Length: > 0 } text ? text : "-",
    };
}
