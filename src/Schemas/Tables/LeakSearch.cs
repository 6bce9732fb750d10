namespace Millrace.Schemas.Tables;

/// <summary>
/// Finds the clear columns that have the values of a hidden one, whichever rule hides that. It sees only definitions,
/// which must have all their columns. The caller decides whether a leak warns or stops. Pure.
/// </summary>
/// <param name="hides">Whether a table's column is hidden. The table may have only its name.</param>
internal sealed class LeakSearch(Func<TableDefinition, string, bool> hides)
{
    /// <summary>The columns of a table that are computed from hidden ones.</summary>
    public IEnumerable<Leak> Computed(TableDefinition table) =>
        from column in ClearOf(table)
        from used in HiddenInputsOf(table, column).Take(1)
        select new Leak(LeakKind.Computed, table, used, table, column);

    /// <summary>The columns that have lost their rule since an earlier definition with the same column ids.</summary>
    public IEnumerable<Leak> Renamed(TableDefinition old, TableDefinition now)
    {
        foreach (var column in ClearOf(now))
        {
            if (old.Find(column.Id) is not { } former)
                continue;
            if (hides(old, former.Name))
                yield return new(LeakKind.Renamed, old, former.Name, now, column);
            else if (column.Generated is null && HiddenInputsOf(old, former).FirstOrDefault() is { } used)
                yield return new(LeakKind.Computed, old, used, now, column);
        }
    }

    /// <summary>
    /// Where the ids are uncertain, as after a gap or a restore, a rename looks like a dropped and an added column. The
    /// likeliest heir comes first.
    /// </summary>
    public IEnumerable<Leak> MaybeRenamed(TableDefinition old, TableDefinition now)
    {
        var gone = old.Columns.Where(it => hides(old, it.Name) && now.Find(it.Name) is null).ToList();
        var added = now.Columns.Where(it => old.Find(it.Name) is null).ToLookup(it => hides(now, it.Name));
        if (added[true].Count() >= gone.Count)
            return [];
        return added[false].OrderByDescending(it => (it.Type == gone[0].Type, it.Id == gone[0].Id))
            .Select(column => new Leak(LeakKind.MaybeRenamed, old, gone[0].Name, now, column));
    }

    /// <summary>A rebuilt table, a backup or a detached partition has all columns of its original, or no others.
    /// </summary>
    public IEnumerable<Leak> Copied(TableDefinition original, TableDefinition created)
    {
        var names = created.Columns.Select(column => column.Name).ToHashSet();
        var theirs = original.Columns.Select(column => column.Name).ToHashSet();
        if (!names.IsSubsetOf(theirs) && !names.IsSupersetOf(theirs))
            return [];
        return from column in ClearOf(created)
               where theirs.Contains(column.Name) && hides(original, column.Name)
               select new Leak(LeakKind.Copied, original, column.Name, created, column);
    }

    /// <summary>
    /// The columns that foreign keys, parent tables and partitions link to hidden ones, also through other columns.
    /// A column has at most one leak.
    /// </summary>
    public List<Leak> Linked(IReadOnlyCollection<TableDefinition> tables)
    {
        var defined = tables.DistinctBy(table => table.FullName).ToDictionary(table => table.FullName);
        var links = tables.SelectMany(LinksOf).ToList();
        var outgoing = links.ToLookup(link => link.From);
        var secrets = links.SelectMany(link => new[] { link.From, link.To }).Distinct()
            .Where(place => hides(TableOf(place), place.Column)).ToDictionary(place => place, place => place);
        var leaks = new List<Leak>();
        Spread(place => outgoing[place]);

        // A parent has all values of its children, and its other children may have some. Counted ids reveal nothing.
        var shared = links.Where(link => link.Kind == LeakKind.Referring && ColumnOf(link.From)?.IsCounted != true)
            .SelectMany(link => new[] { link, new Link(link.To, link.From, link.Kind) })
            .ToLookup(link => link.From, link => link with { Kind = LeakKind.SharesKey });
        Spread(place => shared[place]);
        return leaks;

        void Spread(Func<Place, IEnumerable<Link>> linksFrom)
        {
            for (var pending = new Queue<Place>(secrets.Keys); pending.TryDequeue(out var place);)
            {
                var secret = secrets[place];
                foreach (var link in linksFrom(place).Where(link => secrets.TryAdd(link.To, secret)))
                {
                    pending.Enqueue(link.To);
                    if (ColumnOf(link.To) is { } column)
                        leaks.Add(new(link.Kind, TableOf(secret), secret.Column, TableOf(link.To), column));
                }
            }
        }

        TableDefinition TableOf(Place place)
        {
            var names = place.Table.Split('.', 2);
            return defined.GetValueOrDefault(place.Table) ?? new(names[0], names[^1], [], []);
        }

        ColumnDefinition? ColumnOf(Place place) => defined.GetValueOrDefault(place.Table)?.Find(place.Column);
    }

    /// <summary>The ways by which values reach a table's columns.</summary>
    private static IEnumerable<Link> LinksOf(TableDefinition table)
    {
        foreach (var part in table.AllParts.Concat(table.LeftOut ?? []))
        {
            foreach (var (own, theirs) in table.NamesOf(part.Columns).Zip(part.Parent?.Columns ?? []))
                yield return new(new(part.Parent!.FullName, theirs), new(table.FullName, own), LeakKind.Referring);
        }

        var partitions = (table.Partitions ?? []).Select(it => string.Join('.', SqlNames.Split(it.Name)));
        foreach (var relative in partitions.Concat(table.Ancestors ?? []))
        {
            foreach (var column in table.Columns)
                yield return new(new(relative, column.Name), new(table.FullName, column.Name), LeakKind.Inherited);
        }
    }

    private IEnumerable<ColumnDefinition> ClearOf(TableDefinition table) =>
        table.Columns.Where(column => !hides(table, column.Name));

    /// <summary>A remembered column has only the text of its expression.</summary>
    private IEnumerable<string> HiddenInputsOf(TableDefinition table, ColumnDefinition column)
    {
        var inputs = column is { Uses: null, Generated: { } sql }
            ? table.Columns.Select(it => it.Name).Where(name => SqlNames.Mentions(sql, name))
            : table.NamesOf(column.Uses);
        return inputs.Where(name => hides(table, name));
    }

    private readonly record struct Place(string Table, string Column);

    private readonly record struct Link(Place From, Place To, LeakKind Kind);
}

/// <summary>A clear column with the values of a hidden one.</summary>
/// <param name="Secret">The hidden column of <paramref name="Origin"/>.</param>
internal sealed record Leak(
    LeakKind Kind, TableDefinition Origin, string Secret, TableDefinition Table, ColumnDefinition Column)
{
    public string SecretName => $"{Origin.FullName}.{Secret}";

    public string ColumnName => $"{Table.FullName}.{Column.Name}";

    /// <summary>Stands between those two names in a message.</summary>
    public string Relation => Kind switch
    {
        LeakKind.Renamed => "has become",
        LeakKind.MaybeRenamed => "is gone, and may have become",
        LeakKind.Copied => "may be copied to",
        LeakKind.SameText => "is copied to",
        LeakKind.Computed => "is used to compute",
        LeakKind.Referring => "passes its values through a foreign key to",
        LeakKind.Inherited => "is of a parent table or a partition of",
        _ => "shares values through foreign keys with",
    };

    public override string ToString() => $"the hidden column {SecretName} {Relation} {ColumnName}";
}

internal enum LeakKind
{
    Renamed,
    MaybeRenamed,
    Copied,
    Computed,

    /// <summary>A row has shown the hidden text in the column. No definition does.</summary>
    SameText,

    /// <summary>A foreign key gives the column only values of the hidden one.</summary>
    Referring,

    /// <summary>The column's table inherits from the hidden column's, or has that as a partition.</summary>
    Inherited,

    /// <summary>The hidden column refers to this one, or both refer to a third. Its rows' own values stay hidden.
    /// </summary>
    SharesKey,
}
