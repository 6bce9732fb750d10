using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

namespace Millrace.Integration.MySql.Golden;

/// <summary>Where the records differ from Debezium's on purpose. docs/cdc/mysql.md gives the reasons.</summary>
internal static class KnownDifferences
{
    private const string Row = @"^.\.value\.(before|after)\.";
    private const string Field = @"^.\.valueSchema\.fields\[\w+\]\.fields";
    private const string Column = @"^ddl\.value\.tableChanges\[\]\.table\.columns";

    /// <summary>Patterns for the names of cases, and for the differences that they may have.</summary>
    private static readonly (string Cases, string Difference)[] Fields =
    [
        // A value is the same in the snapshot and in the stream.
        ("temporal|defaults", @"^r\.value\.after\.ts[36]: ""([^Z]+)Z"" -> ""\1\.?0+Z""$"),
        ("temporal-zero", Row + @"ts: ""1970-01-01T00:00:00Z"" -> null$"),
        ("temporal-zero", @"^r\.value\.after\.tsn: ""2000-01-01T00:00:00Z"" -> ""1970-01-01T00:00:00Z""$"),
        ("types-json", Row + @"j: .*-70000,1000000000000000015902\d+,(.*) -> .*-70000,1e100,\2$"),
        ("types-json", Row + @"j: .*03:04:05\\"".* -> .*03:04:05\.000000.*03\.000000.*base64:type15:yv4=\\""\]""$"),
        ("ddl-types", Field + @"\[[br]\]\.type: (""boolean"" -> ""int16""|""float"" -> ""double"")$"),
        ("ddl-types", Row + "b: true -> 1$"),
        ("ddl-types|types-spatial",
            Column + @"\[(b|c|de|dp|f|fw|gc|i|lv|n|nv|r|tx)\]\.(type\w+|jdbcType|length|charsetName):"),

        // Debezium's value is wrong.
        ("types-text", Row + @"e: ""c\\\\,d"" -> ""c,d""$"),
        ("temporal-nanoseconds", Row + @"dt[36]?: (-485211623|628326414)\d+ -> null$"),
        ("defaults", Field + @"\[(v|bn)\]\.default: (""it''s"" -> ""it's""|""YVwwXDA="" -> ""YQAA"")$"),
        ("defaults", Column + @"\[bn\]\.defaultValueExpression:"),
        ("truncate-included", @"^t\.value\.source\.row: 3 -> 0$"),

        // Metadata.
        ("columns", Field + @"\[name\]\.parameters: {""masked"":""true""} -> {""masked"":""true"",""__debezium.source"),
        ("compressed|ddl-types|outbox", @"^ddl\.value\.source\.snapshot: ""last"" -> ""true""$"),
        ("incremental-snapshot", @"^r\.value\.source\.(gtid: .* -> null|server_id: 1 -> 0)$"),

        // These columns hold the time of the run.
        ("defaults", Row + @"(dtmn: \d+ -> \d+|(ts|tn6): ""2.*Z"" -> ""2.*Z"")$"),
    ];

    /// <summary>The rows of the cases in which Debezium fails: those of the snapshot, which the stream repeats.
    /// </summary>
    private static readonly Dictionary<string, string> OwnValues = new()
    {
        ["types-inet4"] = "10.0.0.1,",
        ["types-inet6"] = "2001:db8::1,::ffff:10.0.0.1,",
        ["types-year-zero"] = "2024,0,",
    };

    /// <summary>A pattern for the problem with which the connector stops. Debezium's stops in the same cases.</summary>
    public static string Failure(RecordedCase recorded) => recorded.Name switch
    {
        "dml-minimal-row-image" => "^binlog_row_image: ",
        "snapshot-recovery" => "needs a stored position",
        _ => "^$",
    };

    public static List<string> Unexplained(RecordedCase recorded, List<JsonObject> ours)
    {
        if (OwnValues.TryGetValue(recorded.Name, out var values))
        {
            Assert.Equal($"{values},{values}", string.Join(',', ours.Where(r => RecordComparison.Kind(r) is "r" or "c")
                .SkipLast(1).Select(r => r["value"]!["after"]![1])));
            return [];
        }
        var theirs = recorded.Recorded();
        Align(recorded.Name, theirs, ours);
        return
        [
            .. RecordComparison.Differences(theirs, ours).Distinct().Where(difference => !IsSpacing(difference)
                && !Fields.Any(known =>
                    Regex.IsMatch(recorded.Name, known.Cases) && Regex.IsMatch(difference, known.Difference))),
        ];
    }

    /// <summary>Debezium's snapshot has MySQL's spaces in a JSON value, and its stream does not.</summary>
    private static bool IsSpacing(string difference) => difference.Split("r.value.after.j: ") is ["", var rest]
        && rest.Split(" -> ") is [var spaced, var compact] && spaced.Replace(", ", ",").Replace(": ", ":") == compact;

    /// <summary>Removes the records that only one side has.</summary>
    private static void Align(string name, List<JsonObject> theirs, List<JsonObject> ours)
    {
        switch (name)
        {
            case "ddl": // A table that is renamed to a captured name is read again, before or after row 14 is inserted.
                var reads = ours.FindAll(r => $"{r["topic"]}{RecordComparison.Kind(r)}" == "ddl.ddl.br");
                Assert.Matches("^1,2,3,10,11,12,13(,14)?$", string.Join(',', reads.Select(r => r["key"]!["id"])));
                ours.RemoveAll(reads.Contains);
                break;
            case "dml-minimal-row-image": // The stop may abort the last changes; a restart reads them again.
                Array.ForEach([theirs, ours], records => records.RemoveAll(r => RecordComparison.Kind(r) == "c"));
                break;
            case "heartbeat": // Their number depends on the time.
                Array.ForEach([theirs, ours], records => records.RemoveAll(
                    records.Where(r => $"{r["topic"]}".StartsWith('_')).Skip(2).ToList().Contains));
                break;
            case "incremental-snapshot": // Nothing is written into the signal table.
                theirs.RemoveAll(r => $"{r["value"]}".Contains("snapshot-window-", StringComparison.Ordinal));
                break;
            case "snapshot-always": // Changes of the downtime follow the snapshot; the tables are described once.
                Assert.Equal(1, ours.RemoveAll(r => $"{RecordComparison.Kind(r)}{r["key"]!["id"]}" == "c11"));
                theirs.RemoveRange(6, 6);
                break;
            case "transaction-metadata": // Debezium lists a transaction's tables in the order of a hash map.
                foreach (var end in theirs.Select(r => r["value"]!).Where(v => v["data_collections"] is not null))
                    end["data_collections"] = new JsonArray([.. end["data_collections"]!.AsArray()
                        .Select(table => table!.DeepClone()).OrderBy(table => $"{table}", StringComparer.Ordinal)]);
                break;
        }
    }
}
