using System.Security.Cryptography;
using System.Text;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Migrations;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Streams.Formats;
using Millrace.Streams.Queries;

namespace Millrace.Web.Sources;

/// <summary>Turns the table definitions of copies and migrations into SQL's. Pure.</summary>
internal sealed class TableDescriptions(DatabaseFacts facts)
{
    private bool IsPostgres => facts.Product == "postgresql";

    private bool HasCollations => facts.Product is "mysql" or "mariadb";

    /// <summary>A collection that no rule has made a table has only its key for certain.</summary>
    /// <param name="stored">The table before the copy; null if it is new.</param>
    /// <param name="missed">The migrations since then, of any tables.</param>
    public CapturedTable Of(DescribedTable table, CapturedTable? stored, IEnumerable<Migration> missed)
    {
        var names = table.Table.Names;
        if (table.Row is not { } row)
            return Of(names, Schema.Struct(names.Name, null, new Field(MongoDocuments.IdField, Schema.String)),
                [MongoDocuments.IdField]);
        var earlier = missed.Where(it => it.Table.FullName == names.FullName).Aggregate(stored?.Columns ?? [], KeptBy);
        var plain = Of(names, row, table.Key);
        return table.Creation is { IsOutline: false, Table: var definition }
            ? Defined(plain, definition, earlier) : plain;
    }

    /// <summary>Returns null if the stored rows do not become the new ones by renaming, dropping and adding constants.
    /// </summary>
    public CapturedTable? After(Migration migration, ChangeEntry entry, CapturedTable stored)
    {
        if (migration is not { Before: { } before, After: { } after }
            || CheapestStep.ForSql(migration).Step == TargetStep.Copy
            || entry.Table is not { } names || stored.Columns.Any(column => before.Find(column.Name) is null))
            return null;

        // The event of a table that only makes way for another has no columns.
        var value = entry.Record.ValueBytes;
        var envelope = new JsonConverter(withSchemas: true, replaceNull: false).ReadSplit(value.Prefix, value.Own);
        if (envelope.Struct?.Schema.Fields?.First(it => it.Name == "after").Schema is not { Fields: [_, ..] } row)
            return null;
        var defined = Defined(Of(names, row, after.Key), after, KeptBy(stored.Columns, migration));
        if (InheritedCollations.After(migration.Statement ?? "", stored, defined) is not { } table)
            return null;
        var kept = migration.Kept.ToDictionary(it => it.Old.Name, it => it.New.Name);
        var movesMisfits = stored.Misfits.Values.SelectMany(it => it).Any(name => kept.GetValueOrDefault(name) != name);
        var hasUnknownValues = table.Columns.ExceptBy(stored.Columns.Select(it => it.Id), it => it.Id)
            .Any(column => !migration.Added.Any(it => it.Name == column.Name && it.Generated is null));
        return movesMisfits || hasUnknownValues ? null : table with
        {
            Era = stored.Era,
            Misfits = stored.Misfits,
            MayRepeatRows = stored.MayRepeatRows,
            UniqueKeys = after.Parts is not null ? table.UniqueKeys : [.. stored.UniqueKeys
                .Where(key => key.All(kept.ContainsKey)).Select(key => key.Select(name => kept[name]).ToList())],
        };
    }

    private static IReadOnlyList<ColumnFacts> KeptBy(IReadOnlyList<ColumnFacts> columns, Migration migration) =>
        [.. columns.Join(
            migration.Kept, it => it.Name, it => it.Old.Name, (old, it) => old with { Name = it.New.Name })];

    private static bool IsNamed(string quoted, string schema, string name) =>
        SqlNames.Split(quoted).SequenceEqual([schema, name]);

    /// <summary>MySQL's own ids hold only within one migration.</summary>
    private static int NewId(string column, IReadOnlyList<ColumnFacts> taken)
    {
        var id = BitConverter.ToInt32(SHA256.HashData(Encoding.UTF8.GetBytes(column)));
        return taken.Any(it => it.Id == id) ? NewId($"{column}'", taken) : id;
    }

    /// <summary>Only PostgreSQL folds unquoted names as SQL here does.</summary>
    private CapturedTable Of(JournalTable names, Schema row, IReadOnlyList<string> key) =>
        new(names.FullName, IsPostgres ? names.Name : names.Name.ToLowerInvariant(), names.Topic, row, key)
        {
            Schema = facts.Product == "sqlserver" ? names.Schema.Split('.')[^1] : names.Schema,
        };

    private CapturedTable Defined(CapturedTable table, TableDefinition definition, IReadOnlyList<ColumnFacts> earlier)
    {
        var columns =
            from field in table.Row.Fields ?? []
            let column = definition.Find(field.Name) ?? new ColumnDefinition(NewId(field.Name, []), field.Name, "")
            select IsPostgres ? OfPostgres(column, definition) : OfMySql(column, definition, earlier);
        var unique = definition.AllParts.Where(part => part is { IsUnique: true, IsPlain: true, Partition: null })
            .Select(part => definition.NamesOf(part.Columns));
        return table with
        {
            Id = definition.Id,
            DefaultCollation = IsPostgres ? null : InheritedCollations.DefaultOf(definition),
            Columns = [.. columns],
            UniqueKeys = [.. unique.Where(key => key.TrueForAll(name => table.Row.IndexOf(name) >= 0))],
        };
    }

    private ColumnFacts OfMySql(ColumnDefinition column, TableDefinition table, IReadOnlyList<ColumnFacts> earlier)
    {
        var known = earlier.FirstOrDefault(it => it.Name == column.Name);
        var collation = !HasCollations || !ColumnTypes.IsText(column.Type) ? null
            : MySqlDefinitions.CollationOf(table, column) ?? known?.Collation?.Locale ?? "default";
        return new ColumnFacts(known?.Id ?? NewId(column.Name, earlier), column.Name, column.Type)
        {
            Collation = collation is null ? null : new(Schema: "", collation, facts.Product, collation),
        };
    }

    private ColumnFacts OfPostgres(ColumnDefinition column, TableDefinition table)
    {
        var element = column.Type is [.. var plain, '[', ']'] ? plain : column.Type;
        if (facts.Types.FirstOrDefault(it => IsNamed(element, it.Schema, it.Name)) is { BaseType: { } of } domain)
        {
            var plainer = column with { Type = of + column.Type[element.Length..] };
            var ofBase = OfPostgres(plainer with { Collation = column.Collation ?? domain.Collation }, table);
            var isOverArray = ofBase.Type.Count('[') > column.Type.Count('[');
            return isOverArray ? ofBase : ofBase with { Domain = new(domain.Schema, domain.Name) };
        }
        var labels = (table.Labels ?? []).Where(label => label.Type == element).ToList();
        return new ColumnFacts(column.Id, column.Name, column.Type)
        {
            IsMasked = column.IsMasked,
            Collation = CollationOf(column.Collation ?? (element == "name" ? "pg_catalog.\"C\"" : null)),
            Enum = labels.Count > 0 && SqlNames.Split(element) is [var schema, var name]
                ? new NamedType(schema, name)
                {
                    Labels = labels.ConvertAll(label => label.Text),
                    LabelIds = labels.ConvertAll(label => label.Id),
                }
                : null,
        };
    }

    /// <summary>The database may have dropped it since.</summary>
    private CollationFacts? CollationOf(string? quoted) => quoted is null || IsNamed(quoted, "pg_catalog", "default")
        ? null
        : facts.Collations.FirstOrDefault(it => IsNamed(quoted, it.Schema, it.Name))
            ?? new CollationFacts(Schema: "", quoted, Provider: "unknown", quoted);
}
