using System.Text.Json;
using Millrace.Connect.Http.Requests;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Http.Webhooks;

/// <summary>
/// Says what a migration does to a receiver's rows. Pure. Invariant: applying an event twice in a row is harmless.
/// </summary>
internal static class TableEvents
{
    public const string Drop = "table.drop";

    /// <summary>What events say without the rows. A new table's rows are its inserts.</summary>
    public const Alterations Described = Alterations.OfColumns | Alterations.FillColumn | Alterations.CreateTable
        | Alterations.RenameTable | Alterations.RespellKey;

    public static CopyReason? CopyReasonAfter(Migration migration) =>
        migration is not { After: not null, IsDeparture: false } ? null
        : CheapestStep.For(migration.Changes, Described).Reason
            ?? (ReusesName(migration) ? CopyReasons.ReusedName : null);

    /// <summary>Returns null if the receiver's rows stay as they are, or are left to a copy.</summary>
    /// <param name="filled">The constants of new columns.</param>
    /// <param name="nameOf">Maps a table's full name to the receiver's name for it.</param>
    public static EventBody? Of(
        Migration migration, Struct? filled, string version, DateTimeOffset time, Func<string, string> nameOf)
    {
        if (migration is not { Before: { } before, IsDeparture: false })
            return null;
        if (migration.After is not { } after)
            return new EventBody(Drop, nameOf(before.FullName), version, time);
        var dropped = migration.Dropped.Select(it => it.Name).ToList();
        var renamed = RenamesOf(migration);
        var added = migration.Added.Where(it => it.Generated is null).Select(it => it.Name).ToList();
        var changesColumns = dropped.Count + renamed.Count + added.Count > 0 && CopyReasonAfter(migration) is null;
        if (!changesColumns && !migration.RenamesTable)
            return null;
        var body = new EventBody("table.alter", nameOf(after.FullName), version, time)
            .Text("old_table", migration.RenamesTable ? nameOf(before.FullName) : null);
        if (!changesColumns)
            return body;
        var fields = added.ConvertAll(name =>
            filled?.Schema.Fields?.FirstOrDefault(it => it.Name == name) ?? new Field(name, Schema.String));
        var values = new Struct(Schema.Struct("added", null, fields), added.ConvertAll(it => filled?[it] ?? default));
        return body.Json("dropped", JsonSerializer.Serialize(dropped))
            .Json("renamed", JsonSerializer.Serialize(renamed)).Typed("added", values.Schema, Value.Of(values));
    }

    private static Dictionary<string, string> RenamesOf(Migration migration) =>
        migration.Kept.Where(it => it.Old.Name != it.New.Name).ToDictionary(it => it.Old.Name, it => it.New.Name);

    /// <summary>A repeat of such a rename would move or drop the other column's values.</summary>
    private static bool ReusesName(Migration migration) => RenamesOf(migration).Any(rename =>
        migration.Table.Columns.Any(it => it.Name == rename.Key)
        || migration.Before?.Columns.Any(it => it.Name == rename.Value) == true);
}
