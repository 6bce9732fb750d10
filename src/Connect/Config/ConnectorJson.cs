using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Millrace.Base.Config;

namespace Millrace.Connect.Config;

/// <summary>
/// A connector's configuration as JSON, from a file or a request body: flat, or as <c>{"name": ..., "config":
/// {...}}</c>. Numbers and flags are taken as their text, and an array as a comma-separated list. Of equal keys the
/// last counts. Errors name line and column, and never quote a value.
/// </summary>
public sealed class ConnectorJson
{
    /// <summary>The maximum nesting of objects and arrays.</summary>
    public const int MaxDepth = 16;

    private const string Shape = "write {\"name\": \"shop\", \"config\": {...}}, or the properties in one object";

    private readonly Dictionary<string, string?> _properties = new(StringComparer.Ordinal);
    private readonly Dictionary<string, int> _lines = new(StringComparer.Ordinal);
    private readonly List<string> _warnings = [];
    private readonly JsonPlaces _places;

    private ConnectorJson(JsonPlaces places) => _places = places;

    /// <summary>Whether the properties are inside a <c>config</c> object.</summary>
    public bool IsWrapped { get; private set; }

    /// <summary>The outermost <c>name</c>; null if there is none.</summary>
    public string? Name { get; private set; }

    /// <summary>The <c>initial_state</c> beside <c>config</c>; null if there is none.</summary>
    public string? InitialState { get; private set; }

    /// <summary>The first key beside <c>config</c> that has no meaning there; null if there is none.</summary>
    public string? UnknownMember { get; private set; }

    /// <summary>The members of <c>config</c>, or of the whole object if it is flat. JSON's null stays null.</summary>
    public IReadOnlyDictionary<string, string?> Properties => _properties;

    /// <summary>The line of each property.</summary>
    public IReadOnlyDictionary<string, int> Lines => _lines;

    /// <summary>One sentence for each key that is repeated, or has no effect where it is.</summary>
    public IReadOnlyList<string> Warnings => _warnings;

    /// <param name="bytes">UTF-8, UTF-16 or UTF-32, with or without a byte order mark.</param>
    /// <param name="path">The file, for messages; null for a request body.</param>
    /// <exception cref="ConfigException">The JSON is invalid. The exception's key is the location.</exception>
    public static ConnectorJson Parse(ReadOnlySpan<byte> bytes, string? path = null)
    {
        var utf8 = SettingsText.ToUtf8(bytes).ToArray();
        var json = new ConnectorJson(new JsonPlaces(utf8, path));
        if (!Utf8.IsValid(utf8))
        {
            Utf8.ToUtf16(utf8, new char[utf8.Length], out var valid, out _, replaceInvalidSequences: false);
            throw json._places.Error(valid, "the text is not UTF-8 (ISO-8859-1 or Windows-1252?); save it as UTF-8");
        }

        var reader = new Utf8JsonReader(utf8, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            reader.Read();
            if (reader.TokenType != JsonTokenType.StartObject)
                throw json._places.Error(reader.TokenStartIndex, $"a connector must be a JSON object; {Shape}");
            json.IsWrapped = HasConfig(reader);
            json.ReadObject(ref reader, isEnvelope: json.IsWrapped);
            reader.Read(); // fails if more than white space follows
        }
        catch (JsonException syntax)
        {
            throw json._places.Explain(syntax, MaxDepth);
        }

        if (!json.IsWrapped)
            json.Name = json._properties.GetValueOrDefault("name");
        return json;
    }

    /// <summary>Looks ahead on a copy of the reader.</summary>
    private static bool HasConfig(Utf8JsonReader reader)
    {
        var found = false;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            found |= reader.ValueSpan.SequenceEqual("config"u8);
            reader.Skip();
        }

        return found;
    }

    private void ReadObject(ref Utf8JsonReader reader, bool isEnvelope)
    {
        var lines = isEnvelope ? [] : _lines;
        while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
        {
            var (key, line) = (Text(ref reader), _places.LineOf(reader.TokenStartIndex));
            if (lines.TryGetValue(key, out var earlier))
                Warn(line, $"{Secrets.ShownKey(key)} is given twice, also in line {earlier}; the last value counts");
            lines[key] = line;
            reader.Read();
            if (isEnvelope)
                ReadEnvelopeMember(ref reader, key, line);
            else
                _properties[key] = Value(ref reader, key);
        }
    }

    private void ReadEnvelopeMember(ref Utf8JsonReader reader, string key, int line)
    {
        switch (key)
        {
            case "config" when reader.TokenType == JsonTokenType.StartObject:
                _properties.Clear();
                _lines.Clear();
                ReadObject(ref reader, isEnvelope: false);
                break;
            case "config":
                throw _places.Error(reader.TokenStartIndex, $"config must be a JSON object; {Shape}");
            case "name" or "initial_state" when reader.TokenType is not (JsonTokenType.String or JsonTokenType.Null):
                throw _places.Error(reader.TokenStartIndex, $"{key} must be text in double quotes");
            case "name":
                Name = Value(ref reader, key);
                break;
            case "initial_state":
                InitialState = Value(ref reader, key);
                break;
            default:
                // GET /connectors/NAME returns these two, and users save its output.
                if (key is not ("tasks" or "type"))
                {
                    UnknownMember ??= Secrets.ShownKey(key);
                    Warn(line, $"{Secrets.ShownKey(key)} has no effect beside \"config\"; move it into that object");
                }
                reader.Skip();
                break;
        }
    }

    private string? Value(ref Utf8JsonReader reader, string key)
    {
        if (reader.TokenType == JsonTokenType.Null)
            return null;
        if (reader.TokenType != JsonTokenType.StartArray)
            return Scalar(ref reader, key);
        var items = new List<string>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            items.Add(Scalar(ref reader, key));
        return ConnectorConfig.Join(key, items);
    }

    private string Scalar(ref Utf8JsonReader reader, string key) => reader.TokenType switch
    {
        JsonTokenType.String => Text(ref reader),
        JsonTokenType.Number or JsonTokenType.True or JsonTokenType.False => Encoding.UTF8.GetString(reader.ValueSpan),
        _ => throw _places.Error(reader.TokenStartIndex,
            $"{Secrets.ShownKey(key)} must be text, a number, true, false or a list of these; "
            + "write nested names with dots"),
    };

    private string Text(ref Utf8JsonReader reader)
    {
        try
        {
            return reader.GetString()!;
        }
        catch (InvalidOperationException)
        {
            throw _places.Error(reader.TokenStartIndex, "a \\u escape is half of a surrogate pair; write both halves");
        }
    }

    private void Warn(int line, string text) => _warnings.Add($"{_places.Name(line)}: {text}");
}
