using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Signals;

/// <summary>The reason why a connector rejected a signal.</summary>
/// <param name="Reason">The problem and its fix.</param>
/// <param name="IsUnknownTable">Whether the signal names a table that does not exist or is not captured.</param>
public sealed record SignalRefusal(string Reason, bool IsUnknownTable)
{
    /// <summary>Clients print the reason line by line, so a line break in a name must not remain one.</summary>
    internal static SignalRefusal Of(Exception why, bool isUnknownTable) => new(string.Join('\n',
        ConnectorException.LinesOf(why).Select(line => line.ReplaceLineEndings(" | "))), isUnknownTable);
}

/// <summary>A command to a running connector, in Debezium's signal format.</summary>
/// <param name="Id">Identifies the signal in notifications.</param>
/// <param name="Type">execute-snapshot, stop-snapshot, pause-snapshot, resume-snapshot, add-table or log.</param>
/// <param name="Data">The signal's parameters.</param>
public sealed record Signal(string Id, string Type, JsonObject Data)
{
    /// <summary>Caches parsed expressions, because each is matched against every table.</summary>
    private static readonly ConditionalWeakTable<string, UserPattern?> Patterns = [];

    /// <summary>An internal signal that only records the offset at which reading the signal topic starts.</summary>
    internal const string TopicFound = "signal-topic-found";

    /// <summary>The publication or the tables have changed, and new ones may need a snapshot.</summary>
    internal const string TablesChanged = "tables-changed";

    /// <summary>A reader of the journal waits for the end of the log.</summary>
    internal const string Mark = "journal-mark";

    private static readonly JsonDocumentOptions Strict = new() { AllowDuplicateProperties = false };

    /// <summary>Parses a signal's data from JSON text; null if it is not an object.</summary>
    public static JsonObject? ParseData(string? text)
    {
        if (string.IsNullOrWhiteSpace(text))
            return [];
        try
        {
            var data = JsonNode.Parse(text, null, Strict) as JsonObject;
            _ = data?.ToJsonString(); // An unpaired surrogate is detected only when the text is read.
            return data;
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>Parses a record of the signal topic or a request body; null if it is not a valid signal.</summary>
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

    /// <summary>Completed with null if the signal is accepted, or with the refusal. Null if no caller waits.</summary>
    internal TaskCompletionSource<SignalRefusal?>? Response { get; init; }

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

    /// <summary>Whether a name or regular expression matches a table.</summary>
    /// <exception cref="PatternTimeoutException">The expression takes too long.</exception>
    internal static bool Matches(string expression, string table) =>
        expression == table || Patterns.GetValue(expression, PatternOf)?.IsMatch(table) == true;

    private static UserPattern? PatternOf(string expression)
    {
        try
        {
            return new UserPattern("data-collections", expression, isForNames: true);
        }
        catch (ConfigException)
        {
            return null; // A table's name need not be a regular expression.
        }
    }

    private static string? Text(JsonObject value, string member) =>
        value[member] is JsonValue text ? text.ToString() : null;
}
