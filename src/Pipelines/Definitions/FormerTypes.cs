using Millrace.Connect.Copying;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Definitions;

/// <summary>
/// What a way back knows of the way there: the schemas in which the old database's values have left it, for the types
/// that another product may have as text or JSON. Immutable.
/// </summary>
/// <param name="schemas">As JSON, by the names of the types, so that a column's rename changes nothing.</param>
internal sealed class FormerTypes(IReadOnlyDictionary<string, string> schemas)
{
    /// <summary>Returns null unless the sink is that of a way back between two products.</summary>
    public static FormerTypes? Of(IReadOnlyDictionary<string, string> sink) =>
        sink.TryGetValue(PipelineDefinition.Property, out var json)
        && PipelineDefinition.Parse(json).FormerSchemas is { } stored ? new(stored) : null;

    /// <summary>What to store for the tables of the old database.</summary>
    public static Dictionary<string, string> SchemasOf(IEnumerable<DescribedTable> tables)
    {
        var found =
            from table in tables
            from field in table.Row?.Fields ?? []
            where field.Schema.Logical is { IsTemporal: true } or { Kind: >= LogicalKind.Json }
            let column = table.Creation?.Table.Find(field.Name)
            from type in new[] { column?.Type, column?.BaseType }.OfType<string>()
            select (Type: type, Schema: field.Schema with { Default = null });
        return found.DistinctBy(it => it.Type).ToDictionary(it => it.Type, it => it.Schema.ToString());
    }

    /// <param name="type">A target leaves out a schema that its search path has.</param>
    public Schema? Find(string type)
    {
        var json = schemas.GetValueOrDefault(type)
            ?? schemas.FirstOrDefault(it => it.Key.EndsWith($".{type}", StringComparison.Ordinal)).Value;
        return json is null ? null : JsonSchemas.Parse(json);
    }
}
