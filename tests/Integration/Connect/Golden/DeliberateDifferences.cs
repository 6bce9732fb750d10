using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Millrace.Integration.Connect.Golden;

/// <summary>The one place that says where we differ from Debezium, and why.</summary>
internal static partial class DeliberateDifferences
{
    /// <summary>Cases whose start is refused: with which words, and the property with which they are replayed then.
    /// </summary>
    public static readonly Dictionary<string, (string Problem, string Property, string Value)> Refusals = new()
    {
        ["no-primary-key"] = WithoutIdentity("public.b, public.u"),
        ["dml-nothing"] = WithoutIdentity("public.a"),
        ["incremental-snapshot-surrogate"] = WithoutIdentity("public.nopk"),
        ["message-key-columns"] = ("message.key.columns of public.b are not part of its replica identity",
            "replica.identity.autoset.values", "public.b:FULL"),
        ["table-without-columns"] = ("public.no_columns has no columns", "table.exclude.list", "public.no_columns"),
    };

    /// <summary>
    /// Topics for which Debezium's are no measure, each record as <see cref="Brief"/> has it: its task fails; it leaves
    /// a changed key behind; it reads nothing of a table without key, and loses rows with a surrogate key, which is
    /// refused here if it may be NULL.
    /// </summary>
    public static readonly Dictionary<(string Case, string Topic), string[]> OwnTopics = new()
    {
        [("names-case-clash", "public.a")] = ["{id:1} r {id:1,UPPER:2,upper:3}", "{id:2} c {id:2,UPPER:3,upper:4}"],
        [("table-without-columns", "public.a")] = ["{id:1} r {id:1,name:one,qty:1}", "{id:2} r {id:2,name:null,qty:2}",
            "{id:3} r {id:3,name:three,qty:3}", "{id:10} c {id:10,name:x,qty:1}"],
        [("message-key-columns", "public.b")] = ["{name:b} r {id:1,name:b}", "{name:b2} c {id:2,name:b2}",
            "{name:b2} d", "{name:b2}", "{name:b3} c {id:2,name:b3}"],
        [("incremental-snapshot-surrogate", "public.nopk")] =
            ["r {id:1,v:a}", "r {id:2,v:b}", "r {id:3,v:c}", "r {id:4,v:d}", "r {id:5,v:e}"],
        [("incremental-snapshot-surrogate", "notifications")] = ["SKIPPED",
            "STARTED", "DATA_COLLECTIONS_RESOLVED", "IN_PROGRESS", "TABLE_SCAN_COMPLETED SUCCEEDED", "COMPLETED",
            "STARTED", "DATA_COLLECTIONS_RESOLVED", "TABLE_SCAN_COMPLETED NO_PRIMARY_KEY", "COMPLETED"],
    };

    /// <summary>
    /// Columns left out of the comparison. Types that Debezium drops (they are structs or text here); values it gets
    /// wrong: name is null in its stream, bit arrays are null, enum arrays with NULL are null, arrays of more than one
    /// dimension are Java identities or nulls, dates of infinity and BC differ between its snapshot and stream, numeric
    /// with a negative scale; values that a mask leaves readable; generated columns, which only its snapshot has; and
    /// what depends on the time of the run, or is an invented default (current_user, ||).
    /// </summary>
    private static readonly Dictionary<string, string[]> Columns = new()
    {
        ["columns-mask"] = ["qty", "d", "j"],
        ["generated-columns"] = ["area", "areann"],
        ["heartbeat"] = ["ts"],
        ["timezone-converter"] = ["ttz"],
        ["types-array"] = ["a_iv", "a_m", "a_x", "a_p"],
        ["types-array-int-multi"] = ["a"],
        ["types-array-multi"] = ["a", "t"],
        ["types-array-text-multi"] = ["a"],
        ["types-array-unknown"] = ["a_iv", "a_m", "a_x", "a_p"],
        ["types-bit"] = ["ab"],
        ["types-character"] = ["nm"],
        ["types-ltree"] = ["lq", "ltq"],
        ["types-misc"] = ["lsn", "x", "x8", "rc", "tq", "sn", "c", "tid", "jp"],
        ["types-range"] = ["mi4", "mts"],
        ["types-user-defined"] = ["ea", "a", "aa", "pa", "fr"],
        ["types-user-defined-unknown"] = ["ea", "aa", "pa"],
        ["defaults"] = ["dtnow", "dtnn", "tsnow", "tsnn", "ts3nn", "tstznow", "u", "unn", "tfun", "tconcat", "g"],
    };

    /// <summary>Cases whose snapshots read other tables here than there: the markers are on other rows.</summary>
    private static readonly string[] OtherMarkers = ["partition-leaf", "partition-root-all", "inheritance"];

    /// <summary>Debezium's snapshot writes key 0 when the key column is excluded; ours is the real key.</summary>
    public static string? Key(string name, string? key) => HasInventedKeys(name) ? Digits(key) : key;

    /// <summary>What we expect of what Debezium wrote.</summary>
    public static List<TopicRecord> Expected(string name, List<TopicRecord> golden)
    {
        // Transactions of which nothing is captured have no boundaries here.
        var empty = golden.Where(r => r.Value?.Contains("\"event_count\":0,", StringComparison.Ordinal) == true)
            .Select(r => r.Key!.Split(':')[1]).ToHashSet();
        var expected = golden.Where(r => !IsLeftOut(name, r) && !IsWindow(r)
            && !(r.Topic.EndsWith(".transaction", StringComparison.Ordinal) && empty.Contains(r.Key!.Split(':')[1])));
        return name switch
        {
            "partition-routing" => WithTombstonesBehindDeletes([.. expected]),
            "dml-index" => WithKeysOfTheIndex([.. expected]),
            "snapshot-always" => WithChangesWhileDown([.. expected]),
            // A NULL that may be older than its column's default stays null.
            "ddl-columns-fast" => [.. expected.Select(r => r.Key switch
            {
                """{"id":1}""" => Replaced(r, "\"dflt\"", "null"),
                """{"id":16}""" or """{"id":17}""" => Replaced(r, "\"qty\":\"5\"", "\"qty\":null"),
                _ => r,
            })],
            _ => [.. expected],
        };
    }

    /// <summary>Key, operation and new row of an event; type and status of a notification.</summary>
    public static string Brief(string? key, string? json)
    {
        var value = JsonNode.Parse(json ?? "{}")!;
        var brief = value["additional_data"] is { } data ? $"{value["type"]} {data["status"]}"
            : $"{key} {value["op"]} {value["after"]?.ToJsonString()}";
        return brief.Replace("\"", "", StringComparison.Ordinal).Trim();
    }

    /// <summary>Reading beside the stream writes nothing into the signal table.</summary>
    private static bool IsWindow(TopicRecord record) =>
        record.Value?.Contains("\"type\":\"snapshot-window-", StringComparison.Ordinal) == true
        || record.Key?.EndsWith("-open\"}", StringComparison.Ordinal) == true;

    /// <summary>A notification without its identity and time, and without counts that would cost a scan of the table.
    /// </summary>
    public static string Notification(string json)
    {
        var value = JsonNode.Parse(json)!.AsObject();
        var data = value["additional_data"]!.AsObject().Where(d => d.Key is not ("total_rows" or "total_chunks"))
            .Select(d => $"{d.Key}={string.Join(',', d.Value!.ToString().Split(',').Order(StringComparer.Ordinal))}");
        return $"{value["aggregate_type"]} {value["type"]} {string.Join(' ', data.Order(StringComparer.Ordinal))}";
    }

    /// <summary>Not where the key is another, nor where they tell how far Debezium was behind the catalog.</summary>
    public static bool ComparesSchemas(string name) =>
        !HasInventedKeys(name) && name is not ("dml-index" or "ddl-columns-fast");

    /// <summary>The row members of a value without the columns that differ.</summary>
    public static string? Value(string name, string? value)
    {
        if (value is null)
            return null;
        value = MessageIdentity().Replace(value, "message");
        // Whether a commit went before the first heartbeat depends on the time; before the rows that a signal asks for
        // there is that of the signal; a snapshot at a later start does not forget the last one.
        if (name is "heartbeat" or "incremental-snapshot-read-only" or "snapshot-always")
            value = value.Replace("[null,0]", "[0,0]", StringComparison.Ordinal);
        if (OtherMarkers.Contains(name))
            value = Marker().Replace(value, "");
        var columns = ColumnsOf(name);
        if (columns.Length == 0)
            return value;
        using var document = JsonDocument.Parse(value);
        foreach (var row in new[] { "before", "after" })
        {
            if (!document.RootElement.TryGetProperty(row, out var members) || members.ValueKind != JsonValueKind.Object)
                continue;
            var kept = members.EnumerateObject().Where(m => !columns.Contains(m.Name))
                .Select(m => $"\"{m.Name}\":{m.Value.GetRawText()}");
            value = value.Replace(members.GetRawText(), $"{{{string.Join(',', kept)}}}", StringComparison.Ordinal);
        }
        return value;
    }

    /// <summary>The schema without the columns that differ; null for one that no value of ours has.</summary>
    public static string? Schema(string name, string schema)
    {
        using var document = JsonDocument.Parse(schema);
        // A delete that became null is a true tombstone here, without a schema that would keep it from compaction.
        if (name.StartsWith("unwrap", StringComparison.Ordinal)
            && document.RootElement.GetProperty("optional").GetBoolean())
            return null;
        // Debezium's router may give an event the schema name of another aggregate.
        if (name == "outbox-expand")
            schema = schema.Replace(".customer.Value", ".order.Value", StringComparison.Ordinal);
        var columns = ColumnsOf(name);
        if (columns.Length == 0)
            return schema;
        foreach (var row in document.RootElement.GetProperty("fields").EnumerateArray()
            .Where(f => f.GetProperty("field").GetString() is "before" or "after"))
        {
            var fields = row.GetProperty("fields");
            var kept = fields.EnumerateArray().Where(f => !columns.Contains(f.GetProperty("field").GetString()))
                .Select(f => f.GetRawText());
            schema = schema.Replace(fields.GetRawText(), $"[{string.Join(',', kept)}]", StringComparison.Ordinal);
        }
        return schema;
    }

    private static string[] ColumnsOf(string name) => name switch
    {
        _ when name.StartsWith("types-temporal-special", StringComparison.Ordinal) => ["d"],
        _ when name.StartsWith("types-numeric-negative-scale", StringComparison.Ordinal) => ["n"],
        _ when name.StartsWith("types-temporal-far", StringComparison.Ordinal) => ["d"],
        _ => Columns.GetValueOrDefault(name, []),
    };

    /// <summary>Debezium's snapshot reads partitioned tables twice: as a whole, and partition by partition. It
    /// has rows of which its stream says nothing: a child's in the parent's topic, an unlogged table's.</summary>
    private static bool IsLeftOut(string name, TopicRecord record) => name switch
    {
        "partition-leaf" => record.Topic.EndsWith(".p", StringComparison.Ordinal),
        "partition-root-all" => !record.Topic.EndsWith(".p", StringComparison.Ordinal)
            && record.Value?.Contains("\"op\":\"r\"", StringComparison.Ordinal) == true,
        "inheritance" => record is { Topic: "inheritance.public.ul" }
            or { Topic: "inheritance.public.par", Key: """{"id":2}""" },
        _ => false,
    };

    private static (string, string, string) WithoutIdentity(string tables) =>
        ($"would refuse every UPDATE and DELETE on {tables} once", "publication.autocreate.mode", "disabled");

    /// <summary>The server sends only the index's columns of an old row: Debezium's deletes have the key 0.</summary>
    private static List<TopicRecord> WithKeysOfTheIndex(List<TopicRecord> records)
    {
        var keys = new List<string>();
        foreach (var value in records.Select(r => JsonNode.Parse(r.Value ?? "null")))
            keys.Add(value is null ? keys[^1] : $"{{\"code\":{(value["after"] ?? value["before"])!["code"]}}}");
        return [.. records.Select((r, at) => r with
        {
            Key = keys[at],
            Headers = [.. r.Headers.Select(h => (h.Name, h.Name switch
            {
                "__debezium.newkey" => keys.Skip(at).First(key => key != keys[at]),
                "__debezium.oldkey" => keys[at - 1],
                _ => h.Value,
            }))],
        })];
    }

    /// <summary>Debezium leaves them out, deletes too; here they follow the snapshot.</summary>
    private static List<TopicRecord> WithChangesWhileDown(List<TopicRecord> records)
    {
        var at = records.FindIndex(r => r.Key == """{"id":102}""");
        records.InsertRange(at, [Change("c", 101, "while down"), Change("u", 1, "x")]);
        return records;

        TopicRecord Change(string operation, int id, string text) => Replaced(
            Replaced(records[at] with { Key = $"{{\"id\":{id}}}" }, "\"op\":\"c", $"\"op\":\"{operation}"),
            "102,\"v\":\"after restart", $"{id},\"v\":\"{text}");
    }

    private static TopicRecord Replaced(TopicRecord record, string theirs, string ours) =>
        record with { Value = record.Value!.Replace(theirs, ours, StringComparison.Ordinal) };

    /// <summary>A tombstone in another partition than its row deletes nothing.</summary>
    private static List<TopicRecord> WithTombstonesBehindDeletes(List<TopicRecord> records) =>
    [
        .. records.Select(r => r.Value is not null ? r : r with
        {
            Partition = records.Last(d => d.Key == r.Key && d.Value is not null).Partition,
        }).OrderBy(r => r.Partition).ThenBy(r => r.Value is null),
    ];

    private static bool HasInventedKeys(string name) => name is "columns-exclude" or "columns-include";

    private static string? Digits(string? key) =>
        key is null ? null : new string([.. key.Select(c => char.IsAsciiDigit(c) ? '0' : c)]);

    /// <summary>Debezium counts logical messages under the identity of a Java object.</summary>
    [GeneratedRegex(@"io\.debezium\.[\w.]+LogicalDecodingMessageMonitor\$LogicalDecodingMessageId@\w+")]
    private static partial Regex MessageIdentity();

    [GeneratedRegex("\"snapshot\":\"(true|first|last)[a-z_]*\",")]
    private static partial Regex Marker();
}
