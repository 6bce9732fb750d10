using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Changes;

namespace Millrace.Connect.Verifying;

/// <summary>What a target must have for a key.</summary>
/// <param name="Record">Names the row.</param>
/// <param name="Fields">Null if there must be no row.</param>
internal sealed record ExpectedRow(SinkRecord Record, string Key, Func<IEnumerable<ExpectedField>>? Fields)
{
    /// <summary>The difference if the target has a row that it must not have.</summary>
    public string IfPresent { get; init; } = "is deleted in the topic, but the target has it";

    /// <summary>A difference that is known whatever the target has.</summary>
    public string? Conflict { get; init; }
}

/// <summary>Feeds a <see cref="Comparison"/> from a sink's reader, in chunks. Owned by one task.</summary>
internal sealed class RowComparison(ISinkReader reader, ChangeReader placeholders) : IDisposable
{
    public const int ChunkSize = 500;
    private readonly List<ExpectedRow> _waiting = [];
    private readonly Comparison _comparison = new(recheck: null);

    public SortedDictionary<string, ComparedTopic> Topics { get; } = new(StringComparer.Ordinal);

    /// <summary>Runs after each chunk.</summary>
    public Func<Task> Pause { get; set; } = () => Task.CompletedTask;

    /// <summary>Receives each chunk's rows that differ.</summary>
    public Func<List<ExpectedRow>, Task>? Differing { get; set; }

    public ComparedTopic Of(string topic) =>
        Topics.TryGetValue(topic, out var compared) ? compared : Topics[topic] = new(topic, _comparison.Store);

    /// <summary>A record's key as text; null if it has no row in the target.</summary>
    public string? KeyOf(SinkRecord record)
    {
        try
        {
            return record.Kind == ChangeKind.Skip ? null : reader.KeyOf(record).Text;
        }
        catch (Exception e) when (SinkRecordException.IsLike(e))
        {
            return null;
        }
    }

    public void Add(ExpectedRow row) => _waiting.Add(row);

    /// <summary>Whether a compared row has differed, before it is judged.</summary>
    public bool IsSuspect(ExpectedRow row) => _comparison.IsSuspect(Of(row.Record.Topic), row.Key);

    /// <param name="shown">The key's readable form, if the reader has one.</param>
    public void Differs(ComparedTopic topic, string key, string difference, string? shown = null) =>
        _comparison.Differs(topic, key, $"{topic.Name}: key {shown ?? key} {difference}");

    /// <inheritdoc cref="Comparison.Changed"/>
    public void Changed(string topic, string? id) => _comparison.Changed(Of(topic), id);

    /// <summary>After a topic's rows are compared: searches the target for rows without a compared key.</summary>
    /// <param name="isWhole">False if the target also has rows from elsewhere.</param>
    public async Task FindExtraRowsAsync(ComparedTopic topic, bool isWhole, CancellationToken cancellation)
    {
        if (!isWhole || !await topic.ExtraRows.SearchAsync(reader, topic, cancellation))
            topic.Lines.Add(
                $"note: {topic.Name}: the target's rows are not counted, so one that no record names is not found");
    }

    /// <summary>Reports the fields without a column, which no row shows if their values are all null.</summary>
    public async Task FindMissingColumnsAsync(
        ComparedTopic topic, IReadOnlyList<string> fields, CancellationToken cancellation)
    {
        if (fields.Count > 0 && await reader.MissingColumnsAsync(topic.Name, fields, cancellation) is [_, ..] missing)
        {
            topic.AddProblem($"{topic.Name}: the target lacks these columns: {string.Join(", ", missing)}");
            topic.Mismatches++;
        }
    }

    /// <summary>Judges the differences, once all changes since the start of the comparison are known.</summary>
    /// <param name="isOfSource">Whether the original is a database's table, and not a topic.</param>
    public async Task SettleAsync(bool isOfSource, CancellationToken cancellation)
    {
        await _comparison.SettleAsync(cancellation);
        foreach (var topic in Topics.Values)
        {
            if (_comparison.ChangesOf(topic) is { } changed)
                topic.ExtraRows.Settle(topic, changed, isOfSource ? "source" : "topic");
        }
    }

    public Task CompareIfFullAsync(CancellationToken cancellation) =>
        _waiting.Count < ChunkSize ? Task.CompletedTask : CompareAsync(cancellation);

    /// <summary>Compares the rows that were added.</summary>
    public async Task CompareAsync(CancellationToken cancellation)
    {
        var chunks = _waiting.GroupBy(row => row.Record.Topic).SelectMany(same => same.Chunk(ChunkSize)).ToList();
        _waiting.Clear();
        foreach (var chunk in chunks)
        {
            await CompareAsync(chunk, cancellation);
            await (Differing?.Invoke([.. chunk.Where(IsSuspect)]) ?? Task.CompletedTask);
        }

        await Pause();
    }

    public void Dispose() => _comparison.Dispose();

    private async Task CompareAsync(ExpectedRow[] chunk, CancellationToken cancellation)
    {
        var topic = Of(chunk[0].Record.Topic);
        try
        {
            var found = await reader.ReadAsync(Array.ConvertAll(chunk, row => row.Record), cancellation);
            var expected = Array.ConvertAll(chunk, row => row.Fields?.Invoke().ToList());
            for (var i = 0; i < chunk.Length; i++)
            {
                if (found[i] is { } row)
                    topic.ExtraRows.Found(row);
                topic.Unknown += expected[i]?.Count(field => field.Value.IsUnchanged) ?? 0;
                if (chunk[i].Conflict is { } conflict)
                    Differs(topic, chunk[i].Key, conflict);
                else if (Difference(chunk[i], expected[i], found[i]) is { } difference)
                    Differs(topic, chunk[i].Key, difference, reader.ShownKeyOf(chunk[i].Record));
            }
        }
        catch (Exception e) when (SinkRecordException.IsLike(e))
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
        var isOfDocument = row.Record.Headers.Any(header => header.Name == PartialRows.Header);
        var difference = Comparison.DifferenceOf(expected, found, (fields, stored) =>
            fields.Where(field => !field.IsIn(stored, placeholders, isOfDocument)).Select(field => field.Name));
        return difference switch
        {
            Comparison.Extra => row.IfPresent,
            Comparison.Missing when reader.RowsExpire => null,
            _ => difference,
        };
    }
}
