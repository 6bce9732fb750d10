using System.Text.Json.Serialization;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Where earlier events have the value of a column that was added, renamed or dropped since its topic's last copy. The
/// topic does not show which migrations an event precedes, so no name may have belonged to two columns. Pure.
/// </summary>
/// <param name="Names">Its names in that time, the last one first.</param>
/// <param name="Fill">For an added column, its value in older rows, as Kafka Connect's JSON.</param>
internal sealed record ColumnOrigin(IReadOnlyList<string> Names, string? Fill)
{
    /// <summary>Whether an earlier event, read by the present names, lacks the column's value.</summary>
    [JsonIgnore]
    public bool IsMissedByName => Names.Count > 1 || Fill is not (null or "null");

    /// <summary>Returns null if the rows after a migration do not follow from their last events.</summary>
    public static List<ColumnOrigin>? After(Migration migration, IReadOnlyList<ColumnOrigin>? earlier) =>
        earlier is not null && CheapestStep.IsAnnounced(migration) ? Follow(migration, earlier) : null;

    /// <summary>Follows only the columns' names and constants. Returns null if a name has had two columns.</summary>
    public static List<ColumnOrigin>? Follow(Migration migration, IReadOnlyList<ColumnOrigin> earlier)
    {
        var untouched = earlier.ToDictionary(origin => origin.Names[0]);
        var origins = migration.Dropped.Select(column => Take(column.Name)).ToList();
        foreach (var (old, now) in migration.Kept.Where(it => it.Old.Name != it.New.Name))
        {
            var renamed = Take(old.Name);
            origins.Add(renamed with { Names = [now.Name, .. renamed.Names] });
        }
        origins.AddRange(migration.Added.Select(column => new ColumnOrigin([column.Name], column.FillJson ?? "null")));
        origins.AddRange(untouched.Values);
        var names = origins.SelectMany(origin => origin.Names.Distinct()).ToList();
        return names.Distinct().Count() == names.Count ? origins : null;

        ColumnOrigin Take(string name) => untouched.Remove(name, out var known) ? known : new([name], Fill: null);
    }
}
