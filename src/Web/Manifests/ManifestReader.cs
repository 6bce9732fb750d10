using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Web.Manifests;

/// <summary>
/// Checks a file's keys and values, and gives the values their types. Any value may be a secret, so no error quotes
/// one. Single use.
/// </summary>
public sealed class ManifestReader
{
    private const int MaxNameLength = 255, MaxErrors = 50, MaxFilledMiB = 16;

    private readonly List<ManifestError> _errors = [];
    private long _filledSize;

    public ManifestReader(JsonObject file)
    {
        var root = new FilePlace([]);
        var keys = file.Select(it => it.Key).Where(key => !IsExtension(key));
        var defaults = ManifestFormat.FileDefaults;
        RequireKnown(root, keys, [.. ManifestFormat.Sections.Select(it => it.Name), defaults.Name]);
        var sections = ManifestFormat.Sections.Where(it => file.ContainsKey(it.Name)).ToList();
        Manifest = new(sections, [.. sections.SelectMany(it => Read(it, file[it.Name], root.Below(it.Name)))])
        {
            Defaults = (string?)ValueOf(defaults, file[defaults.Name], root.Below(defaults.Name)),
        };
        foreach (var same in Manifest.Declarations.GroupBy(it => (it.Kind, it.Name)).Where(it => it.Count() > 1))
            Refuse(same.Last().Place, $"declares {Shown(same.Key.Name)} a second time; keep one of them");
    }

    public IReadOnlyList<ManifestError> Errors => _errors;

    internal Manifest Manifest { get; }

    public static bool IsExtension(string key) => key.StartsWith(ManifestFormat.Extension, StringComparison.Ordinal);

    /// <summary>A key that lacks the space after its colon includes its value.</summary>
    public static string Shown(string key) => Secrets.ShownKey(key.Split(':', '=', ' ')[0]);

    private IEnumerable<Declaration> Read(Section section, JsonNode? node, FilePlace place) =>
        section == ManifestFormat.Views
            ? Texts(node, place).Select((script, index) =>
                new Declaration(section, $"{index}", new() { [ManifestFormat.Sql.Name] = script }))
            : Members(node, place).SelectMany(it => ReadEach(section, it.Key, it.Value, place.Below(it.Key)));

    private List<Declaration> ReadEach(Section section, string name, JsonNode? node, FilePlace place)
    {
        if (section != ManifestFormat.Pipelines || node is not JsonObject given || !given.ContainsKey(Template.ForEach))
            return [Read(section, name, node, place)];
        var errors = _errors.Count;
        var items = ItemsOf(given[Template.ForEach], place.Below(Template.ForEach));
        if (!name.Contains(Template.KeyVariable, StringComparison.Ordinal))
            Refuse(place, $"needs {Template.KeyVariable} in its name, because it has {Template.ForEach}");
        var body = given.DeepClone().AsObject();
        body.Remove(Template.ForEach);
        var json = body.ToJsonString();
        _filledSize += items.Sum(item => item.SizeOf(name + json));
        if (_filledSize > MaxFilledMiB << 20)
            Refuse(place, $"makes the file larger than {MaxFilledMiB} MiB; divide it among several files");

        // Each further item would repeat an error.
        var declarations = new List<Declaration>();
        foreach (var item in items.TakeWhile(_ => errors == _errors.Count && errors < MaxErrors))
        {
            var filled = item.FillValues(body);
            if (Template.HasVariable(filled))
                Refuse(place, $"can have only {Template.KeyVariable} and {Template.ValueVariable}, and only in values");
            declarations.Add(Read(section, item.Fill(name), filled, place) with { Place = place });
        }

        return declarations;
    }

    /// <summary>A generated list that is empty by mistake must not delete all pipelines.</summary>
    private List<Template> ItemsOf(JsonNode? node, FilePlace place)
    {
        var items = node is JsonObject map
            ? map.Select(it => (it.Key, Value: it.Value is JsonValue text ? $"{text}" : "")).ToList()
            : Texts(node, place).ConvertAll(item => (Key: item, Value: item));
        if (items.Count is > 0 and <= Template.MaxItems && items.TrueForAll(it => it.Value.Length > 0))
            return items.ConvertAll(it => new Template(it.Key, it.Value));
        Refuse(place, $"must have 1 to {Template.MaxItems} names, as a list or as lines of the form NAME: VALUE");
        return [];
    }

    private Declaration Read(Section section, string name, JsonNode? node, FilePlace place)
    {
        if (name.Length is 0 or > MaxNameLength || name.Any(char.IsControl))
            Refuse(place, $"must have 1 to {MaxNameLength} characters, and no control character");
        var errors = _errors.Count;
        var given = Members(node, place);
        RequireKnown(place, given.Select(it => it.Key), [.. section.Fields.Select(it => it.Name)]);
        var missing = section.Fields.Where(it => it.IsRequired && given[it.Name] is null).ToList();
        if (missing.Count > 0 && errors == _errors.Count)
            Refuse(place, $"needs {string.Join(" and ", missing.Select(it => it.Name))}");

        // A template's empty variable must not remove a mask or a filter.
        foreach (var field in section.Fields.Where(it => it.Type is FieldType.List or FieldType.Map).Except(missing))
        {
            if (given.TryGetPropertyValue(field.Name, out var value) && value is null)
                Refuse(place.Below(field.Name), "has no value; give it one, or remove it");
        }

        return new(section, name, Declaration.ObjectOf(
            section.Fields.Select(field => (field.Name, ValueOf(field, given[field.Name], place.Below(field.Name))))));
    }

    private JsonNode? ValueOf(Field field, JsonNode? node, FilePlace place) => node is null ? null : field.Type switch
    {
        FieldType.List => Declaration.ArrayOf(Texts(node, place)),
        FieldType.Map => AddSettings([], prefix: "", node, place),
        _ when node is not JsonValue => Refuse(place, "must be a single value; put one that has { or [ in quotes"),
        FieldType.Flag => $"{node}".ToLowerInvariant() switch
        {
            "true" or "yes" or "on" => true,
            "false" or "no" or "off" => false,
            _ => Refuse(place, "must be true or false"),
        },
        FieldType.Number => long.TryParse($"{node}", CultureInfo.InvariantCulture, out var number)
            && number >= field.Range.Min && number <= field.Range.Max
                ? number
                : Refuse(place, $"must be a whole number from {field.Range.Min} to {field.Range.Max}"),
        _ when field.Choices?.Contains($"{node}") == false =>
            Refuse(place, $"must be {string.Join(" or ", field.Choices)}"),
        _ => $"{node}".TrimEnd('\n'),
    };

    /// <summary>As in a connector's own file, a name may be written in levels, and a value as a list.</summary>
    private JsonObject AddSettings(JsonObject settings, string prefix, JsonNode node, FilePlace place)
    {
        foreach (var (name, value) in Members(node, place))
        {
            var (key, at) = (prefix + name, place.Below(name));
            if (value is JsonObject)
                AddSettings(settings, $"{key}.", value, at);
            else if (settings.ContainsKey(key))
                Refuse(at, "is set twice; keep one of them");
            else if (value is not null)
                settings[key] = value is JsonArray ? ConnectorConfig.Join(key, Texts(value, at)) : $"{value}";
            else
                Refuse(at, "has no value; write NAME: VALUE with a space after the colon, or remove it");
        }

        return settings;
    }

    private List<string> Texts(JsonNode? node, FilePlace place)
    {
        List<JsonNode?> items = node switch { null => [], JsonArray list => [.. list], _ => [node] };
        if (items.FindIndex(item => item is not JsonValue) is >= 0 and var index)
            Add(place.Below($"{index}"), $"{Shown(place.Path[^1])} must list texts; put one that has ': ' in quotes");
        return items.ConvertAll(item => $"{item}");
    }

    private JsonObject Members(JsonNode? node, FilePlace place)
    {
        if (node is not (null or JsonObject or JsonArray { Count: 0 }))
            Refuse(place, "must have indented lines of the form NAME: VALUE, without dashes");
        return node as JsonObject ?? [];
    }

    private void RequireKnown(FilePlace place, IEnumerable<string> keys, List<string> known)
    {
        foreach (var key in keys.Except(known))
        {
            var near = NearestName.Of(key, known, Math.Max(2, key.Length / 3))
                ?? known.Find(name => name.Contains(key, StringComparison.Ordinal));
            Refuse(place.Below(key), "is not a known key. "
                + (near is null ? $"The keys here are {string.Join(", ", known)}" : $"Did you mean {near}?"));
        }
    }

    private JsonNode? Refuse(FilePlace place, string problem)
    {
        Add(place, $"{Shown(place.Path[^1])} {problem}");
        return null;
    }

    private void Add(FilePlace place, string message)
    {
        if (_errors.Count < MaxErrors)
            _errors.Add(new(place, message));
    }
}
