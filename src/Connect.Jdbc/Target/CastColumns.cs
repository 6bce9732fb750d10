using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Ddl;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.Mapping;
using Millrace.Connect.Jdbc.Migrating;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Target;

/// <summary>A table of another product, and what its target has.</summary>
/// <param name="Creation">The source's table with its casts.</param>
/// <param name="Present">Null if the target lacks it.</param>
internal sealed record TranslatedTable(
    Migration Creation, TableDifference Difference, TableDefinition? Present, IReadOnlyList<Gap> Gaps);

/// <summary>
/// Reads the casts of a target's columns. They are stored with each table's DDL, so they are those of the rows at the
/// target's position, whatever the source has by now. Owned by one session.
/// </summary>
internal sealed class CastColumns(Database database)
{
    private const string MySql = "MySQL";

    private bool _hasStore;

    private FollowedTables Followed => new(new StoredTexts(database, StoredTexts.Definitions));

    private Tables Names => field ??= new(database, _ => { });

    /// <summary>The product of a pipeline's source, if it is another one that has definitions.</summary>
    public static string? SourceOf(Database target) => (target.Settings.SourceScheme, target.Dialect.Product) switch
    {
        _ when target.Settings.Url.Product is not (Product.Postgres or Product.MySql) => null,
        ("postgresql", not TypeMapping.Postgres) => TypeMapping.Postgres,
        ("mariadb", not TypeMapping.MariaDb) => TypeMapping.MariaDb,
        ("mysql", not MySql) => MySql,

        // Either scheme may lead to either server, and only two products can have casts.
        ("mysql" or "mariadb", var own) when target.Settings.Casts.Texts.Count > 0 =>
            own == MySql ? TypeMapping.MariaDb : MySql,
        _ => null,
    };

    /// <summary>Gives the columns their origins. A type that the user has chosen is never widened.</summary>
    public async Task<Table> WithOriginsAsync(Table table, CancellationToken cancellation)
    {
        if (database.Settings is { IsPipeline: true, Documents: DocumentMode.Whole }
            && await FindAsync([table.Name], cancellation) is [{ Source: var prepared, Fields: var fields }])
            return table with
            {
                Columns = [.. table.Columns.Select(it => it with { IsUsers = prepared.Find(it.Name) is not null })],
                Fields = fields?.ToHashSet(),
            };
        return SourceOf(database) is { } product && await FindAsync([table.Name], cancellation) is [{ } known]
            ? WithOrigins(table, product, known) : table;
    }

    /// <inheritdoc cref="WithOriginsAsync"/>
    public Table WithOrigins(Table table, string product, FollowedTable known)
    {
        var wayBack = database.Settings.WayBack;
        var conversions = new Conversions(product, known.Source, database.Dialect, wayBack);
        var columns = table.Columns.Select(it => known.Source.Find(it.Name) is not { } source ? it : it with
        {
            Logical = wayBack is null ? it.Logical : JsonNumbers.WithDecimals(it.Logical),
            KeepsEqualValue = wayBack is not null && HasOwnDigits(it),
            Origin = conversions.OriginOf(source, it.Logical),
            KeepsType = it.KeepsType || known.IsUsers || source.Cast?.Type is not null,
        });
        return table with { Columns = [.. columns], SourceParts = known.IsUsers ? known.Parts : null };
    }

    /// <inheritdoc cref="Pipelines.Targets.ITarget.RecastAsync"/>
    public async Task<List<string>> RecastAsync(IReadOnlyList<JournalTable> tables, CancellationToken cancellation)
    {
        var known = await FindAsync([.. tables.Select(Names.NameOf)], cancellation);
        return [.. tables.Where((_, at) => !HasPresentCasts(known[at]?.Source)).Select(table => table.FullName)];

        bool HasPresentCasts(TableDefinition? table) => table is { Columns.Count: > 0 }
            && table.Columns.All(column => column.Cast == database.Settings.Casts.Of(table, column));
    }

    /// <summary>Returns none within one product.</summary>
    public async Task<List<TranslatedTable>> ReadAsync(
        IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        if (tables.All(table => table.Creation?.Product is not { } product || product == database.Dialect.Product))
            return [];
        var wanted = await WantedTables.OfAsync(database, tables, Names.NameOf, cancellation);
        if (wanted.All.FindAll(table => table.IsTranslated) is not [_, ..] translated)
            return [];
        var names = translated.ConvertAll(table => table.Name);
        var found = await new TargetDefinitions(database).ReadAsync(names, cancellation);
        return [.. translated.Zip(await FindAsync(names, cancellation), (table, known) =>
        {
            var (creation, present) = (table.Described.Creation!, found.GetValueOrDefault(table.Name));
            var former = Lineage.Of(creation.Table, known, [], present?.Columns.Select(it => it.Name) ?? []);
            var difference = new TableDifference(table, table.WithOwner(former, known, present), database.Dialect);
            return new TranslatedTable(
                creation, difference, present, wanted.Gaps.FindAll(gap => gap.Table == table.FullName));
        })];
    }

    /// <summary>Stores the definitions of tables that a pipeline follows without a copy, as on its way back.</summary>
    public async Task RememberAsync(List<TranslatedTable> tables, CancellationToken cancellation)
    {
        var known = tables.Count == 0 ? [] : await FindAsync(tables.ConvertAll(it => it.Difference.Name), cancellation);
        foreach (var (_, difference, present, _) in tables.Where((_, at) => _hasStore && known[at] is null))
        {
            if (present is not null && difference.IsUsers)
                await Followed.WriteAsync(difference.Name, difference.Followed(present), cancellation);
        }
    }

    /// <summary>Whether equal numbers can have different texts in a column, which the other product may not keep.
    /// </summary>
    private static bool HasOwnDigits(Column column) => column.Type == "jsonb" || column.Logical
        is { Kind: LogicalKind.Decimal, Scale: null } or { Kind: LogicalKind.Json, Element: not null }
        or { Element: { Kind: LogicalKind.Decimal, Scale: null } };

    private async Task<List<FollowedTable?>> FindAsync(List<TableName> tables, CancellationToken cancellation)
    {
        _hasStore = _hasStore || await new PipelineStore(database).ExistsAsync(cancellation);
        var schema = await new TargetDefinitions(database).DefaultSchemaAsync(cancellation);
        var names = tables.ConvertAll(name => name with { Schema = name.Schema ?? schema });
        var known = _hasStore ? await Followed.ReadAsync(names, cancellation) : [];
        return names.ConvertAll(name => known.GetValueOrDefault(name));
    }
}
