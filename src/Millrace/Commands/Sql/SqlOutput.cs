using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Commands.Answers;
using Millrace.Streams.Postgres;
using Millrace.Streams.Values;
using Npgsql;

namespace Millrace.Commands.Sql;

/// <summary>Prints the rows of one result as they come, so that a result of any size takes little memory.</summary>
/// <param name="isEndless">Whether it is a subscription, each of whose rows is printed at once.</param>
internal sealed class SqlOutput(AnswerForm form, NpgsqlDataReader reader, bool isEndless)
{
    /// <summary>The rows from which a table takes the widths of its columns.</summary>
    private const int MeasuredRows = 1000;

    private static readonly JsonSerializerOptions OneLine = new(Answer.Json) { WriteIndented = false };

    private readonly string[] _names = [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)];
    private readonly SqlType[] _types =
    [
        .. Enumerable.Range(0, reader.FieldCount).Select(i => PgType.Find(reader.GetDataTypeOID(i))!)
            .Select(type => type.IsSymbolic ? SqlType.Text : type.Type),
    ];

    private readonly List<string[]> _pending = [];
    private int[]? _widths;
    private long _count;

    public async Task WriteAsync(CancellationToken cancellation)
    {
        for (; await reader.ReadAsync(cancellation); _count++)
        {
            var row = SqlServerConnection.RowOf(reader);
            if (form == AnswerForm.Name)
                Console.WriteLine(row[0]);
            else if (form == AnswerForm.Yaml)
                YamlText.Write(Console.Out, new JsonArray(ObjectOf(row)));
            else if (form == AnswerForm.Json)
                Console.Write(isEndless ? $"{ObjectOf(row).ToJsonString(OneLine)}\n"
                    : $"{(_count == 0 ? "[" : ",")}\n  {ObjectOf(row).ToJsonString(OneLine)}");
            else
                _pending.Add(Array.ConvertAll(row, cell => TerminalText.Line(cell ?? "NULL")));
            if (form == AnswerForm.Table && (isEndless || _count >= MeasuredRows))
                WriteTable();
        }

        if (form == AnswerForm.Table)
            WriteTable();
        else if (form != AnswerForm.Name)
            Console.Write(_count == 0 ? "[]\n" : form == AnswerForm.Json ? "\n]\n" : "");
    }

    /// <summary>Columns of the same name get their position as a suffix, because keys must be unique.</summary>
    private JsonObject ObjectOf(string?[] row)
    {
        var fields = new JsonObject();
        foreach (var (i, text) in row.Index())
        {
            var name = _names[i];
            while (fields.ContainsKey(name))
                name += $"_{i + 1}";
            fields[name] = text is null ? null : _types[i].Kind == TypeKind.Text ? text
                : JsonNode.Parse(JsonValues.ToJson(SqlText.Parse(text, _types[i]), _types[i]).Bytes);
        }

        return fields;
    }

    private void WriteTable()
    {
        if (_widths is null)
            _pending.Insert(0, Array.ConvertAll(_names, it => TerminalText.Line(it).ToUpperInvariant()));
        var widths = _widths ??= [.. _names.Select((_, i) => _pending.Max(row => row[i].Length))];
        foreach (var row in _pending)
        {
            Console.WriteLine(string.Join("  ", row.Select((cell, i) => _types[i].IsNumber ? cell.PadLeft(widths[i])
                : i < row.Length - 1 ? cell.PadRight(widths[i]) : cell)));
        }

        _pending.Clear();
    }
}
