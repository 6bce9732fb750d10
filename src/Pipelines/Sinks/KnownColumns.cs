using System.Text.Json.Serialization;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>A column of a key. The text of one that is neither an integer nor text depends on the target.</summary>
internal sealed record KeyPart(string Name, bool IsInteger, bool IsText)
{
    /// <summary>A tinyint may arrive as a boolean.</summary>
    public static KeyPart Of(string name, string type) => new(name,
        IsInteger: ColumnTypes.IsInteger(type) && !type.StartsWith("tinyint", StringComparison.Ordinal),
        IsText: ColumnTypes.IsText(type) || type == "uuid");
}

/// <summary>The columns that a target has of a table. Only they show a drop that no migration has announced.</summary>
/// <param name="TableId">See <see cref="TableDefinition.Id"/>.</param>
/// <param name="Ids">The columns' ids, by their names.</param>
internal sealed record KnownColumns(string? TableId, Dictionary<string, int> Ids)
{
    /// <summary>The names that its columns had earlier. Any other column in the target is the user's.</summary>
    public IReadOnlyList<string> Former { get; init; } = [];

    /// <summary>The earlier names of each renamed column, with the latest last, by its present name.</summary>
    public Dictionary<string, string[]> Renamed { get; init; } = [];

    /// <summary>The earlier full names of the table.</summary>
    public IReadOnlyList<string> FormerTables { get; init; } = [];

    /// <summary>Each key that it has had, with the present one last. Release 0.5.0 stored none.</summary>
    public IReadOnlyList<KeyPart[]> Keys { get; init; } = [];

    /// <summary>Whether the key has changed since the last copy, so that the target's rows cannot be found.</summary>
    public bool HasOldKeys { get; init; }

    /// <summary>The partitions' names, by their ids.</summary>
    public Dictionary<string, string> Partitions { get; init; } = [];

    [JsonIgnore]
    public IEnumerable<string> Names => Ids.Keys.Concat(Former);

    public static KnownColumns Of(TableDefinition table) => new KnownColumns(table.Id, []).Then(table);

    public KnownColumns Then(TableDefinition later)
    {
        var ids = later.Columns.Where(it => it.Generated is null).ToDictionary(it => it.Name, it => it.Id);
        var key = later.Key.Select(name => KeyPart.Of(name, later.Find(name)?.Type ?? "")).ToArray();
        return new(later.Id, ids)
        {
            Former = [.. Names.Except(ids.Keys)],
            Renamed = Renamed.Where(it => ids.ContainsKey(it.Key)).ToDictionary(),
            FormerTables = FormerTables,
            Keys = key is [] ? Keys : [.. Keys.Where(earlier => !earlier.SequenceEqual(key)), key],
            HasOldKeys = HasOldKeys || (key is not [] && Keys is [.., var last] && !last.SequenceEqual(key)),
            Partitions = TablePartitions.Of(later),
        };
    }

    public KnownColumns Then(Migration migration)
    {
        var next = (Keys is [] && migration.Before is { } before ? Then(before) : this).Then(migration.Table);
        foreach (var (old, now) in migration.Kept.Where(it => it.Old.Name != it.New.Name))
            next.Renamed[now.Name] = [.. Renamed.GetValueOrDefault(old.Name, []).Except([old.Name]), old.Name];
        return next with
        {
            FormerTables = migration is { RenamesTable: true, Before.FullName: var former }
                ? [.. FormerTables.Union([former])]
                : FormerTables,
            HasOldKeys = next.HasOldKeys || migration.ReplacesKeys,
            Partitions = TablePartitions.After(Partitions, migration),
        };
    }

    /// <summary>The partitions that a later table of this name lacks, and that no migration accounts for.</summary>
    public IEnumerable<string> PartitionsDroppedIn(TableDefinition later, IEnumerable<Migration> missed)
    {
        var known = missed.Where(it => it.Table.FullName == later.FullName)
            .Aggregate(Partitions, TablePartitions.After);
        var present = TablePartitions.Of(later);

        // A table that is no longer partitioned has kept its rows.
        return later.PartitionKey is null ? []
            : TableId == later.Id ? known.ExceptBy(present.Keys, it => it.Key).Select(it => it.Value)
            : known.Values.Except(present.Values);
    }

    /// <summary>The columns that a later table of this name has neither kept nor renamed.</summary>
    /// <param name="missed">See <see cref="Targets.CopyOrder.Missed"/>.</param>
    public IEnumerable<string> DroppedIn(TableDefinition later, IEnumerable<Migration> missed)
    {
        var own = missed.Where(it => it.Table.FullName == later.FullName).ToList();
        var isOtherTable = own.Exists(it => it.Before is null || it.RenamesTable);
        if (isOtherTable)
            return [];
        var keepsIds = TableId is not null && TableId == later.Id;
        var renamed = own.SelectMany(it => it.Kept).Where(it => it.Old.Name != it.New.Name).Select(it => it.Old.Name);
        return Ids.Keys.Except(renamed)
            .Where(name => later.Find(name) is null && (!keepsIds || later.Find(Ids[name]) is null));
    }
}
