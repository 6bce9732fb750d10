using System.Text;
using System.Text.Json;
using Millrace.Integration.Connect;
using Millrace.Integration.Life.Databases;
using Millrace.Schemas.Tables;
using MongoDB.Bson;
using Row = System.Collections.Generic.Dictionary<string, string?>;

namespace Millrace.Integration.Life;

/// <summary>The rows that a consumer has after applying each event of a table's topic by its key.</summary>
internal static class FoldedTopics
{
    private const string Unchanged = "__debezium_unavailable_value";

    public static Dictionary<string, List<Row>> Read(
        string bootstrap, IReadOnlyCollection<string> topics, bool hasEvents)
    {
        var records = TopicReader.Read(bootstrap, TopicReader.Topics(bootstrap, topics.Contains))
            .ToLookup(record => record.Topic);
        return topics.ToDictionary(topic => topic, topic => Fold(records[topic], hasEvents));
    }

    /// <summary>Gives rows the columns that a stream's migrations announce. No name may have had two columns.</summary>
    public static List<Row> Migrated(List<Row> rows, string topic, IEnumerable<TopicRecord> migrations)
    {
        foreach (var migration in migrations.Select(record => PayloadOf(record.Value ?? "{}")))
        {
            if (!migration.TryGetProperty("added", out var added) || !migration.GetProperty("topic").ValueEquals(topic))
                continue;
            foreach (var row in rows)
            {
                foreach (var (former, present) in RowOf(migration.GetProperty("renamed")) ?? [])
                {
                    if (row.Remove(former, out var value))
                        row[present!] = value;
                }
                foreach (var (column, value) in RowOf(added) ?? [])
                    row.TryAdd(column, value);
            }
        }
        return rows;
    }

    /// <summary>
    /// Removes the differences that a topic may have. An event keeps the columns of its time, and compaction can
    /// remove the only event that has a large value.
    /// </summary>
    /// <param name="isRefilled">Whether the rows come again after a column is renamed or filled.</param>
    public static void Align(Table table, List<Row> expected, List<Row> folded, bool mayBeCompacted, bool isRefilled)
    {
        foreach (var row in folded)
        {
            if (expected.Find(it => it["n"] == row["n"]) is not { } source)
                continue;
            var note = row.Keys.FirstOrDefault(column => column.StartsWith("note", StringComparison.Ordinal));
            if (!isRefilled && note is not null && row.Remove(note, out var text))
                row[table.Note] = text;
            foreach (var dropped in row.Keys.Except(source.Keys).ToList())
                row.Remove(dropped);
            var typed = source.Keys.Where(column => column.StartsWith(SchemaChanges.Typed, StringComparison.Ordinal));
            foreach (var added in table.Added.Select(column => column.Name).Concat(typed))
                row.TryAdd(added, isRefilled ? null : source[added]);
            if (mayBeCompacted && row.GetValueOrDefault("body") == Unchanged)
                row["body"] = source["body"];
        }
    }

    private static List<Row> Fold(IEnumerable<TopicRecord> records, bool hasEvents)
    {
        var rows = new Dictionary<string, Row>();
        var keyless = new List<Row>();
        Row? lastDeleted = null; // a change of key is a delete and then a create
        foreach (var record in records)
        {
            var key = PayloadOf(record.Key ?? "null").GetRawText(); // a wider type changes only its schema
            var change = PayloadOf(record.Value ?? """{"op": "d"}""");
            var hasKey = key != "null" && !key.Contains("__millrace_row", StringComparison.Ordinal);
            switch (change.GetProperty("op").GetString())
            {
                case "t":
                case "m" when ReplacesKeys(record):
                    rows.Clear();
                    keyless.Clear();
                    break;
                case "c" or "r" or "u" or "d" when !hasKey && record.Value is not null:
                    ApplyWithoutKey(change, keyless, hasEvents);
                    break;
                case "d" when rows.Remove(key, out var deleted):
                    lastDeleted = deleted;
                    break;
                case "c" or "r" or "u" when NewRowOf(change) is { } row:
                    var isNewKey = record.Headers.Any(header => header.Name == "__debezium.oldkey");
                    var before = isNewKey ? lastDeleted : rows.GetValueOrDefault(key);
                    foreach (var column in row.Keys.Where(column => row[column] == Unchanged).ToList())
                        row[column] = before is null ? Unchanged : before.GetValueOrDefault(column, Unchanged);
                    rows[key] = row;
                    break;
            }
        }
        return [.. rows.Values, .. keyless];
    }

    /// <summary>Plain JSON nests a document, and lists the unchanged columns in place of their placeholders.</summary>
    private static Row? NewRowOf(JsonElement change)
    {
        var after = change.GetProperty("after");
        var isDocument = change.GetProperty("source").GetProperty("connector").ValueEquals("mongodb");
        if (isDocument && after.ValueKind == JsonValueKind.Object)
            return MongoDatabase.RowOf(BsonDocument.Parse(after.GetRawText()));
        var row = RowOf(after);
        if (row is not null && change.TryGetProperty("unchanged", out var columns))
        {
            foreach (var column in columns.EnumerateArray())
                row[$"{column}"] = Unchanged;
        }
        return row;
    }

    /// <summary>
    /// With --events, an old row may be unknown after a gap, so only an equal row is removed. Otherwise a row keeps the
    /// columns of its time and is found by its number. The rows of one number are always changed together.
    /// </summary>
    private static void ApplyWithoutKey(JsonElement change, List<Row> rows, bool hasEvents)
    {
        if (RowOf(change.GetProperty("before")) is { } old && rows.Find(it => Matches(it, old)) is { } found)
            rows.Remove(found);
        if (RowOf(change.GetProperty("after")) is { } row)
            rows.Add(row);

        bool Matches(Row known, Row before) =>
            known["n"] == before["n"] && (!hasEvents || known.ToHashSet().SetEquals(before));
    }

    private static JsonElement PayloadOf(string text) =>
        JsonElement.Parse(text) is var whole && whole.ValueKind == JsonValueKind.Object
            && whole.TryGetProperty("payload", out var payload) ? payload : whole;

    /// <summary>After such a migration a consumer discards its rows, and the topic must have them all again.</summary>
    private static bool ReplacesKeys(TopicRecord record) => record.Headers.Any(header =>
        header is (Migration.Header, { } json) && Migration.Parse(Encoding.UTF8.GetBytes(json)).ReplacesKeys);

    /// <summary>Null for the update of a document that was deleted before MongoDB looked it up.</summary>
    private static Row? RowOf(JsonElement after) => after.ValueKind switch
    {
        JsonValueKind.Null => null,
        JsonValueKind.String => MongoDatabase.RowOf(BsonDocument.Parse(after.GetString())),
        _ => after.EnumerateObject()
            .ToDictionary(it => it.Name, it => it.Value.ValueKind == JsonValueKind.Null ? null : it.Value.ToString()),
    };
}
