using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Status;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Types;

/// <summary>The types of a pipeline's events in one language.</summary>
/// <param name="Warning">Set if the pipeline's topics have another format than the types describe.</param>
public sealed record EventTypes(string Language, string Text, string? Warning)
{
    public const string JsonSchema = "json-schema", CSharp = "csharp", TypeScript = "typescript";

    internal static string? WarningFor(PipelineStatus pipeline) => pipeline.Events == TopicOptions.Json ? null
        : $"these are the types of --events json, which the topics of pipeline {pipeline.Name} do not have";

    /// <summary>Reads the tables as the source has them now, with the capture's masks and excluded columns.</summary>
    /// <param name="name">As in <see cref="PipelineOptions.Tables"/>; null for all tables.</param>
    internal static async Task<List<EventTable>> TablesAsync(
        IConnectors connectors, PipelineStatus pipeline, string? name, CancellationToken cancellation)
    {
        name ??= "*";
        PipelineOptions.CheckList("tables", [name]);
        var reader = TopicOptions.IsServedBy(pipeline.Capture, connectors.Properties(pipeline.Name))
            ? pipeline.Capture : pipeline.Name;
        var capture = await connectors.ConfigForAsync(pipeline.Capture, reader, cancellation);
        var survey = new SourceSurvey(connectors.Plugins, capture);
        var all = await survey.TablesAsync(cancellation);
        var pattern = TableSelection.PatternOf(name, TableSelection.TableParts);
        var chosen = all.FindAll(table => pattern.IsMatch(table.Listed) || table.Names.FullName == name);
        if (chosen.Count == 0)
            throw new PipelineException(RefusalKind.NotFound, $"'{name}' matches no table of pipeline {pipeline.Name}",
                $"name one of {NameList.Of(all.Select(table => table.Listed))}");
        var namesakes = all.ToLookup(table => table.Names.Name);
        return
        [
            .. from table in chosen.OrderBy(it => it.Listed, StringComparer.Ordinal)
               let title = namesakes[table.Names.Name].Count() > 1 ? table.Listed : table.Names.Name
               select new EventTable(title, table.Published.Row?.Fields, table.Published.Key)
               {
                   Enums = EnumsOf(table, survey.Selection),
               },
        ];
    }

    /// <summary>
    /// The definition has the names of enums, and those in arrays. Otherwise a field's schema lists its labels.
    /// </summary>
    private static Dictionary<string, EventEnum> EnumsOf(SurveyedTable table, TableSelection selection)
    {
        var definition = table.Published.WithoutOutline().Creation?.Table;
        var labels = (definition?.Labels ?? []).ToLookup(label => label.Type, label => label.Text);
        var enums = new Dictionary<string, EventEnum>();
        foreach (var field in (table.Published.Row?.Fields ?? []).Where(it => !selection.Masks(table.Listed, it.Name)))
        {
            var type = definition?.Find(field.Name)?.Type.TrimEnd('[', ']') ?? "";
            if (labels.Contains(type))
                enums[field.Name] = new(SqlNames.Split(type)[^1], [.. labels[type]]);
            else if (SchemaTypes.LabelsOf(field.Schema) is { } listed)
                enums[field.Name] = new($"{table.Names.Name} {field.Name}", [.. listed]);
        }
        return enums;
    }
}
