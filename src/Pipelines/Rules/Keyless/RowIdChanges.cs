using Millrace.Connect.Journal;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Keyless;

/// <summary>
/// Turns the changes of a table without a key into inserts and deletes by <see cref="RowIds"/>. A change removes one
/// row that has its old values. Inserts alone never read the target. Owned by one session.
/// </summary>
internal sealed class RowIdChanges(JournalTable table, IStoredRows stored, EffectLog effects)
{
    private readonly RowIds _ids = new(table);
    private readonly List<Step> _steps = [];

    /// <summary>Takes an insert, an update or a delete.</summary>
    public void Add(TypedChange change)
    {
        var (old, row) = (change.Before, change.After);
        if (old is null && change.Operation is ChangeOperation.Update or ChangeOperation.Delete)
            throw TableRefusedException.CopyOf(table.FullName, CopyReasons.MissingValue);
        if (row is not null && old is not null)
            row = new Struct(row.Schema, row.Values.Select((it, i) => it.IsUnchanged ? old.Values[i] : it).ToArray());
        _steps.Add(new Step(change.Offset, old is null ? null : RowIds.HashOf(old), row));
    }

    /// <summary>Adds the events of the changes so far. The target must have got the table's earlier events.</summary>
    public async Task FlushAsync(List<ChangeEntry> events, CancellationToken cancellation)
    {
        if (_steps.Count == 0)
            return;
        var undecided = _steps.Count(step => step.OldHash is not null && effects.Find(step.Offset) is null);
        if (undecided > 0 && undecided > effects.FreeRows)
            throw TableRefusedException.CopyOf(table.FullName, CopyReasons.TooManyChanges);
        var present = undecided > 0 ? await FindAsync(cancellation) : [];
        // Offsets begin again in a new journal.
        var journal = effects.Journal.ToString("N")[^8..];
        foreach (var (offset, oldHash, row) in _steps)
        {
            if (oldHash is not null)
                events.Add(_ids.DeleteOf(oldHash, TakeId(offset, present.GetValueOrDefault(oldHash) ?? [])));
            if (row is null)
                continue;
            var hash = RowIds.HashOf(row);
            var id = $"{journal}-{offset}";
            present.GetValueOrDefault(hash)?.Add(id);
            events.Add(_ids.InsertOf(row, hash, id));
        }
        _steps.Clear();
        if (undecided > 0)
            await effects.StoreAsync(cancellation);
    }

    /// <summary>For each old row's digest, at most as many ids as the changes remove.</summary>
    private async Task<Dictionary<string, HashSet<string>>> FindAsync(CancellationToken cancellation)
    {
        var wanted = _steps.Select(step => step.OldHash).OfType<string>().CountBy(hash => hash).ToDictionary();
        var found = wanted.Keys.ToDictionary(hash => hash, _ => new HashSet<string>());
        var lookups = _ids.LookupsOf(wanted.Keys, [], stored.TopicOf(table));
        await foreach (var row in stored.FindAsync(lookups, cancellation))
        {
            var hash = row[RowIds.Hash].Text;
            if (found[hash].Count < wanted[hash])
                found[hash].Add(row[RowIds.Id].Text);
        }
        return found;
    }

    private string TakeId(long offset, HashSet<string> present)
    {
        var id = effects.Find(offset)?[0].Key ?? present.FirstOrDefault()
            ?? throw TableRefusedException.CopyOf(table.FullName, CopyReasons.MissingRow);
        present.Remove(id);
        effects.Add(offset, [new RowEffect(table.FullName, id)]);
        return id;
    }

    private sealed record Step(long Offset, string? OldHash, Struct? Row);
}
