using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Redis;

/// <summary>Tells a table's rows from other keys with its prefix, by their names and their fields. Pure.</summary>
/// <param name="keys">Each key that the table has had; empty if none is known.</param>
/// <param name="columns">The names that its columns have had.</param>
internal sealed class RowShape(
    KeyTemplate template, string topic, IReadOnlyList<KeyPart[]> keys, IReadOnlyList<string> columns)
{
    private const string DocumentId = "_id", Null = @"\N";

    private readonly Dictionary<KeyPart[], Regex> _forms =
        keys.DefaultIfEmpty([]).ToDictionary(key => key, key => template.FormOf(topic, key));

    public string Topic => topic;

    /// <summary>Whether each row has its key among its fields, as those of a pipeline do.</summary>
    public bool RepeatsKey { get; init; } = true;

    /// <summary>Whether only its type can show that a key is no row.</summary>
    public bool IsUnknown => !RepeatsKey && columns is [];

    public static RowShape Of(KeyTemplate template, SinkTable table) =>
        new(template, table.Topic, table.Known?.Keys ?? [], [.. table.Written ?? []]);

    /// <summary>The shape that a change event shows. A flattened document may have any fields.</summary>
    public static RowShape Of(KeyTemplate template, SinkRecord record)
    {
        if (record is not { Operation: not null, KeySchema.Fields: { } key, Row.Schema.Fields: { } fields })
            return new(template, record.Topic, [], []);
        var parts = key.Select(it => new KeyPart(it.Name, IsInteger: it.Schema.Logical.Kind == LogicalKind.Integer,
            IsText: it.Schema.Logical.Kind is LogicalKind.String or LogicalKind.Uuid));
        return new(template, record.Topic, [[.. parts]], [.. fields.Select(field => field.Name)]);
    }

    public bool HasForm(string key) => _forms.Values.Any(form => form.IsMatch(key));

    public bool IsRow(string key, Dictionary<string, Value> fields)
    {
        if (!RepeatsKey)
            return columns is [] || columns.Any(fields.ContainsKey);
        if (keys is [])
            return fields.ContainsKey(DocumentId) || IsAmongValues(key, fields);
        return columns.Any(fields.ContainsKey) && _forms.Any(form => form.Value.Match(key) is { Success: true } match
            && form.Key.Index().All(part => Agrees(part.Item, match.Groups[part.Index + 1], fields)));
    }

    /// <summary>The form shows an integer. Any name has the form of other types, so their field must agree.</summary>
    private static bool Agrees(KeyPart column, Group inKey, Dictionary<string, Value> fields) =>
        column.IsInteger || !inKey.Success || inKey.Value == Null
        || (fields.TryGetValue(column.Name, out var value)
            && (!column.IsText || Unescaped(TextOf(value)) == Unescaped(inKey.Value)));

    private static string? TextOf(Value value) =>
        value.Kind == DataKind.Bytes ? Encoding.UTF8.GetString(value.AsBytes.Span) : value.Text;

    private static string? Unescaped(string? text) => text?.Replace(@"\", "", StringComparison.Ordinal);

    private bool IsAmongValues(string key, Dictionary<string, Value> fields)
    {
        var values = fields.Values.SelectMany(it => new[] { TextOf(it), it.Text }).Select(Unescaped).ToHashSet();
        return _forms.Values.First().Match(key) is { Success: true } match && match.Groups[1].Captures.All(variable =>
            values.Contains(Unescaped(variable.Value))
            || values.IsSupersetOf(template.Split(variable.Value).Select(Unescaped)));
    }
}
