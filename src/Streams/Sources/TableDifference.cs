using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sources;

/// <summary>Records in a table's entry how its columns, key and topic have changed in the database.</summary>
internal static class TableDifference
{
    /// <summary>The events' schema lacks the labels of an array's elements, and is ambiguous about commas.</summary>
    public static List<StoredColumn> ColumnsOf(CapturedTable table, int rules) =>
    [
        .. CapturedColumns.Of(table.Row, table.Key).Select((column, i) =>
            rules >= CatalogEntry.SourceRules && table.Columns.ElementAtOrDefault(i)?.Enum?.Labels is [_, ..] labels
                ? column with { Type = SqlType.Enum(labels) + (column.Type.EndsWith(']') ? "[]" : "") } : column),
    ];

    /// <summary>Returns the entry itself if nothing has changed.</summary>
    public static CatalogEntry Apply(CatalogEntry entry, Relation relation, CapturedTable table, int generation)
    {
        var alterations = AlterationsOf(entry, relation, table, generation);
        if (alterations.Count > 0)
            entry = entry with
            {
                Alterations = [.. entry.Alterations ?? [], .. alterations],
                Indexes = entry.Indexes?.Select(index => index.After(alterations)).OfType<ViewIndex>().ToList(),
            };
        var key = relation.HasCopies ? [] : relation.Key!.Select(index => relation.Columns[index].Name).ToHashSet();
        if (relation.Topic == table.Topic && key.SetEquals(table.Key))
            return entry;
        var ordered = table.Row.Fields!.Select(it => it.Name).Where(table.Key.Contains).ToList();
        return entry with { Identities = [.. entry.Identities ?? [], new(generation, table.Topic, ordered)] };
    }

    private static List<Alteration> AlterationsOf(
        CatalogEntry entry, Relation relation, CapturedTable table, int generation)
    {
        var before = LastSeen(entry);
        var now = ColumnsOf(table, entry.Rules);
        var formerNames = FormerNames(entry, table, before);
        var renamed = formerNames.Where(it => it.Key != it.Value).ToList();

        // Columns can exchange their names, and then each passes through a third.
        var suffix = renamed.Exists(it => formerNames.ContainsValue(it.Key)) ? $" {entry.Id}" : "";
        List<Alteration> alterations =
        [
            .. before.Keys.Except(formerNames.Values).Select(name => Alter(name, null)),
            .. renamed.Select(it => Alter(it.Value, null) with { NewName = it.Key + suffix }),
            .. renamed.Where(_ => suffix != "").Select(it => Alter(it.Key + suffix, null) with { NewName = it.Key }),
        ];
        foreach (var column in now)
        {
            var former = formerNames.GetValueOrDefault(column.Name);
            var isRetyped = former is not null && before[former] != column.Type;

            // A column that a user has dropped here stays away.
            if (former is null || (isRetyped && relation.Columns.Any(it => it.Name == former)))
                alterations.Add(Alter(column.Name, column.Type));
        }
        return alterations;

        Alteration Alter(string column, string? type) => new(generation, column, type, IsFollowed: true);
    }

    /// <summary>
    /// The earlier name of each column that is not new, by its name. Ids mean nothing in a table that was created
    /// again, or in a restored database, which numbers the same columns without gaps.
    /// </summary>
    private static Dictionary<string, string> FormerNames(
        CatalogEntry entry, CapturedTable table, Dictionary<string, string> before)
    {
        var names = table.Row.Fields!.Select(it => it.Name).ToList();
        var last = entry.Table;
        if (last is not null && last.Era != table.Era)
            return NamesBeforeRestore(entry, names, before);
        var hasSameIds = last is { Columns: [_, ..] } && table.Columns.Count > 0 && last.Id == table.Id
            && !last.Columns.Select(it => it.Name).SequenceEqual(names);
        return hasSameIds
            ? table.Columns.Join(last!.Columns, it => it.Id, it => it.Id, (now, old) => (now.Name, Former: old.Name))
                .Where(it => before.ContainsKey(it.Former)).ToDictionary()
            : names.Where(before.ContainsKey).ToDictionary(name => name);
    }

    /// <summary>A restored database can have a column under the name that it had before a rename.</summary>
    private static Dictionary<string, string> NamesBeforeRestore(
        CatalogEntry entry, List<string> names, Dictionary<string, string> before)
    {
        var former = names.Where(before.ContainsKey).ToDictionary(name => name);
        var renames = (entry.Alterations ?? []).Where(it => it is { IsFollowed: true, NewName: not null }).ToList();
        foreach (var name in names.Except(before.Keys))
        {
            var latest = renames.Aggregate(name, (sofar, rename) => rename.Column == sofar ? rename.NewName! : sofar);
            if (before.ContainsKey(latest) && !former.ContainsValue(latest))
                former[name] = latest;
        }
        return former;
    }

    /// <summary>The types that the database had when the table last followed it. Users' alterations do not count.
    /// </summary>
    private static Dictionary<string, string> LastSeen(CatalogEntry table)
    {
        var types = table.Columns!.ToDictionary(it => it.Name, it => it.Type);
        foreach (var alteration in (table.Alterations ?? []).Where(it => it.IsFollowed))
        {
            types.Remove(alteration.Column, out var old);
            if ((alteration.NewName is null ? alteration.Type : old) is { } type)
                types[alteration.NewName ?? alteration.Column] = type;
        }
        return types;
    }
}
