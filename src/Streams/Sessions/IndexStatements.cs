using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Serving;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE INDEX, DROP INDEX and SHOW INDEXES. An index is part of its relation's entry.</summary>
internal sealed class IndexStatements(SessionContext session)
{
    private const int MaxIndexes = 16;

    public static List<Column> Columns =>
    [
        new("name", SqlType.Text), new("view", SqlType.Text), new("columns", SqlType.Text),
        new("lookups", SqlType.BigInt),
    ];

    public async Task<SqlResult> CreateAsync(CreateIndex statement, CancellationToken cancellation)
    {
        var changed = await session.Engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(statement.View);
            await session.Permissions.RequireOwnerAsync(entry, catalog, TopicOperation.Write, cancellation);
            var index = IndexOf(statement, catalog.RelationOf(entry), catalog);
            var stem = $"{statement.View.Text}_{string.Join('_', index.Columns)}_idx";
            var name = statement.Name?.Text ?? Enumerable.Range(0, int.MaxValue)
                .Select(number => number == 0 ? stem : $"{stem}{number}").First(it => ViewOf(it, catalog) is null);
            if (ViewOf(name, catalog) is not null)
            {
                if (!statement.IfNotExists)
                    throw new SqlException(
                        SqlState.DuplicateTable, $"index \"{name}\" already exists", statement.Name!.At);
                session.Notice($"index \"{name}\" already exists, skipping");
                return catalog;
            }
            if (entry.Indexes?.Count >= MaxIndexes)
                throw new SqlException(
                    SqlState.LimitExceeded, $"a view can have at most {MaxIndexes} indexes", statement.At);
            return With(catalog, entry, [.. entry.Indexes ?? [], index with { Name = name }]);
        }, cancellation);
        var indexed = changed.Require(statement.View);
        WarnOfUnusedClauses(statement, changed.RelationOf(indexed));
        await BuildAsync(indexed, changed, cancellation);
        return new SqlResult("CREATE INDEX");
    }

    public async Task<SqlResult> DropAsync(DropIndex statement, CancellationToken cancellation)
    {
        var (name, at) = statement.Name;
        await session.Engine.ChangeAsync(async catalog =>
        {
            if (ViewOf(name, catalog) is { } view)
            {
                await session.Permissions.RequireOwnerAsync(view, catalog, TopicOperation.Write, cancellation);
                return With(catalog, view, [.. view.Indexes!.Where(index => index.Name != name)]);
            }
            if (!statement.IfExists)
                throw new SqlException(SqlState.UndefinedObject, $"index \"{name}\" does not exist", at);
            session.Notice($"index \"{name}\" does not exist, skipping");
            return catalog;
        }, cancellation);
        return new SqlResult("DROP INDEX");
    }

    public async Task<SqlResult> ShowAsync(CancellationToken cancellation) => SqlResult.Of("SHOW", Columns,
        from view in (await session.Permissions.ObjectsAsync(cancellation)).Select(it => it.Entry)
        from index in view.Indexes ?? []
        select new[]
        {
            Datum.Of(index.Name), Datum.Of(view.Name), Datum.Of(Describe(index)),
            Datum.Of(session.Engine.Replicas.LookupsOf(view, index) + session.Engine.Indexes.LookupsOf(view, index)),
        });

    public static CatalogEntry? ViewOf(string index, Catalog catalog) =>
        catalog.Entries.Values.FirstOrDefault(entry => entry.Indexes?.Any(it => it.Name == index) == true);

    private static Catalog With(Catalog catalog, CatalogEntry view, List<ViewIndex> indexes) => view.Previous is null
        ? catalog.With(view.Name, view with { Indexes = indexes.Count > 0 ? indexes : null })
        : throw new SqlException(SqlState.NotInPrerequisiteState, $"\"{view.Name}\" is being replaced")
        {
            Hint = "Change its indexes when that has ended.",
        };

    private static string Describe(ViewIndex index) =>
        string.Join(", ", index.AllParts().Zip(index.Columns, (part, column) => part.Describe(column)));

    /// <summary>Returns the index without its name.</summary>
    public static ViewIndex IndexOf(CreateIndex statement, Relation view, Catalog catalog)
    {
        if (view is not ({ Kind: ObjectKind.MaterializedView, Key: not null } or { Source: not null, Topic: not null }))
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{view.Name}\" is not an updating materialized view or a source's table", statement.View.At)
            {
                Hint = "Only those are kept for lookups. Create one over a table, and index that.",
            };
        var keys = statement.Keys.Select(key => PartOf(key, view, catalog)).Distinct().ToList();
        return new ViewIndex("", keys.ConvertAll(it => it.Column)) { Parts = keys.ConvertAll(it => it.Part) };
    }

    private static (string Column, IndexPart Part) PartOf(IndexedTerm key, Relation view, Catalog catalog)
    {
        var (term, isDescending, nullsFirst) = key.Order;
        var value = Binder.Bind(term, view.Columns, catalog.Context);
        var isColumn = value.Kind == ExprKind.Column;
        if (value.Columns.Distinct().ToList() is not [var column]
            || !(isColumn || (view.Source is not null && value.Descendants.All(NeverFails))))
            throw SqlException.Unsupported("an index on this expression", term.At, "Compute it in a view.");
        if (view.Source is null ? !HasOneForm(value.Type) : !KeyPart.Supports(value.Type))
            throw SqlException.Unsupported(
                $"an index on type {value.Type}", term.At, "Cast the column to an integer or to text in the view.");
        return (view.Columns[column].Name, new IndexPart(isColumn ? null : key.Text, isDescending, nullsFirst));
    }

    /// <summary>An index would lack the rows for which its expression fails.</summary>
    private static bool NeverFails(Expr part) => part is { Kind: not ExprKind.Call }
        or { Name: "lower" or "upper" or "btrim" or "coalesce" or "->" or "->>" or "#>>" or Collations.ClauseName }
        or { Name: "cast", Type: { Kind: TypeKind.Text, Labels: null }, Args: [{ Type.Kind: TypeKind.Text }] };

    private void WarnOfUnusedClauses(CreateIndex statement, Relation view)
    {
        var columns = statement.Keys.Select(key => key.Order.Term).Where(term => term.Kind == TermKind.Name)
            .Select(term => term.Text).ToHashSet();
        var hasKey = view is { HasCopies: false, Key: { } key } && key.All(i => columns.Contains(view.Columns[i].Name));
        if (statement.IsUnique && !hasKey)
            session.Notice($"UNIQUE is not enforced, because the index lacks the key of \"{view.Name}\""
                + (view.Plan is null ? "" : ". To have it checked, create the view WITH (key = '...')"));
        if (statement.IsPartial)
            session.Notice("the index has all rows, because WHERE has no effect on an index");
    }

    /// <summary>Builds a stored relation's indexes on this node. Another node builds each at its first use.</summary>
    private async Task BuildAsync(CatalogEntry entry, Catalog catalog, CancellationToken cancellation)
    {
        using var snapshot = new Snapshot();
        if (entry.Source is null || session.Moments.TryTake(snapshot, catalog.Entries[entry.Source]) is not { } moment
            || !moment.Relations.TryGetValue(entry.StoreId, out var stored))
            return;
        var relation = snapshot.Over(catalog).RelationOf(entry);
        foreach (var order in RowOrder.Of(relation, stored, catalog))
        {
            if (order is { Name: { } name, Index: { } exprs })
                await Topics.Blocking(
                    () => session.Engine.Indexes.Claim(relation, name, exprs, moment, cancellation).Dispose());
        }
    }

    /// <summary>Whether values are equal only if their bytes are, which a view over topics needs.</summary>
    private static bool HasOneForm(SqlType type) => type.IsInteger || type.IsTimestamp || type is
    { Kind: TypeKind.Boolean or TypeKind.Bytea or TypeKind.Uuid or TypeKind.Date or TypeKind.Time }
        or { Kind: TypeKind.Text, IsPadded: false };
}
