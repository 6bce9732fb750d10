using Millrace.Client.Consuming;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Io;
using Millrace.Pipelines.Topics.Formats;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Json;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// The rows that a reader has after all events of one of <see cref="RowTopics"/>, as digests. A row without a key is
/// identified by its values, and is counted. Single use; owned by one task.
/// </summary>
/// <param name="key">The fields of the table's key; null for documents.</param>
internal sealed class LiveRows(EventFormat format, string topic, IReadOnlyList<string>? key) : IDisposable
{
    private readonly DigestStore _digests = new(KeySweep.KeysPerPass);

    /// <summary>How many rows without a key the applied records leave, by the hash of their columns' names.</summary>
    private readonly Dictionary<int, long> _rowsByShape = [];

    /// <summary>Receives each event in plain JSON, also those that later ones replace.</summary>
    public ClearValues? Clear { get; init; }

    /// <summary>Whether a record has another format, so that its row is not known.</summary>
    public bool HasUnreadable { get; private set; }

    /// <summary>Whether any row is left that <see cref="Lacks"/> has not met.</summary>
    public bool HasExtra => Rows.Values.Any(row => row.Count > 0);

    /// <summary>Whether any row is left whose key has other columns than the table's.</summary>
    public bool HasFormerKeys => Rows.Values.Any(row => row is { Count: > 0, HasFormerKey: true });

    /// <summary>
    /// Whether readers may disagree on the rows without a key. An old row has matched none while rows had other
    /// columns, and a reader that follows migrations may have removed one of those. They agree once all are deleted.
    /// </summary>
    public bool IsAmbiguous { get; private set; }

    /// <summary>Whether it has never had a row.</summary>
    public bool IsEmpty => Rows.Count == 0;

    public long Count => Rows.Values.Sum(row => (long)row.Count);

    private DigestMap<Row> Rows => field ??= _digests.NewMap<Row>();

    /// <summary>Takes the next record of a partition.</summary>
    public void Apply(ReadRecord record)
    {
        if (format.TryDecode(topic, record) is not { } decoded)
        {
            HasUnreadable = true;
            return;
        }
        if (decoded.Envelope is { } envelope)
            Clear?.ReadEvent(envelope);
        var change = EventOf(decoded);
        var isMatched = (change.Key ?? change.Before) is { } replaced && Take(replaced) is not null;
        if (change.Key is null)
            CountShapes(change, isMatched);
        if (change.After is not { } after)
            return;
        var identity = change.Key ?? after;
        var count = Rows.Find(identity)?.Count ?? 0;
        Rows.Set(identity, new Row((ulong)after, record.Offset, count + 1, change.HasFormerKey));
    }

    /// <summary>Whether a row of the table is to be written. It is no extra row afterwards.</summary>
    /// <param name="row">As a plain connector writes it.</param>
    public bool Lacks(ReadRecord row)
    {
        if (IsEmpty)
            return true;
        var change = EventOf(format.Decode(topic, format.AsPublished(topic, row)));
        return change.After is not { } after || Take(change.Key ?? after)?.Digest != (ulong)after;
    }

    /// <summary>Returns a record's plain envelope if it is the last event of a row with a key; else null.</summary>
    public byte[]? EnvelopeIfLast(ReadRecord record) =>
        Read(record) is { Key: { } identity, After: not null } change && Rows.Find(identity) is { Count: > 0 } row
        && row.Offset == record.Offset ? change.Envelope : null;

    /// <summary>Removes the rows of which a record is the last event, and returns how many deletes they need.</summary>
    public (int Count, OldRow Old) TakeExtra(ReadRecord record, bool onlyFormerKeys)
    {
        if (Read(record) is not { After: { } after } change || (onlyFormerKeys && !change.HasFormerKey)
            || Rows.Find(change.Key ?? after) is not { Count: > 0 } row || row.Offset != record.Offset)
            return (0, OldRow.None);
        Rows.Set(change.Key ?? after, row with { Count = 0 });
        if (key is null)
            return (row.Count, OldRow.None);
        return (row.Count, change.Key is null ? OldRow.Whole : OldRow.Key);
    }

    public void Dispose() => _digests.Dispose();

    private static UInt128? DigestOf(ReadOnlySpan<byte> json) =>
        json.IsEmpty || json.SequenceEqual("null"u8) ? null : RowDigests.Of(json);

    private static int ShapeOf(Event change, ReadOnlySpan<byte> side)
    {
        var hash = new HashCode();
        for (var column = new JsonMembers(JsonMembers.Find(change.Envelope, side)); column.MoveNext();)
            hash.AddBytes(column.Name);
        return hash.ToHashCode();
    }

    private void CountShapes(Event change, bool isMatched)
    {
        if (isMatched)
        {
            CountShape(ShapeOf(change, "before"u8), -1);
            IsAmbiguous &= _rowsByShape.Count > 0;
        }
        else if (change.Before is not null)
        {
            var ownShapes = _rowsByShape.ContainsKey(ShapeOf(change, "before"u8)) ? 1 : 0;
            IsAmbiguous |= _rowsByShape.Count > ownShapes;
        }
        if (change.After is not null)
            CountShape(ShapeOf(change, "after"u8), 1);
    }

    private void CountShape(int shape, int added)
    {
        var count = _rowsByShape.GetValueOrDefault(shape) + added;
        if (count > 0)
            _rowsByShape[shape] = count;
        else
            _rowsByShape.Remove(shape);
    }

    /// <summary>Removes one row, and returns it; null if there is none.</summary>
    private Row? Take(UInt128 identity)
    {
        if (Rows.Find(identity) is not { Count: > 0 } row)
            return null;
        Rows.Set(identity, row with { Count = row.Count - 1 });
        return row;
    }

    private Event? Read(ReadRecord record) => format.TryDecode(topic, record) is { } change ? EventOf(change) : null;

    private Event EventOf(DecodedEvent change)
    {
        var (plainKey, envelope) = change;
        var after = JsonMembers.Find(envelope, "after"u8);
        var names = change.KeyFields();
        var hasFormerKey = key is not null
            && !names.Select(SchemaNames.Scrubbed).ToHashSet().SetEquals(key.Select(SchemaNames.Scrubbed));

        // The complement keeps a key apart from a row without a key that has the same JSON.
        return names.Count > 0 ? new Event(~RowDigests.Of(plainKey), null, DigestOf(after), hasFormerKey, envelope)
            : new Event(
                null, DigestOf(JsonMembers.Find(envelope, "before"u8)), DigestOf(after), hasFormerKey, envelope);
    }

    private readonly record struct Event(
        UInt128? Key, UInt128? Before, UInt128? After, bool HasFormerKey, byte[]? Envelope);

    /// <param name="Offset">That of its last event.</param>
    private readonly record struct Row(ulong Digest, long Offset, int Count, bool HasFormerKey);
}
