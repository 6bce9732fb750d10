using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Tables;

/// <summary>
/// Gives a table's own definition the source's present columns and key. That keeps a user's order, partitions, TTL,
/// indexes, projections and settings through changes that ALTER TABLE refuses. Only the server can judge the result.
/// Pure.
/// </summary>
/// <param name="renames">The columns' present names, by those that the table has.</param>
internal sealed class Successor(
    Table old, List<SourceColumn> columns, IReadOnlyList<string> key, Dictionary<string, string> renames)
{
    /// <summary>A column of the source may also displace one of the engine.</summary>
    private Dictionary<string, string> Names => field ??= old.All
        .Where(it => old.IsOfEngine(it.Name) && IsTaken(it.Name))
        .Select(it => KeyValuePair.Create(it.Name, Unused(it.Name))).Concat(renames).ToDictionary();

    /// <summary>Empty in a table that a user has prepared.</summary>
    private HashSet<string> OldKey => field ??= [.. old.Key.Select(NameOf)];

    /// <summary>Whether a table that is created like the old one may be altered to fit.</summary>
    public bool KeepsNames => Names.Count == 0 && KeepsKey;

    private bool KeepsKey => OldKey.Count == 0 || OldKey.SetEquals(key);

    /// <summary>What follows the name in CREATE TABLE.</summary>
    public string Definition()
    {
        var (items, storage) = old.Parts;
        var present = old.All.Select(column => NameOf(column.Name)).ToHashSet();
        var added = columns.Where(it => !present.Contains(it.Name)).Select(it => TableDdl.Definition(it, it.FullType));
        return $"({string.Join(", ", items.Select(Adapt).OfType<string>().Concat(added))}){StorageOf(storage)}";
    }

    private bool IsTaken(string name) => columns.Exists(column => column.Name == name);

    private string Unused(string name) => IsTaken(name) ? Unused($"_{name}") : name;

    private string NameOf(string column) => Names.GetValueOrDefault(column, column);

    /// <summary>Returns null for a column that the source has dropped.</summary>
    private string? Adapt(string item)
    {
        var first = FirstToken(item);
        if (first is not ['`', ..] || old.Find(Unquoted(first)) is not { } present
            || !item[first.Length..].StartsWith($" {present.Type}", StringComparison.Ordinal))
            return Renamed(item, Names);
        var name = NameOf(present.Name);
        var clauses = Renamed(item[$"{first} {present.Type}".Length..], Names);
        if (columns.Find(it => it.Name == name) is not { } column)
            return present.Source is null ? $"{Quoted(name)} {present.Type}{clauses}" : null;
        var entersKey = column.IsKey && present.Source is { IsKey: false } former && former.FullType == present.Type;
        var type = entersKey || TableDdl.IsOutdated(present, column) ? column.FullType : present.Type;
        return $"{Quoted(name)} {type}" + clauses.Replace(
            Literal(present.Comment), Literal(column.ToComment(present.Comment)), StringComparison.Ordinal);
    }

    /// <summary>The texts among a replicated engine's arguments name the old table's replicas.</summary>
    private string StorageOf(string storage)
    {
        var arguments = Arguments(old.Entry.Engine);
        var engine = $"{old.Engine}({string.Join(", ", arguments.Where(it => it is not ['\'', ..]))})";
        storage = storage.Replace($"{old.Engine}({string.Join(", ", arguments)})", engine, StringComparison.Ordinal);
        if (KeepsKey)
            return Renamed(storage, Names);

        // The key ends an order of the user's, because rows with an equal sorting key replace each other.
        var terms = Items(old.Entry.SortingKey).Zip(old.Order, (text, name) => (Text: text, Name: NameOf(name)))
            .Where(term => !old.HasDefaultOrder && (IsTaken(term.Name) || !OldKey.Contains(term.Name))).ToList();
        var order = terms.Select(term => Renamed(term.Text, Names))
            .Concat(key.Except(terms.Select(term => term.Name)).Select(Quoted));
        var (before, _, after) = Table.SplitAt(storage, "ORDER");
        return $"{Renamed(before, Names)}ORDER BY ({string.Join(", ", order)}) {Renamed(after, Names)}";
    }
}
