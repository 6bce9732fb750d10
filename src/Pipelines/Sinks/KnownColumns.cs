using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Sinks;

/// <summary>The columns that a target has of a table. Only they show a drop that no migration has announced.</summary>
/// <param name="TableId">See <see cref="TableDefinition.Id"/>.</param>
/// <param name="Ids">The columns' ids, by their names.</param>
internal sealed record KnownColumns(string? TableId, Dictionary<string, int> Ids)
{
    public static KnownColumns Of(TableDefinition table) =>
        new(table.Id, table.Columns.Where(it => it.Generated is null).ToDictionary(it => it.Name, it => it.Id));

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
