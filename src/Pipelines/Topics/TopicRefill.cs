using System.Diagnostics;
using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Io;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Publishes a table's rows again after migrations, from the topic's own events, in steps. Single use. Invariants:
/// 1. The topic gets other records only between steps, and a step reads them all before it writes.
/// 2. Each event with a key is right by itself, so another refill or a copy can continue at any point.
/// 3. Rows without a key are right only together, so one step writes them, and a copy follows if it is interrupted.
/// </summary>
internal sealed class TopicRefill(WholeTopic whole, TopicsOutput output, RequestRouter router) : IDisposable
{
    public const string TooLong = "its topic has many more events than it has rows";

    private const string Inexact = "the new form of a row does not follow from its events";
    private const string Trimmed = "its topic is missing, has lost its first records, or has several partitions";

    /// <summary>How much nearer to the topic's end each step gets, however fast the topic grows.</summary>
    private const long OffsetsPerStep = 10_000;

    /// <summary>A row of the source costs as much as several events, and harms the source's other users.</summary>
    private const int EventsPerRow = 3;

    private readonly DigestStore _digests = new(KeySweep.KeysPerPass);
    private readonly SpooledValues _values = new();

    /// <summary>The topic of the former name, if any, and then the table's own.</summary>
    private readonly List<(JournalTable Table, long End)> _topics = [];
    private readonly List<PublishedMigration> _migrations = [];

    /// <summary>The offsets of the last truncate, and of the last snapshot event.</summary>
    private long _truncatedAt = -1, _copiedAt = -1;

    /// <summary>The last event that is no truncate.</summary>
    private RecordBytes _latest;

    /// <summary>The last event of a row in the table's own topic, unless a truncate follows it.</summary>
    private RecordBytes? _lastRow;
    private JournalTable? _departed;
    private long _written, _writtenBeforeStep, _reported;

    /// <summary>The offsets at which the search for last events, and the writing of their rows, continue.</summary>
    private long _foldedTo, _writtenTo;

    /// <summary>For how long compaction spares a record of the table's own topic.</summary>
    private long _compactionLagMs;
    private long _pausedAt;

    /// <summary>How many more events the search may read. Those that come during the refill do not count.</summary>
    private long _unreadBudget;

    public required TargetContext Context { get; init; }

    public required ICopyProgress Progress { get; init; }

    /// <summary>The table after all migrations in its topic. The caller renews it after each further one.</summary>
    public required DescribedTable Described { get; set; }

    public WholeTopic Whole => whole;

    public JournalTable Table => Described.Table.Names;

    /// <summary>Whether the topic has all rows again.</summary>
    public bool IsFilled { get; private set; }

    /// <summary>Whether it needs no further step. The source must then be read, unless the topic is filled.</summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether it has ended at its <see cref="BudgetOf"/>, so that all rows are sent without a comparison.
    /// </summary>
    public bool IsTooLong => HasEnded && _unreadBudget < 0 && HasKey && whole.Former is null;

    private LastEvents Live => field ??= new LastEvents(_digests, IsGapless);

    private bool HasKey => Described.Key.Count > 0;

    private long End => _topics.Sum(topic => topic.End);

    /// <summary>Whether a capture's topics get every change, with its schema and its own values.</summary>
    public static bool IsPossibleWith(ConnectorConfig capture) =>
        capture.ConverterSettings() is { KeySchemas: true, ValueSchemas: true, ReplaceNullInValue: false }
        && capture[CaptureProperties.SkippedOperations].All(operation => operation == "none")
        && capture[CaptureProperties.FailureHandlingMode] == "fail"
        && string.IsNullOrEmpty(capture.Given.GetValueOrDefault(MigrationProperties.Unmasked.Name));

    /// <summary>Whether only migrations have ordered a copy. Any other cause but a gap counts as consent.</summary>
    public static bool MayReplace(CopyOrder order, string table) =>
        !order.Of(table).HasConsent && !order.Incomplete.Contains(table) && !order.Of(table).KeepsExtraRows;

    /// <summary>How many events of a table's topic are worth reading, in place of the table.</summary>
    public static long BudgetOf(ViewTable table) => EventsPerRow * Math.Max(0, table.EstimatedRows) + OffsetsPerStep;

    public async Task StepAsync(CancellationToken cancellation)
    {
        var obstacle = await TryStepAsync(cancellation);
        _pausedAt = Stopwatch.GetTimestamp();
        if (obstacle is not null)
            Context.Log($"{Table.FullName.As("table")} is read from the source, because {obstacle.As("reason")}");
        HasEnded = IsFilled || obstacle is not null;
        if (HasEnded)
            Dispose();
    }

    /// <summary>Counts the rows since the last call. A run takes no count while its copy is being begun.</summary>
    public void ReportRows()
    {
        Progress.Advance(Table.FullName, _written - _reported);
        _reported = _written;
    }

    public void Dispose()
    {
        Live.Clear();
        _values.Dispose();
        _digests.Dispose();
    }

    /// <summary>Returns why the source must be read after all.</summary>
    private async Task<string?> TryStepAsync(CancellationToken cancellation)
    {
        await output.FlushAsync(cancellation);
        var (isFirst, formerEnd) = (_topics.Count == 0, End);
        if (Described.Row is not { } row || !await FindEndsAsync(cancellation))
            return Trimmed;
        if (isFirst)
        {
            if (await MayLackTombstonesAsync(cancellation))
                return "compaction may have removed tombstones from its topic";
            _compactionLagMs = await CompactionLagMsAsync(cancellation);
            _foldedTo = _writtenTo = whole.Start;
            _unreadBudget = BudgetOf(Described.Table);
        }
        var growth = isFirst ? 0 : End - formerEnd;
        _unreadBudget += growth;
        if (await FoldAsync(Math.Min(End, _foldedTo + growth + OffsetsPerStep), cancellation) is { } foreign)
            return foreign;
        if (_foldedTo < End)
            return null;
        if (FindGap() is { } gap)
            return gap;

        var streamed = Math.Max(0, growth - (_written - _writtenBeforeStep));
        _writtenBeforeStep = _written;
        var events = new MigratedEvents(row, Described.Key, _migrations, _latest);
        var writing = HasKey
            ? WriteKeyedAsync(Math.Min(End, _writtenTo + streamed + OffsetsPerStep), events, cancellation)
            : WriteAllAsync(events, cancellation);
        if (await writing is { } failure)
            return failure;
        if (Live.OutdatedRows > 0)
            return _writtenTo < End ? null : Inexact;
        if (!await FindEndsAsync(cancellation))
            return Trimmed;
        if (_written > 0)
            Context.Repaired(Table.FullName, _written);
        IsFilled = true;
        return null;
    }

    /// <summary>
    /// A new table may take the former topic, and its events may have unread rows compacted away. So that topic's end
    /// is fixed only once it is read, after which a missing row stays outdated.
    /// </summary>
    private async Task<bool> FindEndsAsync(CancellationToken cancellation)
    {
        foreach (var (index, table) in new[] { whole.Former, Table }.OfType<JournalTable>().Index())
        {
            if (await router.RangesAsync(table.Topic, cancellation) is not { Count: 1 } ranges
                || ranges[0] is not { Next: 0, End: { } end })
                return false;
            if (index == _topics.Count)
                _topics.Add((table, end));
            else if (table == Table || _foldedTo < _topics[index].End)
                _topics[index] = (table, end);
        }
        return whole.Start <= _topics[0].End && _foldedTo <= End;
    }

    /// <summary>
    /// A deleted row's event outlives its tombstone if it is in the former topic, or if its key has an earlier schema.
    /// </summary>
    private async Task<bool> MayLackTombstonesAsync(CancellationToken cancellation)
    {
        foreach (var (table, _) in _topics)
        {
            var policy = await router.SettingAsync(table.Topic, "cleanup.policy", cancellation);
            var retentionMs = await router.SettingAsync(table.Topic, "delete.retention.ms", cancellation);
            if (!TableCompaction.KeepsTombstones(policy, retentionMs))
                return true;
        }
        return false;
    }

    private async Task<long> CompactionLagMsAsync(CancellationToken cancellation)
    {
        if (await router.SettingAsync(Table.Topic, "cleanup.policy", cancellation) == "delete")
            return long.MaxValue;
        var lag = await router.SettingAsync(Table.Topic, "min.compaction.lag.ms", cancellation);
        return long.TryParse(lag, out var parsed) ? parsed : 0;
    }

    /// <summary>A renamed table's first event of a key follows its last former one, unless it may be compacted.
    /// </summary>
    private bool IsGapless(long earlier, ReadRecord record) =>
        earlier < _topics[0].End && record.Offset >= _topics[0].End
        && (DateTimeOffset.UtcNow - record.Timestamp).TotalMilliseconds < _compactionLagMs;

    /// <summary>The offsets of the second topic continue those of the first.</summary>
    private async IAsyncEnumerable<(JournalTable Table, IEnumerable<ReadRecord> Records)> ReadAsync(
        long first, long until, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var (index, (table, end)) in _topics.Index())
        {
            var start = _topics.Take(index).Sum(topic => topic.End);
            var range = new OffsetRange(Math.Clamp(first - start, 0, end), Math.Clamp(until - start, 0, end));
            using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
            fetches.Add(table.Topic, new() { [0] = range });
            while (await fetches.NextAsync(cancellation) is { } fetched)
            {
                foreach (var data in fetched)
                {
                    Progress.Advance(Table.FullName, 0);
                    yield return (table, data.Records.Select(it => it with { Offset = start + it.Offset }));
                }
            }
        }
    }

    /// <summary>Finds the migrations and each row's last event. Returns why they do not give the rows.</summary>
    private async Task<string?> FoldAsync(long until, CancellationToken cancellation)
    {
        var server = Context.Capture[CaptureProperties.TopicPrefix];
        await foreach (var (table, records) in ReadAsync(_foldedTo, until, cancellation))
        {
            foreach (var record in records)
            {
                if (--_unreadBudget < 0 && HasKey)
                    return TooLong;
                var migration = record.Header(Migration.Header) is { } header ? Migration.Parse(header) : null;
                if (table == _departed || (migration is null && !TryApply(record, table, server)))
                    return $"topic {table.Topic} has records of another table, or with another key";
                if (migration is { IsDeparture: true })
                    _departed = table;
                if (migration is not { IsDeparture: false })
                    continue;
                _migrations.Add(new PublishedMigration(migration, record));
                _latest = new RecordBytes(record.Value);
                if (migration.Changes == Alterations.None)
                    continue;
                Live.Follow(record.Offset, migration.Kept.Select(it => (it.Old.Name, it.New.Name)));
                _writtenTo = whole.Start;
            }
        }
        _foldedTo = until;
        return null;
    }

    /// <summary>Returns what the topic lacks, once it is read to its end.</summary>
    private string? FindGap()
    {
        // Compaction removes the oldest migrations of a topic first.
        var hasRename = _migrations.Exists(it => it.Migration.RenamesTable && it.Event.Offset >= _topics[0].End);
        var lacksRename = whole.Former is not null && (_departed is null || !hasRename);
        if (lacksRename || _migrations.Count(it => WholeTopic.IsReshapedBy(it.Migration)) < whole.Reshapes)
            return "compaction has removed a migration from its topic";
        if (!_values.IsEmpty && Stopwatch.GetElapsedTime(_pausedAt).TotalMilliseconds >= _compactionLagMs)
            return "compaction may have removed a newer large value from its topic";
        return Live.LacksValues ? "its topic lacks a value of a row" : null;
    }

    private bool TryApply(ReadRecord record, JournalTable table, string? server)
    {
        var value = record.Value;
        var change = ChangeEvent.Parse(value);
        if (value is not null && (change.Source("name") != server || change.Table != (table.Schema, table.Name)))
            return false;
        if (change.Operation == ChangeOperation.Truncate)
        {
            Live.Clear();
            _truncatedAt = record.Offset;
            _lastRow = null;
            return true;
        }
        if (change.Operation == ChangeOperation.Read)
            _copiedAt = record.Offset;
        if (value is not null)
        {
            _latest = new RecordBytes(value);
            _lastRow = table == Table ? _latest : null;
        }
        if (record.Key is not { } key || BlankKeys.Includes(key))
            return !HasKey;
        if (value is null || change.Operation == ChangeOperation.Delete)
            Live.Delete(key, record.Offset);
        else
            Live.Put(key, record);
        return HasKey || value is null;
    }

    /// <summary>Commits as it goes, because a Kafka transaction has a time limit. Returns its obstacle.</summary>
    private async Task<string?> WriteKeyedAsync(long until, MigratedEvents events, CancellationToken cancellation)
    {
        await foreach (var (_, records) in ReadAsync(_writtenTo, until, cancellation))
        {
            foreach (var record in records.Where(IsOfRow))
            {
                if (!_values.TryKeep(record, Live.NeededFrom(record.Offset), events))
                    return "its unchanged large values have another form, or exceed the temporary disk space";
                if (record.Key is not { } key || Live.TakeOutdated(key, record.Offset) is not { } lacking)
                    continue;
                if (_values.Take(lacking) is not { } unchanged || events.Convert(record, unchanged) is not { } row)
                    return Inexact;
                await WriteAsync(row, cancellation);
            }
            await output.FlushAsync(cancellation);
        }
        _writtenTo = until;
        return null;
    }

    /// <summary>The same without a key. As in a copy, a truncate has the topic's readers begin again.</summary>
    private async Task<string?> WriteAllAsync(MigratedEvents events, CancellationToken cancellation)
    {
        var pending = _migrations.Where(it => WholeTopic.IsReshapedBy(it.Migration)).TakeLast(whole.Reshapes).ToList();
        var dueAt = (pending.Find(it => it.Migration.IsBackfilled) ?? pending[0]).Event.Offset;
        if (Math.Max(_truncatedAt, _copiedAt) > dueAt)
            return "it has no key, and an earlier attempt may have left only a part of its rows";
        var rows = new KeylessRows(_digests, events);
        await foreach (var (_, records) in ReadAsync(whole.Start, End, cancellation))
        {
            if (!records.Where(IsOfRow).All(rows.TryApply))
                return "it has no key, and its events lack values";
        }
        if (!rows.IsReshaped && whole.Former is null)
            return null;
        if (_lastRow is { } last)
        {
            if (EventText.TruncateBeside(last) is not { } value)
                return Inexact;
            var truncate = new ReadRecord(0, 0, DateTimeOffset.UtcNow, null, null, []) { ValueBytes = value };
            await output.WriteAsync(new ChangeEntry(Table, Table.Topic, truncate), cancellation);
            await output.FlushAsync(cancellation);
        }
        await foreach (var (_, records) in ReadAsync(whole.Start, End, cancellation))
        {
            foreach (var record in records.Where(IsOfRow).Where(rows.TryTake))
            {
                if (events.Convert(record) is not { } row)
                    return Inexact;
                await WriteAsync(row, cancellation);
            }
            await output.FlushAsync(cancellation);
        }
        return rows.IsEmpty ? null : Inexact;
    }

    private bool IsOfRow(ReadRecord record) =>
        record.Offset > _truncatedAt && !record.ValueBytes.IsNull && record.Header(Migration.Header) is null;

    private ValueTask WriteAsync(ReadRecord row, CancellationToken cancellation)
    {
        _written++;
        return output.WriteAsync(new ChangeEntry(Table, Table.Topic, row), cancellation);
    }
}
