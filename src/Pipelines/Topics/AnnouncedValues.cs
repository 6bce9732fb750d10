using System.Text.Json;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Verification;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The values that the <see cref="MigrationRecords"/> have announced for old rows, under the present names of their
/// tables and columns. A later mask does not reach those records. It reads their topic once. Owned by one task.
/// </summary>
internal sealed class AnnouncedValues(RequestRouter router, string topic)
{
    private static readonly JsonSerializerOptions Json =
        new(JsonSerializerOptions.Web) { RespectNullableAnnotations = true };

    /// <summary>A name has several entries if its table has replaced another.</summary>
    private readonly Dictionary<string, List<SeenFields>> _byTable = [];
    private bool _isRead;

    /// <summary>Returns the hidden columns of a table of which a record has a value.</summary>
    public async Task<List<(string Topic, string Column)>> FindAsync(
        string table, Func<string, ColumnRuleKind?> ruleOf, Action progressed, CancellationToken cancellation)
    {
        if (!_isRead)
            await ReadAsync(progressed, cancellation);
        _isRead = true;
        var columns = (_byTable.GetValueOrDefault(table) ?? []).SelectMany(fields => fields.Contradicting(ruleOf));
        return [.. columns.Distinct().Select(column => (topic, column))];
    }

    private static Announcement? Parse(ReadRecord record)
    {
        try
        {
            return JsonSerializer.Deserialize<Announcement>(record.Value.AsSpan(), Json);
        }
        catch (JsonException)
        {
            return null; // Another producer has written it.
        }
    }

    private static Dictionary<string, string> NewNames(Definition before, Definition? after)
    {
        var pairs = from old in before.Columns.OfType<Column>()
                    join present in (after?.Columns ?? []).OfType<Column>() on old.Id equals present.Id
                    select (Old: old.Name, New: present.Name);
        return pairs.DistinctBy(it => it.Old).ToDictionary(it => it.Old, it => it.New);
    }

    /// <summary>It ends at the last stable offset, because the caller may have an open transaction there.</summary>
    private async Task ReadAsync(Action progressed, CancellationToken cancellation)
    {
        if (await router.RangesAsync(topic, cancellation) is not { } ranges)
            return;
        var partition = new TopicPartition(topic, 0);
        var stable = await router.OffsetsAsync([partition], OffsetSpec.LastStable, cancellation);
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
        fetches.Add(topic, new() { [0] = new OffsetRange(ranges[0].Next, stable.GetValueOrDefault(partition)) });
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var record in fetched.SelectMany(data => data.Records))
                Take(record);
            progressed();
        }
    }

    private void Take(ReadRecord record)
    {
        if (Parse(record) is not { Before: { Table: { } former } before, Table: { } table } migration)
            return;
        if (!_byTable.Remove(former, out var seen))
            seen = [new SeenFields()];
        var newNames = NewNames(before, migration.After);
        seen.ForEach(fields => fields.Rename(newNames));
        if (migration.Added is { } added)
            seen[^1].Add(JsonSerializer.SerializeToUtf8Bytes(added));
        _byTable[table] = [.. _byTable.GetValueOrDefault(table) ?? [], .. seen];
    }

    private sealed record Announcement(string? Table, Definition? Before, Definition? After, JsonElement? Added);

    private sealed record Definition(string? Table)
    {
        public IReadOnlyList<Column?> Columns { get; init; } = [];
    }

    private sealed record Column(int Id, string Name = "");
}
