using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Verification;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The values that the <see cref="MigrationRecords"/> have announced for old rows, under the present names of their
/// tables and columns. A later mask does not reach those records. Owned by one task.
/// </summary>
internal sealed class AnnouncedValues
{
    private readonly Dictionary<string, SeenFields> _byTable = [];

    /// <summary>The hidden columns of a table of which a record has a value.</summary>
    public IEnumerable<string> Contradicting(string table, Func<string, ColumnRuleKind?> ruleOf) =>
        _byTable.GetValueOrDefault(table)?.Contradicting(ruleOf).Distinct() ?? [];

    /// <summary>Takes the next record of the migrations' topic.</summary>
    public void Read(ReadRecord record)
    {
        if (Parse(record) is not { Before.Table: { } former, Table: { } table } migration)
            return;
        if (!_byTable.Remove(former, out var fields))
            fields = new SeenFields();
        _byTable[table] = fields;
        var namesById = (migration.After?.Columns ?? []).DistinctBy(it => it.Id)
            .ToDictionary(it => it.Id, it => it.Name);
        fields.Rename(migration.Before.Columns.Where(it => namesById.ContainsKey(it.Id)).DistinctBy(it => it.Name)
            .ToDictionary(it => it.Name, it => namesById[it.Id]));
        if (migration.Added is { } added)
            fields.Add(JsonSerializer.SerializeToUtf8Bytes(added));
    }

    private static Announcement? Parse(ReadRecord record)
    {
        try
        {
            return JsonSerializer.Deserialize<Announcement>(record.Value.AsSpan(), JsonSerializerOptions.Web);
        }
        catch (JsonException)
        {
            return null; // Another producer has written it.
        }
    }

    private sealed record Announcement(string? Table, Definition? Before, Definition? After, JsonElement? Added);

    private sealed record Definition(string? Table)
    {
        public IReadOnlyList<Column> Columns { get; init; } = [];
    }

    private sealed record Column(int Id, string Name);
}
