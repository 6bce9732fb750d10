using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Io;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The rows that a table's topic leads to, as digests. A row counts as published only if the last event of its key has
/// all of it, because compaction leaves a new reader nothing else. Single use; owned by one task.
/// </summary>
internal sealed class PublishedRows(TopicAccess access, JournalTable table, int partitions) : IDisposable
{
    private const int RecordsPerReport = 1000;
    private readonly TopicFold _topic = new(access, table.Topic);
    private readonly ComparableRecords _comparable = new(access.Config);
    private readonly DigestStore _digests = new(KeySweep.KeysPerPass);

    /// <summary>How often the topic has each row without a key. Only kept where no truncate may be written.</summary>
    private readonly Dictionary<UInt128, int> _keyless = [];
    private TableDefinition? _definition;

    /// <summary>The offset of the last truncate, or of the last migration after which readers need all rows.</summary>
    private long _outdatedBefore;
    private long _end;

    /// <summary>No event before this offset counts as a published row.</summary>
    public long Start { get; private set; }

    /// <summary>The offset after the last truncate; 0 without one.</summary>
    public long AfterTruncate { get; private set; }

    /// <summary>Whether the rows that the table lacks stay in the topic.</summary>
    public bool KeepsExtraRows { get; init; }

    /// <summary>Receives each of the table's events, also those that later ones replace.</summary>
    public ClearValues? Clear { get; init; }

    /// <summary>The last event of a row since the last truncate; null if there is none.</summary>
    public byte[]? LastEvent { get; private set; }

    /// <summary>Whether any of those events has a key.</summary>
    public bool HasKeys { get; private set; }

    /// <summary>The sum of the digests of the rows that the events without a key leave; null without any.</summary>
    public UInt128? KeylessSum { get; private set; }

    /// <summary>Whether a search of its keys may outlast a Kafka transaction.</summary>
    public bool IsLarge => Events.Count > KeySweep.KeysPerPass;

    /// <summary>The last event of each key in each partition. Those that exceed memory are on disk.</summary>
    private DigestMap<Event> Events => field ??= _digests.NewMap<Event>();

    public UInt128 SumOf(IEnumerable<ChangeEntry> rows) =>
        rows.Aggregate(UInt128.Zero, (sum, row) => sum + DigestOf(_comparable.Of(table.Topic, row.Record)));

    /// <summary>Takes note of a truncate after all that was read.</summary>
    public void Outdate() => (_outdatedBefore, Start) = (long.MaxValue, _end);

    public Task ReadAsync(Action progressed, CancellationToken cancellation)
    {
        var count = 0;
        return _topic.ReadAllAsync(record =>
        {
            Apply(record);
            if (++count % RecordsPerReport == 0)
                progressed();
        }, cancellation);
    }

    /// <summary>Whether a row of the table is to be written. Its key gets no tombstone.</summary>
    public bool Lacks(ReadRecord row)
    {
        if (row.KeyBytes.IsNull && _keyless.Count > 0)
            return CountKeyless(DigestOf(_comparable.Of(table.Topic, row)), -1) < 0;
        if (row.KeyBytes.IsNull || Events.Count == 0)
            return true;
        row = _comparable.Of(table.Topic, row);
        var identity = SweptKeys.Digest(row.Key);
        var isEqual = false;
        for (var partition = 0; partition < partitions; partition++)
        {
            if (Take(PlaceOf(identity, partition)) is { } last)
                isEqual = last.Offset >= _outdatedBefore && last.Row == (ulong)DigestOf(row);
        }
        return !isEqual || partitions > 1; // Partitions have no order, so a key's last event is not known.
    }

    /// <summary>The last events of the keys that <see cref="Lacks"/> has not met, in groups that fit in memory.
    /// </summary>
    public IEnumerable<(int Partition, long Offset)[]> ExtraKeys() => KeepsExtraRows ? []
        : Events.Values.Where(it => it.IsLive).Select(it => (it.Partition, it.Offset)).Chunk(KeySweep.KeysPerPass);

    public async Task<IEnumerable<SourceRecord>> TombstonesAsync(
        (int Partition, long Offset)[] events, CancellationToken cancellation)
    {
        var keys = await _topic.KeysAtAsync([.. events], cancellation);
        return keys.Select(it => new SourceRecord(table.Topic, it.Value, default) { Partition = it.Key.Partition });
    }

    public void Dispose()
    {
        _topic.Dispose();
        _digests.Dispose();
    }

    private static UInt128 OldDigestOf(ReadRecord change) => RowDigests.Of(ChangeEvent.RowOf(change.Value, "before"u8))
        + (change.Header(ChangeReader.OldVerbatimHeader) is { } texts ? RowDigests.Of(texts) : 0);

    /// <summary>Our headers say what the row's own text cannot, so they are a part of it.</summary>
    private static UInt128 DigestOf(ReadRecord row)
    {
        var digest = RowDigests.Of(ChangeEvent.AfterOf(row.Value));
        foreach (var (name, value) in row.Headers)
        {
            if (name is ChangeReader.UnchangedHeader or ChangeReader.VerbatimHeader)
                digest += RowDigests.Of(value);
        }
        return digest;
    }

    private static UInt128 PlaceOf(UInt128 identity, int partition) => identity ^ (uint)partition;

    /// <summary>Removes and returns a key's event; null if the key has no row.</summary>
    private Event? Take(UInt128 place)
    {
        if (Events.Find(place) is not { IsLive: true } last)
            return null;
        Events.Set(place, last with { IsLive = false });
        return last;
    }

    /// <summary>Returns the row's new count. A row beyond the limit is not counted, and so is written again.</summary>
    private int CountKeyless(UInt128 row, int change)
    {
        _keyless.Remove(row, out var count);
        if (count + change > 0 && _keyless.Count < KeySweep.KeysPerPass)
            _keyless[row] = count + change;
        return count + change;
    }

    private void Apply(ReadRecord record)
    {
        _end = record.Offset + 1;
        if (record.Header(Migration.Header) is { } header)
        {
            Migrate(Migration.Parse(header), record.Offset);
            return;
        }
        var value = record.Value;
        var change = ChangeEvent.Parse(value);
        var isOwn = change.Source("name") == access.Config[CaptureProperties.TopicPrefix]
            && change.Table == (table.Schema, table.Name);
        if (isOwn && change.Operation == ChangeOperation.Truncate)
        {
            _outdatedBefore = record.Offset;
            Start = AfterTruncate = _end;
            (LastEvent, HasKeys, KeylessSum) = (null, false, null);
            _keyless.Clear();
            return;
        }
        if (isOwn)
            Clear?.ReadEvent(value);
        var isRow = isOwn && change.Operation != ChangeOperation.Delete;
        LastEvent = isOwn ? value : LastEvent;
        if (record.Key is not { } key || BlankKeys.Includes(key))
        {
            var hasOldRow = change.Operation is ChangeOperation.Update or ChangeOperation.Delete;
            if (isOwn)
                KeylessSum = (KeylessSum ?? 0) + (isRow ? DigestOf(record) : 0) - (hasOldRow ? OldDigestOf(record) : 0);
            if (KeepsExtraRows && isOwn && hasOldRow)
                CountKeyless(OldDigestOf(record), -1);
            if (KeepsExtraRows && isRow)
                CountKeyless(DigestOf(record), 1);
            return;
        }
        HasKeys |= isOwn;
        var place = PlaceOf(SweptKeys.Digest(key), record.Partition);
        if (isRow)
            Events.Set(place, new Event(record.Offset, (ulong)DigestOf(record), record.Partition, IsLive: true));
        else
            Take(place);
    }

    private void Migrate(Migration migration, long offset)
    {
        Clear?.Migrate(migration);
        if (KeySweep.ChangesFormOfKeys(migration, _definition))
        {
            Events.Clear();
            Start = _end;
        }
        if (migration.IsBackfilled || migration.OutdatesEvents)
            (_outdatedBefore, Start) = (offset, _end);
        _definition = migration.Table;
    }

    private readonly record struct Event(long Offset, ulong Row, int Partition, bool IsLive);
}
