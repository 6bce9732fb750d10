using System.Text.Json.Nodes;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.BigQuery;

/// <summary>Derives the resource of a pipeline's table from the source's table and from the present one.</summary>
internal sealed class TableLayout(BigQuerySettings settings)
{
    private const int MaxClusterColumns = 4;

    private static readonly string[] KeptOptions = ["description", "labels", "encryptionConfiguration"];
    private static readonly string[] Arrangements = ["timePartitioning", "rangePartitioning", "clustering"];

    public static JsonArray FieldsOf(JsonNode? table) => table?["schema"]?["fields"]?.AsArray() ?? [];

    /// <summary>Whether a table has the columns of another, and maybe more after them.</summary>
    public static bool Extends(JsonNode table, JsonNode present) => FieldsOf(present).Index()
        .All(field => JsonNode.DeepEquals(field.Item, FieldsOf(table).ElementAtOrDefault(field.Index)));

    /// <summary>A present column stays as it is if its type suits, since the user may have chosen that.</summary>
    /// <param name="keepsOthers">Whether the columns stay that the source no longer has. The user's always do.</param>
    public JsonObject Of(SinkTable table, JsonObject? present, bool keepsOthers)
    {
        var (wanted, fields) = (FieldsFor(table), new JsonArray());
        var obsolete = table.Obsolete.Select(settings.ColumnOf).ToHashSet(StringComparer.OrdinalIgnoreCase);
        foreach (var field in FieldsOf(present).OfType<JsonNode>())
        {
            var own = Find(wanted, $"{field["name"]}");
            wanted.Remove(own);
            if (own is null && !keepsOthers && obsolete.Contains($"{field["name"]}"))
                continue;
            var isKept = own is null || Suits(new Column(field), new Column(own));
            fields.Add(isKept ? field.DeepClone() : own);
            if (field["policyTags"] is { } tags)
                fields[^1]!["policyTags"] = tags.DeepClone();
        }
        foreach (var field in wanted)
            fields.Add(field?.DeepClone());
        var resource = new JsonObject { ["schema"] = new JsonObject { ["fields"] = fields } };
        if (present is null)
            Tables.Arrange(resource, settings.Config, byIngestion: false);
        else
            Inherit(resource, present, table);
        if (resource["clustering"] is null && (present is null || !Extends(resource, present)))
            ClusterByKey(resource, table);
        return resource;
    }

    private static JsonNode? Find(JsonArray fields, string name) =>
        fields.FirstOrDefault(field => name.Equals($"{field?["name"]}", StringComparison.OrdinalIgnoreCase));

    private static bool Suits(Column present, Column wanted) => present.IsRepeated == wanted.IsRepeated
        && present.Fields.Select(it => it.Name).SequenceEqual(wanted.Fields.Select(it => it.Name))
        && present.Fields.Zip(wanted.Fields, Suits).All(suits => suits)
        && (present.Type == wanted.Type || (present.Type, wanted.Type) is ("DATETIME", "TIMESTAMP")
            or ("NUMERIC" or "BIGNUMERIC", "INT64" or "BIGNUMERIC") or ("JSON" or "GEOGRAPHY", "STRING"));

    /// <summary>The names of the columns in a table's partitions or clusters.</summary>
    private static List<JsonNode> NamesIn(JsonNode option) =>
        [.. (option["fields"] as IEnumerable<JsonNode?> ?? [option["field"]]).OfType<JsonNode>()];

    private static bool IsByKey(JsonNode option, JsonObject present) => option["fields"] is JsonArray names
        && names.All(name => new Column(Find(FieldsOf(present), $"{name}")).RepeatsKey);

    /// <summary>Partitions and clusters follow their columns' names. Those by the key follow the key.</summary>
    private void Inherit(JsonObject resource, JsonObject present, SinkTable table)
    {
        foreach (var name in KeptOptions.Concat(Arrangements))
        {
            if (present[name] is not { } option || (Arrangements.Contains(name) && IsByKey(option, present)))
                continue;
            var kept = resource[name] = option.DeepClone();
            foreach (var column in Arrangements.Contains(name) ? NamesIn(kept) : [])
                column.ReplaceWith(SuccessorOf($"{column}", resource, present, table));
        }
    }

    private string? SuccessorOf(string column, JsonObject resource, JsonObject present, SinkTable table)
    {
        var renamed = (table.Known?.Renamed ?? []).Where(it => it.Value.Select(settings.ColumnOf).Contains(column));
        var successor = renamed.Select(it => settings.ColumnOf(it.Key)).Prepend(column)
            .Select(name => Find(FieldsOf(resource), name)).FirstOrDefault(field => field is not null);
        return successor is not null && new Column(successor).Type == new Column(Find(FieldsOf(present), column)).Type
            ? (string?)successor["name"]
            : throw new ConnectorException(
                $"table {settings.TableOf(table.Topic)} is partitioned or clustered by column {column}, which the "
                + "source has dropped or retyped, so a copy would lose that layout",
                "create the table again with a layout of the source's present columns, or drop it. Then run "
                + Remedy.Resume(settings.Config.Name));
    }

    private JsonArray FieldsFor(SinkTable table)
    {
        if (table.Row is not { Fields: { } fields } row)
            return [];
        var key = Schema.Struct("key", null, [.. table.Key.Select(name => fields[row.IndexOf(name)])]);
        var resource = new JsonObject { ["schema"] = new JsonObject() };
        new NewColumns(settings).Add(resource["schema"]!,
            row with { Fields = [.. fields, new Field(settings.KeyColumn, key)] }, null, isInferred: false);
        return FieldsOf(resource);
    }

    private void ClusterByKey(JsonObject resource, SinkTable table)
    {
        var key = table.Key.Where(name => table.Definition?.Find(name)?.IsMasked != true)
            .Select(name => Find(FieldsOf(resource), settings.ColumnOf(name))).OfType<JsonNode>()
            .Where(field => new Column(field) is
            { IsRepeated: false, Type: "INT64" or "STRING" or "DATE" or "TIMESTAMP" or "BIGNUMERIC" })
            .Take(MaxClusterColumns).ToList();
        foreach (var field in key)
            field["description"] = KeyFilter.Description;
        if (key.Count > 0)
            resource["clustering"] =
                new JsonObject { ["fields"] = new JsonArray([.. key.Select(field => field["name"]?.DeepClone())]) };
    }
}
