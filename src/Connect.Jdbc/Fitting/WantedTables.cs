using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Definitions;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Fitting;

/// <summary>A table of the source with its name in the target. Immutable.</summary>
internal sealed record WantedTable(DescribedTable Described, TableName Name)
{
    public string FullName => Described.Table.Names.FullName;

    /// <summary>
    /// The table in the target's dialect and names, with the source's ids of columns. Null if its types come from the
    /// schema of its rows.
    /// </summary>
    public TableDefinition? Definition { get; init; }

    /// <summary>The table with the names that a query of the source needs.</summary>
    public DescribedTable Original { get; init; } = Described;

    public bool IsTranslated { get; init; }

    /// <summary>Whether a table that the pipeline has no record of is one that the user has made.</summary>
    public bool MayBeUsers { get; init; }

    /// <inheritdoc cref="JdbcSettings.WayBack"/>
    public FormerTypes? WayBack { get; init; }

    public IReadOnlyList<string> Prerequisites => Definition switch
    {
        null => [],
        _ when !IsTranslated => Described.Creation?.Prerequisites ?? [],
        { Options: not null } => [],
        _ => [.. Definition.Columns.Select(it => Conversions.ExtensionFor(it.Type)).OfType<string>().Distinct()],
    };

    /// <summary>Those that can be created before the table.</summary>
    public IReadOnlyList<string> EarlyPrerequisites => [.. Prerequisites.Except(Described.Creation?.Dependents ?? [])];

    public string SourceNameOf(ColumnDefinition column) =>
        Original.Creation?.Table.Find(column.Id)?.Name ?? column.Name;

    /// <summary>Returns a table's former version, with who has made the table.</summary>
    /// <param name="known">What is stored of it.</param>
    /// <param name="present">The target's table.</param>
    public FollowedTable? WithOwner(FollowedTable? former, FollowedTable? known, TableDefinition? present) =>
        Described.Creation is not { } creation ? former : (former ?? new(creation.Table, [])) with
        {
            IsUsers = IsTranslated && present is not null && (known?.IsUsers ?? MayBeUsers),
            IsPrepared = present is not null && (known?.IsPrepared ?? MayBeUsers),
        };
}

/// <summary>What a target is to have for some tables, whose foreign keys refer only to each other.</summary>
/// <param name="Gaps">The defaults, indexes and constraints that the target's product cannot have.</param>
/// <param name="LeftOut">The parts that use a hidden column or refer to another table.</param>
internal sealed record WantedTables(List<WantedTable> All, List<Gap> Gaps, List<string> LeftOut)
{
    public List<string> Untranslated => Gaps.ConvertAll(gap => $"{gap}");

    public static async Task<WantedTables> OfAsync(Database database, IReadOnlyList<DescribedTable> tables,
        Func<JournalTable, TableName> nameOf, CancellationToken cancellation)
    {
        var (catalog, dialect) = (new TargetDefinitions(database), database.Dialect);
        var schema = await catalog.DefaultSchemaAsync(cancellation);
        var originals = tables.ToDictionary(table => table.Table.Names.FullName);
        tables = [.. tables.Select(it => it.Creation is { } creation && creation.Product != dialect.Product
            ? it with { Creation = Spelled(database.Settings.Casts.Apply(creation)) } : it)];
        tables = [.. tables.OrderBy(table => table.Creation?.NeededTables ?? 0)
            .ThenBy(table => table.Creation?.Table.Ancestors?.Count ?? 0)]; // Parents come first.
        var named = tables.Select(table => new WantedTable(table, Qualified(nameOf(table.Table.Names)))).ToList();
        var creations = tables.Select(table => table.Creation).OfType<Migration>().ToList();
        if (creations.Count == 0 || database.Settings.Url.Product is not (Product.Postgres or Product.MySql))
            return new(named, [], []);
        var names = creations.Zip(named).ToDictionary(it => it.First.Table.FullName, it => it.Second.Name);
        List<string> leftOut = [.. creations.SelectMany(creation => LeftOutOf(creation.Table))];
        creations = creations.ConvertAll(
            it => it with { After = Possible(it) });
        var sharesCollations = creations[0].Product != TypeMapping.Postgres && dialect.Product != TypeMapping.Postgres
            && !database.Settings.IsReleased;
        var translation = creations[0].Product == dialect.Product ? null
            : new Translation(dialect, creations, NameOf, await catalog.TakenNamesAsync(cancellation))
            {
                Collations = sharesCollations ? await Collations.ReadAsync(database, cancellation) : null,
            };
        var relocation = new Relocation(dialect, NameOf);
        var all = named.Zip(creations, (table, creation) => table with
        {
            Definition = Completed(translation?.Of(creation) ?? relocation.Of(creation.Table), table.Name),
            Original = originals[table.FullName],
            IsTranslated = translation is not null,
            MayBeUsers = !database.Settings.IsReleased,
            WayBack = database.Settings.WayBack,
        });
        return new([.. all], translation?.Gaps ?? [], leftOut);

        Migration Spelled(Migration creation) => database.Settings.LowersNames ? LowerCase.Of(creation) : creation;

        TableName Qualified(TableName name) => name with { Schema = name.Schema ?? schema };

        TableName NameOf(string ofSchema, string table) => names[$"{ofSchema}.{table}"];

        // A table without all its ancestors declares their columns itself. Another product is only told of the link.
        TableDefinition Possible(Migration creation) => creation.Table with
        {
            Parts = [.. creation.Table.AllParts.Where(part => HasParent(part)
                && (creation.Product == dialect.Product || part is not { IsTrait: true, Parent: null }))],
            HasRowSecurity = creation.Table.HasRowSecurity && database.Settings.CopiesRowSecurity,
            Columns = (creation.Table.Ancestors ?? []).All(names.ContainsKey) ? creation.Table.Columns
                : [.. creation.Table.Columns.Select(column => column with { IsInherited = false })],
        };

        bool HasParent(PartDefinition part) => part.Parent is not { FullName: var parent }
            || (names.ContainsKey(parent) && !database.Settings.HasMode(parent)
                && (part.IsTrait || !database.Settings.IsFiltered(parent)));

        IEnumerable<string> LeftOutOf(TableDefinition table) => table.AllParts
            .Where(part => part.Parent is { } parent && !names.ContainsKey(parent.FullName))
            .Concat(table.LeftOut ?? []).Select(part => $"{part.BareName} of {table.FullName}");

        PartDefinition WithParentsName(PartDefinition part) => part.Parent is not { } parent ? part
            : part with { Parent = parent with { Name = names[parent.FullName].Name } };

        TableDefinition Completed(TableDefinition table, TableName name) =>
            table with { Parts = [.. MissingKey(table, name, dialect), .. table.AllParts.Select(WithParentsName)] };
    }

    /// <summary>Says which two tables would get one name; null if none would.</summary>
    public (string Table, string Problem)? Collision(bool ignoresCase) => All
        .GroupBy(table => $"{table.Name}", ignoresCase ? StringComparer.OrdinalIgnoreCase : StringComparer.Ordinal)
        .Select(same => same.ToList()).FirstOrDefault(same => same.Count > 1) is [var one, var other, ..]
            ? (one.FullName, $"tables {one.FullName} and {other.FullName} would both be copied to {one.Name}") : null;

    private static IEnumerable<PartDefinition> MissingKey(TableDefinition table, TableName name, SqlDialect dialect)
    {
        if (table.Key.Count == 0 || table.KeyPart is not null)
            yield break;
        var isPrimary = !table.AllParts.Any(part => part is { Role: PartRole.PrimaryKey, Partition: null });
        var clause = $"{(isPrimary ? "PRIMARY KEY" : "UNIQUE")} ({string.Join(", ", table.Key.Select(dialect.Quote))})";
        var sql = dialect.Product == TypeMapping.Postgres ? $"ALTER TABLE {dialect.Quote(name)} ADD {clause}" : clause;
        yield return new PartDefinition("key", "CONSTRAINT", "", sql)
        {
            Role = isPrimary ? PartRole.PrimaryKey : PartRole.Unique,
            Columns = [.. table.KeyIds],
            IsPlain = true,
        };
    }
}
