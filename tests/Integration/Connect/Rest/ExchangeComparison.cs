using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Millrace.Integration.Connect.Rest;

/// <summary>
/// Compares a response with Kafka Connect's. It must have the same status, and every member of the body with the same
/// value; further members are allowed. Each intended difference is listed here and in docs/reference/rest-api.md.
/// </summary>
internal static partial class ExchangeComparison
{
    /// <summary>Members whose text depends on the process.</summary>
    private static readonly string[] Volatile = ["version", "commit", "kafka_cluster_id", "worker_id", "trace", "url"];

    /// <summary>Where Kafka Connect responds with 500 to a user's mistake: our status, and part of our body.</summary>
    private static readonly Dictionary<int, (int Status, string Text)> Mistakes = new()
    {
        [12] = (200, "A value is required"),
        [13] = (400, "which name matches NoSuch"),
        [19] = (400, "The body must have the form"),
        [23] = (400, "line 1, column 2"),
        [24] = (400, "Unrecognized field"),
        [64] = (404, "Connector nope not found"),
        [74] = (400, "The body must have the form"),
        [79] = (400, "expected RUNNING, PAUSED or STOPPED"),
        [88] = (400, "fences its predecessor"),
    };

    /// <summary>The plugins of the recorded worker that Millrace may lack.</summary>
    private static readonly string[] OptionalPlugins =
    [
        "TimescaleDb", "EnforceRecordSize", "ExtractSchemaToNewRecord", "GeometryFormatTransformer",
        "Neo4jCudConverter", "SchemaChangeEventFilter", "SwapGeometryCoordinates", "VectorToJsonConverter",
        "OpenLineage", "ActivateTracingSpan", "CloudEventsConverter", "BooleanConverter", "DoubleConverter",
        "FloatConverter", "IntegerConverter", "LongConverter", "ShortConverter",
    ];

    public static IEnumerable<string> Differences(Exchange theirs, Exchange ours)
    {
        var status = theirs.Status == 500 ? Mistakes[theirs.Number].Status : theirs.Status;
        if (ours.Status != status)
            return [$"status {ours.Status} instead of {status}: {ours.Response?.ToJsonString()}"];
        if (theirs.Status == 500)
            return Unless($"{ours.Response}".Contains(Mistakes[theirs.Number].Text, StringComparison.Ordinal), ours);
        if (theirs.Allow is { } allow && !allow.Split(',').Order().SequenceEqual(ours.Allow!.Split(',').Order()))
            return [$"Allow: {ours.Allow}"];
        if (theirs.Location is { } location && new Uri(location).AbsolutePath
            != ours.Location?.Replace("%2F", "/", StringComparison.Ordinal))
            return [$"Location: {ours.Location}"];
        return Bodies(theirs.Number, theirs.Response?.DeepClone(), ours.Response?.DeepClone());
    }

    private static IEnumerable<string> Bodies(int number, JsonNode? theirs, JsonNode? ours)
    {
        switch (number)
        {
            case 3 or 4: // Millrace has other plugins too.
                return theirs!.AsArray().Where(plugin => !OptionalPlugins.Contains($"{plugin!["class"]}".Split('.')[^1])
                        && ours!.AsArray().All(other => Compare(plugin, other, "").Any()))
                    .Select(plugin => $"{plugin!.ToJsonString()} is missing");
            case 5: // The properties that have an effect are listed, in Millrace's own sections.
                return Definitions(theirs!.AsArray(), ours!.AsArray(), name => name.Split('.') is
                    ["database", "hostname" or "port" or "user" or "password" or "dbname"] or ["topic", "prefix"]);
            case 6:
                return Definitions(theirs!.AsArray(), ours!.AsArray(), _ => true);
            case 8 or 9 or 10:
                return Validation(theirs!, ours!, hasSameWords: number != 10);
            case 27 or 28 or 29 or 53: // The frame and the named properties are the same; the reasons are Millrace's.
                (theirs!["message"], ours!["message"]) = (Frame(theirs), Frame(ours));
                break;
            case 47 or 70: // The position differs in each run, and Debezium's has two more marks of a snapshot.
                if (ours?["offsets"] is not JsonArray { Count: > 0 } offsets)
                    break;
                var offset = theirs!["offsets"]![0]!["offset"]!.AsObject();
                Array.ForEach(["snapshot", "last_snapshot_record"], key => offset.Remove(key));
                foreach (var key in new[] { "lsn", "txId", "ts_usec" })
                    offset[key] = offsets[0]!["offset"]![key]?.GetValue<long>() ?? -1;
                break;
            case 68 or 71: // Kafka Connect shows a task 9, which the refused restart of exchange 66 left behind.
                theirs!["tasks"]!.AsArray().Clear();
                break;
            case 91: // Kafka Connect has a logger for each class, and the recorded worker's root level was WARN.
                theirs!["root"]!["level"] = "INFO";
                theirs = new JsonObject(theirs.AsObject().Where(logger => logger.Key is "root" or "io.debezium")
                    .Select(logger => KeyValuePair.Create(logger.Key, logger.Value?.DeepClone())));
                break;
            default:
                break;
        }

        return Compare(theirs, ours, "");
    }

    private static IEnumerable<string> Compare(JsonNode? theirs, JsonNode? ours, string key) => (theirs, ours) switch
    {
        (JsonObject members, JsonObject others) => members.SelectMany(member => others.ContainsKey(member.Key)
            ? Compare(member.Value, others[member.Key], member.Key) : [$"{member.Key} is missing"]),
        (JsonArray items, JsonArray others) when items.Count == others.Count =>
            items.Zip(others).SelectMany(pair => Compare(pair.First, pair.Second, key)),
        (JsonValue, JsonValue) when Volatile.Contains(key) && $"{ours}".Length > 0 => [],
        _ when JsonNode.DeepEquals(key == "database.password" ? "********" : theirs, ours) => [],
        _ => [$"{key}: {ours?.ToJsonString()} instead of {theirs?.ToJsonString()}"],
    };

    /// <summary>Each definition has Kafka Connect's members, and the chosen ones its type and default.</summary>
    private static IEnumerable<string> Definitions(JsonArray theirs, JsonArray ours, Func<string, bool> isChosen) =>
        ours.SelectMany(definition => SameMembers(theirs[0]!, definition!)).Concat(theirs
            .Where(definition => isChosen($"{definition!["name"]}") && !ours.Any(other =>
                Array.TrueForAll(["name", "type", "default_value"], key => $"{other![key]}" == $"{definition![key]}")))
            .Select(definition => $"{definition!.ToJsonString()} is missing"));

    /// <summary>The same properties have errors. Debezium reports some mistakes twice.</summary>
    private static IEnumerable<string> Validation(JsonNode theirs, JsonNode ours, bool hasSameWords)
    {
        var sample = theirs["configs"]![0]!;
        return
        [
            .. SameMembers(theirs, ours), .. Compare(theirs["name"], ours["name"], "name"),
            .. Compare(Errors(theirs), Errors(ours), "errors"),
            .. Compare(Errors(theirs).Count, ours["error_count"], "error_count"),
            .. ours["configs"]!.AsArray().SelectMany(config =>
                SameMembers(sample["definition"]!, config!["definition"]!)
                    .Concat(SameMembers(sample["value"]!, config["value"]!))),
        ];

        JsonArray Errors(JsonNode response) => [.. response["configs"]!.AsArray().Select(config => config!["value"])
            .Where(value => value?["errors"] is JsonArray { Count: > 0 })
            .Select(value => $"{value!["name"]} {(hasSameWords ? value["errors"]!.ToJsonString() : "")}")
            .Order(StringComparer.Ordinal).Select(text => (JsonNode)text)];
    }

    private static IEnumerable<string> SameMembers(JsonNode theirs, JsonNode ours) =>
        theirs.AsObject().Select(member => member.Key).SequenceEqual(ours.AsObject().Select(member => member.Key))
            ? [] : [$"other members: {ours.ToJsonString()}"];

    private static string Frame(JsonNode error) => string.Join('\n',
        Reason().Replace($"{error["message"]}", "").Split('\n').Distinct().Order(StringComparer.Ordinal));

    private static IEnumerable<string> Unless(bool holds, Exchange ours) => holds ? [] : [$"{ours.Response}"];

    [GeneratedRegex(@"(?<=(value is invalid|validating connector config|connectors are): ).*|\d+(?= error)")]
    private static partial Regex Reason();
}
