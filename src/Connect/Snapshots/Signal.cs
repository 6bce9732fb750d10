using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;

namespace Millrace.Connect.Snapshots;

/// <summary>Why a connector does not do what a signal asks for.</summary>
/// <param name="Reason">With what cures it.</param>
/// <param name="IsUnknownTable">It names a table that is not there, or not captured.</param>
public sealed record SignalRefusal(string Reason, bool IsUnknownTable);

/// <summary>Something that a running connector is asked to do, in Debezium's form.</summary>
/// <param name="Id">Names it in notifications.</param>
/// <param name="Type">execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, add-table or log.</param>
/// <param name="Data">What belongs to it.</param>
public sealed record Signal(string Id, string Type, JsonObject Data)
{
    /// <summary>An expression is parsed once and then tried on every table.</summary>
    private static readonly ConditionalWeakTable<string, UserPattern?> Patterns = [];

    /// <summary>Tells only from where on the signal topic counts.</summary>
    internal const string TopicFound = "signal-topic-found";

    /// <summary>The publication or the tables have changed, and new ones may need a snapshot.</summary>
    internal const string TablesChanged = "tables-changed";

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    /// <summary>Reads a signal's data, which may be text; null if it is not an object.</summary>
    public static JsonObject? ParseData(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
            return [];
        try
        {
            var data = JsonNode.Parse(text, null, Strict) as JsonObject;
            _ = data?.ToJsonString(); // Half a surrogate pair is found only when its text is read.
            return data;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Reads the value of a record of the signal topic, or the body of a request; null if it is none.
    /// </summary>
    public static Signal? Parse(string? text)
    {
        if (ParseData(text) is not { } value || Text(value, "type") is not { Length: > 0 } type)
            return null;
        var data = value["data"] is JsonValue embedded && embedded.TryGetValue<string>(out var json)
            ? ParseData(json)
            : value["data"] is null ? [] : value["data"] as JsonObject;
        return data is null ? null
            : new Signal(Text(value, "id") ?? Guid.NewGuid().ToString(), type, (JsonObject)data.DeepClone());
    }

    /// <summary>Gets null when the connector does it, else why it can't; null where nobody waits.</summary>
    internal TaskCompletionSource<SignalRefusal?>? Answer { get; init; }

    /// <summary>The record's offset, if the signal comes from a topic.</summary>
    internal long? Offset { get; init; }

    /// <summary>The expressions that name tables.</summary>
    internal IReadOnlyList<string> DataCollections => Data["data-collections"] is JsonArray names
        ? [.. names.OfType<JsonValue>().Select(n => n.ToString())] : [];

    internal bool IsBlocking => string.Equals(Text(Data, "type"), "blocking", StringComparison.OrdinalIgnoreCase);

    internal string? SurrogateKey => Text(Data, "surrogate-key") is { Length: > 0 } column ? column : null;

    internal string? Message => Text(Data, "message");

    /// <summary>The condition for a table, or its whole SELECT for a blocking snapshot; null for all rows.</summary>
    internal string? FilterOf(string table) => Data["additional-conditions"] is not JsonArray conditions ? null
        : conditions.OfType<JsonObject>().Where(c => Matches(Text(c, "data-collection") ?? "", table))
            .Select(c => Text(c, "filter")).FirstOrDefault(filter => !string.IsNullOrEmpty(filter));

    /// <summary>Whether a name or regular expression is for a table.</summary>
    /// <exception cref="PatternTimeoutException">The expression takes too long.</exception>
    internal static bool Matches(string expression, string table) =>
        expression == table || Patterns.GetValue(expression, PatternOf)?.IsMatch(table) == true;

    private static UserPattern? PatternOf(string expression)
    {
        try
        {
            return new UserPattern("data-collections", expression, ignoreCase: true);
        }
        catch (ConfigException)
        {
            return null; // A table's name need not be a regular expression.
        }
    }

    private static string? Text(JsonObject value, string member) =>
        value[member] is JsonValue text ? text.ToString() : null;
}
