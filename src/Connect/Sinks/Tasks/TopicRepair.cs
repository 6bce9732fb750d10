using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Verifying;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Makes a keyed target equal to one topic up to the sink's position: writes the last record of each key that differs,
/// and removes the rows of the keys that the topic lacks, as far as restore.repair allows. Single use.
/// Invariant: it removes only what a comparison without any write has found, and <see cref="RemovedRows"/> has.
/// </summary>
internal sealed class TopicRepair(
    ISink sink, SinkContext context, RequestRouter router, RestoreNotes notes, SubscribedTopic topic)
{
    private const int MaxRounds = 4, KeysAtOnce = 500;

    private readonly bool _isForced = notes.Repair == "all";
    private readonly TableWriters _writers = new(context, router);
    private long _changed;

    /// <summary>Throws if the task may no longer write.</summary>
    public required Func<Task> Confirm { get; init; }

    /// <inheritdoc cref="RestoredOffsets.IsEmptiedAsync"/>
    public required bool IsEmptied { get; init; }

    /// <inheritdoc cref="RestoredTopics.Incomplete"/>
    public required bool IsIncomplete { get; init; }

    /// <summary>Why the target is only compared; null if it is repaired.</summary>
    private string? Restraint => _isForced ? null
        : notes.IsHeld ? "the restore may be a rehearsal"
        : notes.Repair == "none" ? $"repairs are turned off{(notes.PredatesRepairs ? " for older sinks" : "")}"
        : IsIncomplete ? "the backup of the topic was incomplete"
        : null;

    /// <summary>Returns why the target may still differ; null if it does not.</summary>
    public async Task<string?> RunAsync(Dictionary<TopicPartition, long> positions, CancellationToken cancellation)
    {
        try
        {
            await using var task = await sink.OpenAsync(context, cancellation);
            for (var round = 0; ; round++)
            {
                var before = _changed;
                var obstacle = await RunRoundAsync(task, positions, cancellation);
                if (_changed == before || round == MaxRounds)
                    return obstacle;
                context.Log.Info($"repaired {(_changed - before).As("rows")} rows of restored topic "
                    + $"{topic.Name.As("topic")} in the target");
            }
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            context.Log($"cannot repair the target of {topic.Name.As("topic")}: {e.Message.As("reason")}");
            return "the repair has failed, and the log says why";
        }
    }

    private async Task<string?> RunRoundAsync(
        ISinkTask task, Dictionary<TopicPartition, long> positions, CancellationToken cancellation)
    {
        await using var reader = await SinkPlugin.OpenReaderAsync(sink, context.Config, cancellation);
        (reader as IRowRemover)?.IncludeNamedTables();
        using var comparison = new SinkVerification(sink, reader, router, context.Config, _ => { });
        var before = _changed;

        // Records from before a migration would bring dropped columns and tables back.
        var mayWrite = _isForced || (Restraint is null && !sink.FollowsMigrations(context.Config));
        var tables = await comparison.CompareUpToAsync(
            positions, rows => mayWrite ? WriteAsync(task, reader, rows, cancellation) : Task.CompletedTask,
            cancellation);
        await task.FlushAsync(isFinal: true, cancellation);
        var whyDifferent = mayWrite ? LastingObstacles.CannotWrite : Restraint ?? "old records could undo migrations";
        var obstacle = tables.Count == 0 ? LastingObstacles.NamesNoTable
            : tables.Sum(table => table.Different) is > 0 and var count ? $"{count} rows differ, and {whyDifferent}"
            : null;

        // A row that cannot be looked up seems to be both missing and extra.
        if (_changed > before || (obstacle is not null && !_isForced))
            return obstacle;
        foreach (var table in tables.Where(it => it.Extra > 0 || !it.ExtraRows.IsSearched))
        {
            var reason = Restraint ?? await WhyKeptAsync(task, table, comparison.HasAllKeys, cancellation);
            if (reason is null && reader is IRowRemover remover)
                await RemoveAsync(remover, table, cancellation);
            obstacle = table.Extra == 0 ? LastingObstacles.CannotList
                : $"it has {table.Extra} rows that the topic lacks, and {reason ?? LastingObstacles.CannotRemove}";
        }

        return obstacle;
    }

    /// <summary>Returns null if the extra rows may go. Nothing shows who wrote a row whose records are lost.</summary>
    private async Task<string?> WhyKeptAsync(
        ISinkTask task, ComparedTopic table, bool hasAllKeys, CancellationToken cancellation)
    {
        if (task.TargetOf(table.Name, table.Source) is not { IsRouted: false } name
            || await IsSharedAsync(name, cancellation))
            return LastingObstacles.IsShared;
        if (!hasAllKeys || IsEmptied)
            return LastingObstacles.LacksRecords;
        if (_isForced)
            return null;
        return sink.KeyOf(context.Config).SettingForDeletions is not null ? "the sink applies no deletions"
            : notes.WasEmpty(topic, _writers.IdOf(name)) != true ? "it is not known to have been empty before the sink"
            : table.Extra > notes.LostRecordsOf(topic.Name) ? "fewer records were lost"
            : notes.Repair == "write" ? "restore.repair=write keeps them"
            : null;
    }

    private async Task<bool> IsSharedAsync(SinkTargetName name, CancellationToken cancellation) =>
        await _writers.FindOtherAsync(name, topic.Name, table: null, cancellation) is not null;

    private async Task RemoveAsync(IRowRemover remover, ComparedTopic table, CancellationToken cancellation)
    {
        var removed = new RemovedRows(context.Config, router, topic.Name, context.Log);
        foreach (var keys in table.ExtraRows.Removable.Chunk(KeysAtOnce))
        {
            await removed.KeepAsync(await remover.ReadWholeAsync(table.Name, keys, cancellation), cancellation);
            context.Log($"removing {keys.Length.As("rows")} rows from the target that restored topic "
                + $"{topic.Name.As("topic")} lacks. Topic {removed.Topic.As("kept_in")} keeps them");
            await notes.NoteRemovalAsync(topic.Name, cancellation);
            await Confirm();
            await remover.RemoveAsync(table.Name, keys, cancellation);
            _changed += keys.Length;
        }
    }

    /// <summary>A record that the target refuses stays a difference.</summary>
    private async Task WriteAsync(
        ISinkTask task, ISinkReader reader, List<ExpectedRow> rows, CancellationToken cancellation)
    {
        // In a table with several topics, a key's row can be a later one of another topic.
        foreach (var name in rows.Select(row => task.TargetOf(row.Record.Topic, row.Record.Source)).Distinct())
        {
            if (name is not null && await IsSharedAsync(name, cancellation))
                return;
        }

        var delivery = new Delivery(task, context.Config[SinkProperties.ConnectorClass], null, _ => Task.CompletedTask)
        {
            Confirm = Confirm,
            Check = _ => Task.CompletedTask,
            CheckConflicts = (_, _) => Task.CompletedTask,
            Written = count => _changed += count,
        };
        var items =
            from row in rows
            let isTruncated = row.Fields is null && reader.LeavesRow(row.Record)
            where !isTruncated || task.TargetOf(row.Record.Topic, row.Record.Source)?.AppliesTruncates == true
            let record = isTruncated ? row.Record with { Kind = ChangeKind.Delete } : row.Record
            select new SinkItem(record.Partition, record.Offset + 1, record);
        await delivery.WriteAsync(items.ToArray(), cancellation);
    }
}
