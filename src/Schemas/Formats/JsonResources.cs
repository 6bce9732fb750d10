using System.Text.Json;
using Members = System.Collections.Generic.OrderedDictionary<string, System.Text.Json.JsonElement>;

namespace Millrace.Schemas.Formats;

/// <summary>A JSON Schema document: the schema itself or one of its references.</summary>
/// <param name="Draft">4, 6, 7, 2019 or 2020.</param>
/// <param name="Reference">Null for the schema itself.</param>
internal sealed record JsonFile(JsonSource Source, int Draft, ReferencedSchema? Reference);

/// <summary>A value in a document, and the URI against which its references are resolved.</summary>
internal readonly record struct JsonSpot(JsonFile File, JsonElement Json, Uri Base)
{
    public (JsonSource, int) Key => (File.Source, File.Source.Offset(Json));
}

/// <summary>Finds the targets of <c>$ref</c> in a schema and its references. A URI is never fetched.</summary>
internal sealed class JsonResources
{
    private const string RecursiveAnchor = "$recursiveAnchor";

    private static readonly int[] Drafts = [4, 6, 7, 2019, 2020];
    private static readonly Uri NoBase = new("schema://registry/");

    private readonly Dictionary<string, JsonSpot> _named = [];
    private readonly HashSet<string> _dynamic = [];
    private readonly Dictionary<(JsonSource, int), Uri> _bases = [];
    private readonly Dictionary<(JsonSource, int), Members> _children = [];

    public JsonResources(string text, IReadOnlyList<ReferencedSchema> references)
    {
        Root = Add(text, null, NoBase, 7);
        foreach (var reference in references)
        {
            try
            {
                var uri = Combine(Root.Base, reference.Name) ?? NoBase;
                var spot = Add(reference.Text, reference, uri, Root.File.Draft);
                _named.TryAdd(reference.Name, spot);
            }
            catch (InvalidSchemaException invalid)
            {
                throw invalid.In(reference);
            }
        }
    }

    public JsonSpot Root { get; }

    /// <summary>Returns a value inside another, with the base that its <c>$id</c> gives it.</summary>
    public JsonSpot Inside(JsonSpot outer, JsonElement json)
    {
        var spot = outer with { Json = json };
        return _bases.TryGetValue(spot.Key, out var uri) ? spot with { Base = uri } : spot;
    }

    /// <summary>A dynamic reference leads to the outermost schema if that has the same dynamic anchor.</summary>
    public JsonSpot? Find(JsonSpot from, string target, bool isDynamic)
    {
        var parts = target.Split('#', 2);
        var fragment = Uri.UnescapeDataString(parts.ElementAtOrDefault(1) ?? "");
        var uri = Combine(from.Base, parts[0]);
        if (uri is not null && !_named.ContainsKey(Name(uri)) && !_named.ContainsKey(parts[0])
            && JsonMetaSchemas.TextOf(uri) is { } builtIn)
            Add(builtIn, new ReferencedSchema(Name(uri), builtIn), uri, 7);
        if (!(uri is not null && _named.TryGetValue(Name(uri), out var spot))
            && !_named.TryGetValue(parts[0], out spot))
            return null;
        var anchor = fragment.Length == 0 ? RecursiveAnchor : fragment;
        if (isDynamic && _dynamic.Contains(Name(spot.Base, anchor)) && _dynamic.Contains(Name(Root.Base, anchor)))
            spot = Root;
        if (fragment is not ("" or ['/', ..]))
            return _named.TryGetValue(Name(spot.Base, fragment), out spot) ? spot : null;
        foreach (var step in fragment.Split('/').Skip(1))
        {
            if (!_children.TryGetValue(spot.Key, out var children))
                _children[spot.Key] = children = Children(spot.Json);
            var key = step.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);
            if (!children.TryGetValue(key, out var child))
                return null;
            spot = Inside(spot, child);
        }

        return spot;
    }

    private static Members Children(JsonElement json) => json.ValueKind != JsonValueKind.Array
        ? JsonSource.Members(json)
        : new(json.EnumerateArray().Select((item, i) => KeyValuePair.Create($"{i}", item)));

    private static Uri? Combine(Uri uri, string relative) =>
        relative.Length == 0 ? uri
        : Uri.TryCreate(uri, relative, out var combined) && combined.OriginalString.Length <= SchemaLimits.MaxNameLength
            ? combined : null;

    private static string Name(Uri uri, string? anchor = null) =>
        uri.AbsoluteUri.Split('#')[0] + (anchor is null ? "" : $"#{anchor}");

    private JsonSpot Add(string text, ReferencedSchema? reference, Uri uri, int draft)
    {
        var source = new JsonSource(text, JsonCommentHandling.Disallow);
        var declared = JsonSource.Text(JsonSource.Members(source.Root).GetValueOrDefault("$schema")) ?? "";
        draft = Drafts.FirstOrDefault(
            known => declared.Contains(known < 10 ? $"draft-0{known}" : $"/{known}-", StringComparison.Ordinal), draft);
        var spot = new JsonSpot(new(source, draft, reference), source.Root, uri);
        Index(spot, isSchema: true);
        spot = Inside(spot, source.Root);
        _named.TryAdd(Name(uri), spot);
        return spot;
    }

    /// <param name="spot">A value.</param>
    /// <param name="isSchema">False for an object whose keys are the user's names.</param>
    private void Index(JsonSpot spot, bool isSchema)
    {
        if (spot.Json.ValueKind is not (JsonValueKind.Object or JsonValueKind.Array))
            return;
        var members = Children(spot.Json);
        spot = isSchema ? Identify(spot, members) : spot;
        foreach (var (key, value) in members)
        {
            if (!isSchema || key is not ("enum" or "const" or "default" or "examples"))
            {
                Index(spot with { Json = value }, !isSchema || key is not
                    ("properties" or "patternProperties" or "definitions" or "$defs" or "dependencies"
                        or "dependentSchemas"));
            }
        }
    }

    private JsonSpot Identify(JsonSpot spot, Members members)
    {
        var id = Text(spot.File.Draft == 4 ? "id" : "$id")?.Split('#', 2);

        // Up to draft 7 the siblings of $ref are ignored. Generators still give a document its address there.
        var isIgnored = spot.File.Draft <= 7 && members.ContainsKey("$ref")
            && spot.Key.Item2 != spot.File.Source.Offset(spot.File.Source.Root);
        if (!isIgnored && id is [[_, ..] address, ..] && Combine(spot.Base, address) is { } uri)
        {
            spot = spot with { Base = _bases[spot.Key] = uri };
            _named.TryAdd(Name(uri), spot);
        }

        string?[] anchors = [id?.ElementAtOrDefault(1), Text("$anchor"), Text("$dynamicAnchor")];
        foreach (var anchor in anchors.OfType<string>())
            _named.TryAdd(Name(spot.Base, anchor), spot);
        if (Text("$dynamicAnchor") is { } dynamic)
            _dynamic.Add(Name(spot.Base, dynamic));
        if (members.GetValueOrDefault(RecursiveAnchor).ValueKind == JsonValueKind.True)
            _dynamic.Add(Name(spot.Base, RecursiveAnchor));
        return spot;

        string? Text(string key) => JsonSource.Text(members.GetValueOrDefault(key));
    }
}
