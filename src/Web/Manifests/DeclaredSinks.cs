using Millrace.Connect;
using Millrace.Schemas.Converters;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using static Millrace.Web.Manifests.ManifestFormat;

namespace Millrace.Web.Manifests;

/// <summary>The section of views' sinks. A change goes to the connector, which so keeps its offsets.</summary>
internal sealed class DeclaredSinks(ManifestScope scope) : ISectionControl
{
    private readonly DeclaredConnectors _connectors = new(scope);

    private Catalog Catalog => scope.Rehearsal.Catalog;

    public Task<List<Declaration>> ListAsync() => Task.FromResult(
        scope.Entries.Where(it => it.Kind == ObjectKind.Sink && scope.MaySee(it.Name)).Select(Describe).ToList());

    public async Task<ManifestStep?> CheckAsync(ObjectChange change)
    {
        if (change.Action == StepAction.Delete)
            return await _connectors.CheckAsync(change);
        var (from, given) = (change.Subject.Text(From) ?? "", change.Subject.Map(Config));
        var old = change.Present is null ? null : Catalog.Entries[change.Name];
        if (old is not null)
            await scope.Rehearsal.RunAsync(CatalogScript.DropOf(old));
        var options = given.Select(it => $"{SqlText.Quote(it.Key)} = {SqlText.Quote(it.Value)}");
        var creation = await scope.CheckAsync(change, $"CREATE SINK {SqlType.Quote(change.Name)} "
            + $"FROM {SqlType.Quote(from)}{(given.Count == 0 ? "" : $" WITH ({string.Join(", ", options)})")}");
        var sink = Catalog.Entries[change.Name];
        var hasOtherKey = !(old?.PartialKey ?? []).SequenceEqual(sink.PartialKey ?? []);
        if (old is not null && (old.Input != sink.Input || hasOtherKey))
            throw new ConnectorException("its input and its key cannot change", "give the sink another name");
        var properties = given.UnionBy(DefaultsOf(sink, given), it => it.Key).ToDictionary();
        var update = await _connectors.CheckAsync(change, properties);
        return old is null ? creation : update;
    }

    /// <summary>The converter that a property is, or belongs to; null for other properties.</summary>
    private static string? ConverterOf(string property) =>
        property.Split('.') is [("key" or "value") and var part, "converter", ..] ? part : null;

    private Dictionary<string, string> DefaultsOf(CatalogEntry sink, Dictionary<string, string> given) =>
        ConnectorDefaults.OfSink(Catalog.RelationOf(Catalog.Entries[sink.Input!]), given, _ => { });

    /// <summary>A converter gets all of its defaults or none. Its schema may lack a view's new columns.</summary>
    private Declaration Describe(CatalogEntry sink)
    {
        var connector = _connectors.Describe(Sinks, sink.Name);
        connector.Values[From.Name] = sink.Input;
        var stored = connector.Map(Config);
        var defaults = DefaultsOf(sink, stored.Where(it => ConverterOf(it.Key) is null).ToDictionary())
            .GroupBy(it => ConverterOf(it.Key) ?? it.Key).Where(group => group.All(IsStored));
        return connector with { Implied = [.. connector.Implied, .. defaults.SelectMany(it => it, (_, it) => it.Key)] };

        bool IsStored(KeyValuePair<string, string> property) => stored.TryGetValue(property.Key, out var value)
            && (value == property.Value || property.Key.EndsWith(DeclaredJson.Property, StringComparison.Ordinal));
    }
}
