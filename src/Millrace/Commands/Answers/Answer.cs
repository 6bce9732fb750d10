using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Millrace.Commands.Answers;

/// <summary>The output format of a command.</summary>
internal enum AnswerForm
{
    /// <summary>Human-readable text.</summary>
    Table,
    Json,
    Yaml,

    /// <summary>The names alone, one a line, for other commands.</summary>
    Name,
}

/// <summary>Writes a command's result: one document in every format, whose first field is its name.</summary>
internal sealed class Answer(AnswerForm form, TextWriter output)
{
    /// <summary>Serializer options for machine-readable output.</summary>
    public static readonly JsonSerializerOptions Json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        Converters = { new JsonStringEnumConverter(JsonNamingPolicy.SnakeCaseLower) },
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        WriteIndented = true,
    };

    public bool IsText => form == AnswerForm.Table;

    /// <param name="forms">The formats that the command supports; all if empty.</param>
    public static Option<AnswerForm> Option(params AnswerForm[] forms)
    {
        var names = (forms.Length > 0 ? forms : Enum.GetValues<AnswerForm>())
            .ToDictionary(form => form.ToString().ToLowerInvariant());
        var option = new Option<AnswerForm>("--output", "-o")
        {
            Description = "The output format.",
            HelpName = string.Join('|', names.Keys),
            CustomParser = result =>
            {
                var text = result.Tokens.Count == 1 ? result.Tokens[0].Value : "";
                if (!names.TryGetValue(text, out var form))
                    result.AddError($"--output {text}: give {string.Join(", ", names.Keys)}.");
                return form;
            },
        };
        option.CompletionSources.Clear();
        option.CompletionSources.Add([.. names.Keys]);
        return option;
    }

    /// <param name="document">A row, or a list of rows.</param>
    /// <param name="table">Writes the human-readable form instead of the default table.</param>
    public void Show<T>(T document, Action<TextWriter>? table = null)
    {
        if (form == AnswerForm.Table && table is not null)
        {
            table(output);
            return;
        }

        var node = JsonSerializer.SerializeToNode(document, Json);
        switch (form)
        {
            case AnswerForm.Json:
                output.Write($"{node?.ToJsonString(Json) ?? "null"}\n");
                break;
            case AnswerForm.Yaml:
                YamlText.Write(output, node);
                break;
            case AnswerForm.Name:
                foreach (var row in node as JsonArray ?? [node?.DeepClone()])
                    output.WriteLine(Line(row is JsonObject fields ? fields.First().Value : row));
                break;
            default:
                new TextTable(output).Write(node);
                break;
        }
    }

    /// <summary>
    /// The value on one line. Clients choose names, so control characters and line breaks are escaped.
    /// </summary>
    public static string? Line(JsonNode? value) =>
        value?.ToString() is { } text && !TerminalText.IsSafe(text) ? value.ToJsonString() : value?.ToString();

    /// <summary>Reports the same one-word result, such as created, for each name.</summary>
    public void Did(string what, params IEnumerable<string> names) => Did([.. names.Select(name => (name, what))]);

    /// <summary>Reports the result for each name.</summary>
    public void Did(List<(string Name, string Result)> done) => Show(
        done.ConvertAll(row => new { row.Name, row.Result }),
        table => done.ForEach(row => table.WriteLine($"{row.Result} {row.Name}")));
}
