using Millrace.Connect.Journal;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Journal;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Changes;

/// <summary>
/// A change of one table as rules see it: typed values, in which the unchanged and the verbatim ones are marked. It is
/// the same whether the journal has cells or an event. Immutable.
/// </summary>
internal sealed record TypedChange(JournalTable Table, ChangeOperation Operation)
{
    /// <summary>The schema of its rows, which for a migration is that after it; null for a tombstone.</summary>
    public Schema? Row { get; init; }

    /// <summary>Null in a table without a key, and for a truncate or a migration.</summary>
    public Struct? Key { get; init; }

    /// <summary>A changed key is a delete and a create, each of which has the other's key here.</summary>
    public Struct? OtherKey { get; init; }

    /// <summary>With a key, it may have fillers in place of the values outside that key.</summary>
    public Struct? Before { get; init; }

    public Struct? After { get; init; }

    public Migration? Migration { get; init; }

    /// <summary>A rule may remove some. Those that describe the values are written again from the values.</summary>
    public IReadOnlyList<KeyValuePair<string, byte[]?>> Headers { get; init; } = [];

    /// <inheritdoc cref="ChangeEntry.Offset"/>
    public long Offset { get; init; }

    /// <summary>Since the Unix epoch; 0 if it is not known.</summary>
    public long CommitMicros { get; init; }

    /// <summary>Whether the source's time is too coarse to tell transactions apart.</summary>
    public bool HasCoarseTime { get; init; }

    /// <summary>Whether a transform has left a key that is no struct, or a value that is no envelope of rows.</summary>
    public bool HasOtherForm { get; init; }

    /// <summary>Whether a rule could not convert its values, so that it only names its row.</summary>
    public bool IsUnfit { get; init; }

    /// <summary>Whether <see cref="AsDelete"/> has made it.</summary>
    public bool DeletesNewRow { get; private init; }

    /// <summary>Null unless it was read from a journal's entry.</summary>
    public ChangeOrigin? Origin { get; init; }

    public bool IsTombstone => Operation == ChangeOperation.Delete && Row is null;

    public bool LacksValues => After?.Values.Any(value => value.IsUnchanged) == true;

    /// <summary>The key for a message; empty if it has none.</summary>
    public string KeyText => Key is null ? "" : new Struct(Key.Schema,
        Key.Values.Select(value => value.Verbatim is { } text ? Value.Of(text) : value).ToArray()).ToString();

    /// <summary>The source's id of its transaction; null if the capture gives none.</summary>
    public string? TransactionId()
    {
        // The envelope of a stored row has the blocks of its table's first row.
        var block = Origin?.Entry.Row is { } stored ? stored.Events.BlocksOf(stored).Transaction : null;
        if (block is null)
            return Origin?.Envelope?.Child("transaction")?["id"].Text;
        return block is [(byte)'{', ..] ? Value.OfJson(JsonMembers.Find(block, "id"u8).ToArray()).Text : null;
    }

    public bool HasHeader(string name) => TypedChanges.HeaderOf(Headers, name) is not null;

    /// <summary>The delete of an update's new row, since its old one may have no more than the key.</summary>
    public TypedChange AsDelete() =>
        this with { Operation = ChangeOperation.Delete, Before = After, After = null, DeletesNewRow = true };

    /// <summary>
    /// Whether the source has sent the value at a place of the old row as it was read. Null for an event, which does
    /// not tell a value from a filler.
    /// </summary>
    public bool? HasSentOldValue(int place)
    {
        if (Origin?.Entry.Row is not { } stored)
            return null;
        var parts = stored.Parts;
        var cells = Cell.Take(ref parts).Bytes;
        for (var i = 0; i < place; i++)
            Cell.Take(ref cells);
        return Cell.Take(ref cells).HasText;
    }
}

/// <summary>An entry with its values as they are stored, so without marks.</summary>
/// <param name="Envelope">Null for a tombstone.</param>
internal sealed record ChangeOrigin(ChangeEntry Entry, Struct? Key, Struct? Envelope);
