using System.Text;
using System.Text.Json;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>
/// Reads the parts of a stored array, map or struct, which is a container, JSON text or one of PostgreSQL's literals.
/// Other text throws <see cref="FormatException"/> or <see cref="JsonException"/>.
/// </summary>
internal static class StoredContainers
{
    public static bool IsObject(StoredValue stored) =>
        stored.Value.Kind == DataKind.Map || stored.Text is ['{', '"', ..];

    public static IReadOnlyList<Value> Items(StoredValue stored)
    {
        if (stored.IsContainer)
            return stored.Value.Items;
        var text = stored.Text;
        if (text is not ['{', ..])
            return Value.OfJson(text).Items; // Also refuses an array with other bounds, such as [0:0]={7}.
        var at = 0;

        // Only a box begins with ( without quotes.
        var isOfBoxes = text.TrimStart('{') is ['(', ..] or ['N', 'U', 'L', 'L', ';', ..];
        var ends = stored.Type.Element?.Kind == LogicalKind.Geometry ? ":}" : isOfBoxes ? ";}" : ",}";
        return ReadArray(text, ref at, ends).Items;
    }

    /// <summary>The attributes of PostgreSQL's composite; null if the value is none.</summary>
    public static List<Value>? Composite(StoredValue stored)
    {
        if (stored.IsContainer || stored.Text is not ['(', .., ')'] text)
            return null;
        var attributes = new List<Value>();
        for (var at = 1; at < text.Length; at++)
        {
            var (attribute, isQuoted) = ReadElement(text, ref at, ",)");
            attributes.Add(attribute.Length == 0 && !isQuoted ? default : Value.Of(attribute));
        }
        return attributes;
    }

    /// <summary>Reads an object, an hstore, or a map that is an array of pairs or of structs of two fields.</summary>
    public static Dictionary<string, Value> Members(StoredValue stored)
    {
        var json = Json(stored);
        if (json.Kind != DataKind.Array)
            return ByName(json);
        return ByName(Value.OfEntries([.. json.Items.Select(entry =>
            (entry.Kind == DataKind.Map ? [.. entry.Entries.Select(it => it.Value)] : entry.Items)
                is [var key, var value]
                ? KeyValuePair.Create(key, value) : throw new FormatException("the value is not a map"))]));
    }

    /// <summary>Reads a container, JSON text, or an hstore as an object.</summary>
    public static Value Json(StoredValue stored)
    {
        if (stored.Value.Kind is not (DataKind.String or DataKind.Bytes))
            return stored.Value;
        var text = stored.Text;
        var isHstore = text.Length == 0 || (text[0] == '"' && text.Contains("\"=>", StringComparison.Ordinal));
        return isHstore ? ReadHstore(text) : Value.OfJson(text);
    }

    /// <summary>A column for JSON may have text that is none, where the database does not check it.</summary>
    public static Value JsonOrText(string text)
    {
        try
        {
            return Value.OfJson(text);
        }
        catch (JsonException)
        {
            return Value.Of(text);
        }
    }

    public static Dictionary<string, Value> ByName(Value map)
    {
        var members = new Dictionary<string, Value>();
        foreach (var (name, value) in map.Entries)
            members[$"{name}"] = value;
        return members;
    }

    /// <param name="ends">The delimiter of the elements' type, and the closing brace.</param>
    private static Value ReadArray(string text, ref int at, string ends)
    {
        var items = new List<Value>();
        while (CharAt(text, at++) != '}')
        {
            if (CharAt(text, at) == '{')
                items.Add(ReadArray(text, ref at, ends));
            else if (text[at] != '}')
                items.Add(NullOr(ReadElement(text, ref at, ends)));
        }
        return Value.OfItems([.. items]);
    }

    private static Value ReadHstore(string text)
    {
        var entries = new List<KeyValuePair<Value, Value>>();
        for (var at = 0; at < text.Length; at += ", ".Length)
        {
            var key = Value.Of(ReadElement(text, ref at, "=").Text);
            at += "=>".Length;
            entries.Add(new(key, NullOr(ReadElement(text, ref at, ","))));
        }
        return Value.OfEntries([.. entries]);
    }

    private static Value NullOr((string Text, bool IsQuoted) element) =>
        element is ("NULL", false) ? default : Value.Of(element.Text);

    /// <summary>Reads up to one of the ends. Within quotes, a backslash or a second quote escapes.</summary>
    private static (string Text, bool IsQuoted) ReadElement(string text, ref int at, string ends)
    {
        if (CharAt(text, at) != '"')
        {
            var start = at;
            while (at < text.Length && !ends.Contains(text[at], StringComparison.Ordinal))
                at++;
            return (text[start..at], false);
        }
        var element = new StringBuilder();
        for (at++; CharAt(text, at) != '"' || text.AsSpan(at).StartsWith("\"\""); at++)
            element.Append(text[at] is '\\' or '"' ? CharAt(text, ++at) : text[at]);
        at++;
        return (element.ToString(), true);
    }

    private static char CharAt(string text, int at) =>
        at < text.Length ? text[at] : throw new FormatException("the literal ends early");
}
