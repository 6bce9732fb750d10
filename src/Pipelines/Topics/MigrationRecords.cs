using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>The JSON of the migrations' topic, which has all that happens to a table and is no row's event.</summary>
internal static class MigrationRecords
{
    public const string Truncate = "truncate";

    /// <summary>Stands for a row's event that is too large for its topic.</summary>
    public const string Omitted = "omitted";

    /// <param name="topic">The table's topic; null if it has never had one.</param>
    public static byte[] Of(string type, ChangeEntry change, string? topic) =>
        JsonSerializer.SerializeToUtf8Bytes(RecordOf(type, change, topic));

    /// <param name="added">See <see cref="AddedBy"/>.</param>
    public static byte[] Of(Migration migration, JsonObject? added, ChangeEntry change, string? topic)
    {
        var record = RecordOf(TypeOf(migration), change, topic);
        if (added is null)
            return JsonSerializer.SerializeToUtf8Bytes(record);
        record["dropped"] = JsonSerializer.SerializeToNode(migration.Dropped.Select(it => it.Name));
        record["renamed"] = JsonSerializer.SerializeToNode(
            migration.Kept.Where(it => it.Old.Name != it.New.Name).ToDictionary(it => it.Old.Name, it => it.New.Name));
        record["added"] = added;
        return JsonSerializer.SerializeToUtf8Bytes(record);
    }

    /// <summary>The new columns' values in the old rows, as plain JSON; null if only a copy has them.</summary>
    /// <param name="row">The schema of the rows after the migration.</param>
    public static JsonObject? AddedBy(Migration migration, Schema? row)
    {
        if (migration is not { Before: not null, After: not null } || !CheapestStep.IsAnnounced(migration))
            return null;
        var added = new JsonObject();
        foreach (var column in migration.Added)
        {
            var field = row?.Fields?.FirstOrDefault(it => it.Name == column.Name);
            if (column.FillJson is not null && field is null)
                return null;
            var value = new JsonOutput();
            PlainJson.WritePayload(field?.Schema, Encoding.UTF8.GetBytes(column.FillJson ?? "null"), value);
            added[column.Name] = JsonNode.Parse(value.Written);
        }
        return added;
    }

    private static string TypeOf(Migration migration) => migration switch
    {
        { Before: null } => "create",
        { After: null } => "drop",
        { RenamesTable: true } => "rename",
        _ => "alter",
    };

    private static JsonObject RecordOf(string type, ChangeEntry change, string? topic)
    {
        var source = JsonMembers.Find(ChangeEvent.PayloadOf(change.Record.Value), "source"u8);
        return new JsonObject
        {
            ["type"] = type,
            ["table"] = change.Table?.FullName,
            ["topic"] = topic,
            ["before"] = Describe(change.Migration?.Before),
            ["after"] = Describe(change.Migration?.After),
            ["source"] = source.IsEmpty ? null : JsonNode.Parse(source),
        };
    }

    private static JsonObject? Describe(TableDefinition? table) => table is null ? null : new JsonObject
    {
        ["table"] = table.FullName,
        ["key"] = JsonSerializer.SerializeToNode(table.Key),
        ["columns"] = JsonSerializer.SerializeToNode(
            table.Columns.Select(it => new { id = it.Id, name = it.Name, type = it.Type, nullable = !it.NotNull })),
    };
}
