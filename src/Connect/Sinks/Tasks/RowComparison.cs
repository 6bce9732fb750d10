using Millrace.Connect.Sinks.Stored;
using Millrace.Connect.Verifying;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>What a target must have for a key.</summary>
/// <param name="Record">Names the row.</param>
/// <param name="Fields">Null if there must be no row.</param>
internal sealed record ExpectedRow(SinkRecord Record, string Key, Func<IEnumerable<ExpectedField>>? Fields)
{
    /// <summary>The difference if the target has a row that it must not have.</summary>
    public string IfPresent { get; init; } = "is deleted in the topic, but the target has it";
}

/// <summary>Compares rows with a target in chunks, and keeps the results by topic. Owned by one task.</summary>
internal sealed class RowComparison(ISinkReader reader, ChangeReader placeholders)
{
    private const int ChunkSize = 500;
    private readonly List<ExpectedRow> _waiting = [];
    private readonly Comparison _comparison = new(RecheckAsync);

    public SortedDictionary<string, ComparedTopic> Topics { get; } = new(StringComparer.Ordinal);

    /// <summary>Runs after each chunk.</summary>
    public Func<Task> Pause { get; set; } = () => Task.CompletedTask;

    public ComparedTopic Of(string topic) =>
        Topics.TryGetValue(topic, out var compared) ? compared : Topics[topic] = new ComparedTopic(topic);

    /// <summary>A record's key as text; null if it has no row in the target.</summary>
    public string? KeyOf(SinkRecord record)
    {
        try
        {
            return record.Kind == ChangeKind.Skip ? null : reader.KeyOf(record).Text;
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            return null;
        }
    }

    public void Add(ExpectedRow row) => _waiting.Add(row);

    /// <summary>Whether a compared row has differed, before it is judged.</summary>
    public bool IsSuspect(ExpectedRow row) => _comparison.Find(Of(row.Record.Topic), row.Key) is not null;

    /// <param name="shown">The key's readable form, if the reader has one.</param>
    public void Differs(ComparedTopic topic, string key, string difference, string? shown = null) =>
        _comparison.Add(new Suspect(topic, key, $"{topic.Name}: key {shown ?? key}") { Difference = difference });

    /// <summary>After a topic's rows are compared: counts the target's, to find those without a compared key.</summary>
    /// <param name="isWhole">False if the target also has rows from elsewhere.</param>
    public async Task CountAsync(ComparedTopic topic, bool isWhole, CancellationToken cancellation)
    {
        topic.Counted = isWhole ? await reader.CountAsync(topic.Name, cancellation) : null;
        if (topic.Counted is null)
            topic.Lines.Add(
                $"note: {topic.Name}: the target's rows are not counted, so one that no record names is not found");
    }

    /// <summary>Judges the differences, once each topic knows what has changed since the comparison began.</summary>
    public Task SettleAsync(CancellationToken cancellation)
    {
        foreach (var topic in Topics.Values.Where(topic => !topic.Changed.Contains(null)))
            topic.Extra = Math.Max(0, topic.Counted - topic.Found - topic.Changed.Count ?? 0);
        return _comparison.SettleAsync(cancellation);
    }

    public Task CompareIfFullAsync(CancellationToken cancellation) =>
        _waiting.Count < ChunkSize ? Task.CompletedTask : CompareAsync(cancellation);

    /// <summary>Compares the rows that were added.</summary>
    public async Task CompareAsync(CancellationToken cancellation)
    {
        var chunks = _waiting.GroupBy(row => row.Record.Topic).SelectMany(same => same.Chunk(ChunkSize)).ToList();
        _waiting.Clear();
        foreach (var chunk in chunks)
            await CompareAsync(chunk, cancellation);
        await Pause();
    }

    private static Task RecheckAsync(IReadOnlyList<Suspect> suspects, CancellationToken cancellation)
    {
        foreach (var suspect in suspects)
            suspect.HasChanged = ((ComparedTopic)suspect.Table).Changed.Overlaps([suspect.Id, null]);
        return Task.CompletedTask;
    }

    private async Task CompareAsync(ExpectedRow[] chunk, CancellationToken cancellation)
    {
        var topic = Of(chunk[0].Record.Topic);
        try
        {
            var found = await reader.ReadAsync(Array.ConvertAll(chunk, row => row.Record), cancellation);
            var expected = Array.ConvertAll(chunk, row => row.Fields?.Invoke().ToList());
            for (var i = 0; i < chunk.Length; i++)
            {
                topic.Found += found[i] is null ? 0 : 1;
                topic.Unknown += expected[i]?.Count(field => field.Value.IsUnchanged) ?? 0;
                if (Difference(chunk[i], expected[i], found[i]) is { } difference)
                    Differs(topic, chunk[i].Key, difference, reader.ShownKeyOf(chunk[i].Record));
            }
        }
        catch (Exception e) when (RecordFailure.IsOfRecord(e))
        {
            if (chunk is [var only])
                Differs(topic, only.Key, $"its last record does not fit the target: {e.Message}");
            foreach (var half in chunk.Length == 1 ? [] : chunk.Chunk((chunk.Length + 1) / 2))
                await CompareAsync(half, cancellation);
        }
    }

    private string? Difference(
        ExpectedRow row, List<ExpectedField>? expected, IReadOnlyDictionary<string, StoredValue>? found)
    {
        if (expected is null)
            return found is null ? null : row.IfPresent;
        if (found is null)
            return reader.RowsExpire ? null : Comparison.Missing;
        var isOfDocument = row.Record.Headers.Any(header => header.Name == PartialRows.Header);
        return Comparison.DifferenceIn(
            expected.Where(field => !field.IsIn(found, placeholders, isOfDocument)).Select(field => field.Name));
    }
}
