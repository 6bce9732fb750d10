using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules;

/// <summary>A row of the target that a change has been found to concern.</summary>
/// <param name="Key">In a form that the rule chooses.</param>
internal sealed record RowEffect(string Table, string Key)
{
    /// <summary>The columns that become null; none if the row is deleted.</summary>
    public IReadOnlyList<string> Nulled { get; init; } = [];

    /// <summary>An effect on the row whose key has these values.</summary>
    public static RowEffect Of(string table, Value[] key) => new(table, Value.OfItems(key).ToString());

    /// <summary>The reverse of <see cref="Of"/>.</summary>
    public IReadOnlyList<Value> KeyValues() => Value.OfJson(Key).Items;
}

/// <summary>
/// Stores what a rule has decided from the target's rows. After a crash the target is ahead of its checkpoint, so a
/// second search would find other rows. Owned by one session. Invariants:
/// 1. A decision is stored before the target gets its events, or those of any later change.
/// 2. It stays until the checkpoint is durably behind its change, so a replay gives the same events.
/// </summary>
internal sealed class EffectLog(ITargetNotes notes, string name)
{
    /// <summary>Each search stores all open decisions again, so beyond this a rule has its tables copied.</summary>
    public const int MaxRows = 100_000;

    /// <summary>The end of each commit that is not durable yet, with the last decided change before it.</summary>
    private readonly Queue<(long End, long Change)> _commits = [];
    private Stored _stored = new(Guid.Empty, []);
    private long? _lastChange;

    /// <summary>The journal of the session's last commit.</summary>
    public Guid Journal => _stored.Journal;

    public int FreeRows => MaxRows - _stored.Decisions.Values.Sum(effects => Math.Max(1, effects.Count));

    public async Task ReadAsync(CancellationToken cancellation)
    {
        if (await notes.ReadAsync(name, cancellation) is { } packed)
            _stored = StoredJson.ReadPacked<Stored>(packed);
    }

    /// <summary>Returns null if the change has not been decided.</summary>
    public List<RowEffect>? Find(long change)
    {
        _lastChange = Math.Max(_lastChange ?? change, change);
        return _stored.Decisions.GetValueOrDefault(change);
    }

    /// <summary>Call it after <see cref="Find"/>, and then <see cref="StoreAsync"/>.</summary>
    public void Add(long change, List<RowEffect> effects) => _stored.Decisions[change] = effects;

    public Task StoreAsync(CancellationToken cancellation) =>
        notes.WriteAsync(name, StoredJson.WritePacked(_stored), cancellation);

    public async Task CommitAsync(JournalPosition position, JournalPosition? durable, CancellationToken cancellation)
    {
        if (position.Journal != _stored.Journal)
        {
            _stored = new Stored(position.Journal, []);
            _commits.Clear();
        }
        if (_lastChange is { } last)
            _commits.Enqueue((position.Offset, last));
        _lastChange = null;
        var settled = -1L;
        while (_commits.TryPeek(out var commit) && commit.End <= durable?.Offset)
            settled = _commits.Dequeue().Change;
        if (settled >= 0)
            await RemoveAsync((change, _) => change <= settled, cancellation);
    }

    /// <summary>A copy stands for all earlier changes of its tables.</summary>
    public Task ForgetAsync(IReadOnlySet<string> copied, CancellationToken cancellation) => RemoveAsync(
        (_, effects) => effects.Count > 0 && effects.TrueForAll(it => copied.Contains(it.Table)), cancellation);

    private Task RemoveAsync(Func<long, List<RowEffect>, bool> isDone, CancellationToken cancellation)
    {
        var done = _stored.Decisions.Where(it => isDone(it.Key, it.Value)).ToList();
        done.ForEach(it => _stored.Decisions.Remove(it.Key));
        return done.Count == 0 ? Task.CompletedTask : StoreAsync(cancellation);
    }

    /// <param name="Decisions">By the offsets of their changes.</param>
    private sealed record Stored(Guid Journal, Dictionary<long, List<RowEffect>> Decisions);
}
