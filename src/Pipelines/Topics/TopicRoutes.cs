using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Millrace.Connect.Journal;
using Millrace.Connect.Sources;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>Where a table's events go.</summary>
/// <param name="Partitions">
/// How many partitions its keys are spread over; 0 until the topic exists. Partitions that are added later stay empty,
/// because a key that moved would lose its order.
/// </param>
internal sealed record TopicRoute(string Topic, int Partitions)
{
    /// <summary>Why the topic may differ from its table until the next copy; null if it does not.</summary>
    public string? CopyReason { get; init; }

    /// <summary>The code of that reason; null if a release before 0.7.0 has stored it.</summary>
    public string? CopyReasonCode { get; init; }

    [JsonIgnore]
    public bool IsOutdated => CopyReason is not null;

    public TopicRoute OutdatedBy(CopyReason? reason) =>
        this with { CopyReason = reason?.Clause, CopyReasonCode = reason?.Code };

    /// <summary>The names that columns have in earlier events, by which a new mask finds their values.</summary>
    public IReadOnlyList<RenamedColumn> Renamed { get; init; } = [];

    /// <summary>The dropped columns since the last copy. Their values would pass for those of a new namesake.</summary>
    public IReadOnlyList<string> Dropped { get; init; } = [];

    /// <summary>The table's name before its last rename, until another table has left that name.</summary>
    public string? Vacated { get; init; }

    /// <summary>Whether the keys may have got another text since the last copy.</summary>
    public bool HasNewKeys { get; init; }

    /// <summary>With these, the topic's own events give all rows of its table; null if they may not.</summary>
    public IReadOnlyList<ColumnOrigin>? Origins { get; init; }

    /// <summary>If migrations send no rows: the columns that they have changed since the last copy.</summary>
    public IReadOnlyList<ColumnOrigin> Announced { get; init; } = [];

    /// <summary>The id of the migrations' topic that has the first of those announcements; null if none has.</summary>
    public string? AnnouncedIn { get; init; }

    /// <summary>Whether the topic is known to have a row for each key of its table, and for no other key.</summary>
    public bool HasAllKeys { get; init; }
}

internal sealed record RenamedColumn(string Former, string Present);

/// <summary>
/// The topic of each table with millrace.topics.events. It is stored with the checkpoint. No I/O; one task changes it.
/// Invariants:
/// 1. A table keeps its topic until it is dropped, or until a schema-change tool's copy takes its place.
/// 2. No two tables have the same topic.
/// </summary>
internal sealed class TopicRoutes(ImmutableDictionary<string, TopicRoute> stored)
{
    private readonly HashSet<string> _taken = [.. stored.Values.Select(route => route.Topic)];

    /// <summary>By the tables' full names. A change makes a new object.</summary>
    public ImmutableDictionary<string, TopicRoute> ByTable { get; private set; } = stored;

    /// <summary>Gives the name under which a topic of the journal is written.</summary>
    public Func<string, string> NameOf { get; init; } = topic => topic;

    /// <inheritdoc cref="Definitions.OwnTopics.LeavesRows"/>
    public bool LeavesRows { get; init; }

    public TopicRoute? Find(string table) => ByTable.TryGetValue(table, out var route) ? route : null;

    /// <summary>Gives a table without a topic the one of its name, with a number if a renamed table has that.</summary>
    public TopicRoute Assign(JournalTable table)
    {
        if (Find(table.FullName) is { } known)
            return known;
        var usual = NameOf(table.Topic);
        var topic = usual;
        for (var number = 2; _taken.Contains(topic); number++)
        {
            var suffix = $"-{number}";
            topic = usual[..Math.Min(usual.Length, TopicNaming.MaxLength - suffix.Length)] + suffix;
        }
        return Set(table.FullName, new TopicRoute(topic, Partitions: 0));
    }

    public TopicRoute Set(string table, TopicRoute route)
    {
        _taken.Add(route.Topic);
        ByTable = ByTable.SetItem(table, route);
        return route;
    }

    public TopicRoute? Remove(string table)
    {
        if (Find(table) is not { } route)
            return null;
        _taken.Remove(route.Topic);
        ByTable = ByTable.Remove(table);
        return route;
    }

    /// <summary>Notes that the topics of these tables may lack changes, so that their next copy reads the source.
    /// </summary>
    public void ForgetOrigins(IEnumerable<string> tables)
    {
        foreach (var table in tables)
        {
            if (Find(table) is { } route && (route.Origins is not null || route.HasAllKeys))
                Set(table, route with { Origins = null, HasAllKeys = false });
        }
    }

    /// <summary>Keeps the names that Avro and Protobuf adjust, since no definition has an excluded column.</summary>
    public void NoteColumns(JournalTable table, IEnumerable<string> columns)
    {
        var route = Assign(table);
        var adjusted = columns.Where(it => SchemaNames.Scrubbed(it) != it).Select(it => new RenamedColumn(it, it));
        Set(table.FullName, route with { Renamed = [.. route.Renamed.Union(adjusted)] });
    }

    /// <summary>Follows the new names of a table and of its columns.</summary>
    public void Follow(Migration migration)
    {
        if (migration is not { Before: { } before, After: { } after } || Remove(before.FullName) is not { } route)
            return;
        var renamed = migration.Kept.Where(it => it.Old.Name != it.New.Name)
            .Select(it => new RenamedColumn(it.Old.Name, it.New.Name)).ToList();
        var earlier = route.Renamed.Select(
            old => old with { Present = renamed.Find(it => it.Former == old.Present)?.Present ?? old.Present });
        Remove(after.FullName);
        var dropped = route.Dropped.Union(migration.Dropped.Select(column => column.Name)).ToList();
        var announced = LeavesRows ? ColumnOrigin.Follow(migration, route.Announced) : route.Announced;
        var reusesName = announced is null || migration.Added.Any(column => dropped.Contains(column.Name))
            || (LeavesRows && renamed.Exists(column => dropped.Contains(column.Present)));
        if (reusesName && !route.IsOutdated)
            route = route.OutdatedBy(CopyReasons.ReusedName);
        Set(after.FullName, route with
        {
            Renamed = [.. earlier.Union(renamed)],
            Dropped = dropped,
            HasNewKeys = route.HasNewKeys || !before.HasKeysOf(after)
                || CheapestStep.ColumnsWithOtherJson(migration).Intersect(after.Key).Any(),
            Origins = ColumnOrigin.After(migration, route.Origins),
            Announced = announced ?? [],
            HasAllKeys = route.HasAllKeys && (MigratedRows.KeepKeys(migration) || CheapestStep.IsAnnounced(migration)),
        });
        if (migration.RenamesTable)
            NoteRename(before.FullName, after.FullName, migration.IsSwap);
    }

    private void NoteRename(string former, string name, bool isSwap)
    {
        if (isSwap && TableThatLeft(name) is { } original)
        {
            var (ofCopy, ofOriginal) = (ByTable[name], ByTable[original]);
            Set(name, Exchanged(ofOriginal, ofCopy));
            Set(original, Exchanged(ofCopy, ofOriginal));
        }
        if (TableThatLeft(former) is { } earlier)
            Set(earlier, ByTable[earlier] with { Vacated = null });
        Set(name, ByTable[name] with { Vacated = former });

        static TopicRoute Exchanged(TopicRoute taken, TopicRoute left) => taken.OutdatedBy(CopyReasons.ReusedTopic) with
        {
            Vacated = null,
            Renamed = [.. taken.Renamed.Union(left.Renamed)],
            HasNewKeys = taken.HasNewKeys || left.HasNewKeys,
            Origins = null,
            HasAllKeys = false,
        };
    }

    private string? TableThatLeft(string name) => ByTable.FirstOrDefault(it => it.Value.Vacated == name).Key;
}
