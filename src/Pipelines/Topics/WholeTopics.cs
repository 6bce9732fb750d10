using System.Collections.Immutable;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>A topic whose events and migrations give all rows of its table.</summary>
/// <param name="Reshapes">
/// How many migrations have changed its rows since its last copy. Compaction removes the events of migrations, which
/// share one key, and this number shows that.
/// </param>
/// <param name="Former">The table before one of them has renamed it; null without a rename.</param>
internal sealed record WholeTopic(int Reshapes, JournalTable? Former)
{
    /// <summary>
    /// The offset from which the events give the rows, in the former topic if there is one. Earlier records may have
    /// keys of another form, or be of an earlier table, and no copy removes them.
    /// </summary>
    public long Start { get; init; }

    /// <summary>Any other migration only adds fields that are null in the old rows.</summary>
    public static bool IsReshapedBy(Migration migration) =>
        migration.Changes.HasAny(~(Alterations.AddColumn | Alterations.AllowNull));
}

/// <summary>
/// Tracks the topics that a <see cref="TopicRefill"/> may rely on. It is stored with the checkpoint, and a node of
/// release 0.5.0 stores none, so each table is then copied once more. Owned by one task.
/// </summary>
internal sealed class WholeTopics
{
    /// <summary>What the next migration, a rename, takes along to its topic.</summary>
    private WholeTopic? _departed;

    /// <summary>
    /// A topic that may keep keys of another form has null, until a copy finds its start. A change makes a new object.
    /// </summary>
    public ImmutableDictionary<string, WholeTopic?> ByName { get; set; } = [];

    public WholeTopic? Find(string topic) => ByName.TryGetValue(topic, out var whole) ? whole : null;

    /// <param name="isNewTopic">Whether the table's topic has had no record before the migration.</param>
    public void Follow(Migration migration, JournalTable table, bool isNewTopic)
    {
        var whole = Find(table.Topic);
        if (migration.Before is null || migration.RenamesTable)
        {
            var arrived = migration.RenamesTable ? _departed : new WholeTopic(0, Former: null);
            whole = isNewTopic ? arrived : null;
        }
        _departed = migration.IsDeparture && whole is { Former: null } ? whole with { Former = table } : null;
        if (migration.IsDeparture || migration.Changes.HasAny(Alterations.DropTable | Alterations.RespellKey))
            ByName = ByName.SetItem(table.Topic, null);
        else if (migration.Before is null)
            Set(table.Topic, migration.MayMissChanges ? null : whole);
        else if (whole is null || !CheapestStep.IsDerivedFromEvents(migration))
            Set(table.Topic, null);
        else if (WholeTopic.IsReshapedBy(migration))
            Set(table.Topic, whole with { Reshapes = whole.Reshapes + 1 });
    }

    /// <summary>Takes note of a finished copy.</summary>
    /// <param name="starts">The start of each topic that was compared with its whole table.</param>
    public void Restore(CopyOrder order, IReadOnlyDictionary<string, long> starts)
    {
        foreach (var described in order.Tables)
        {
            var table = described.Table.Names;
            var isWhole = described.Creation is { MayMissChanges: false } && !order.Of(table.FullName).KeepsExtraRows;
            if (starts.TryGetValue(table.Topic, out var start))
                ByName = ByName.Remove(table.Topic);
            else if (Find(table.Topic) is { Former: null } known)
                start = known.Start;
            Set(table.Topic, isWhole ? new WholeTopic(0, Former: null) { Start = start } : null);
        }
    }

    public void ForgetAll() => ByName = ByName.RemoveRange(ByName.Keys.Where(topic => Find(topic) is not null));

    private void Set(string topic, WholeTopic? whole)
    {
        if (!ByName.TryGetValue(topic, out var known) || known is not null)
            ByName = whole is null ? ByName.Remove(topic) : ByName.SetItem(topic, whole);
    }
}
