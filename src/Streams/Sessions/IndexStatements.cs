using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE INDEX, DROP INDEX and SHOW INDEXES. An index is part of its view's entry.</summary>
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
        await session.Engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(statement.View);
            await session.Permissions.RequireOwnerAsync(entry, catalog, TopicOperation.Write, cancellation);
            var columns = ColumnsOf(statement, catalog.RelationOf(entry), catalog);
            var stem = $"{statement.View.Text}_{string.Join('_', columns)}_idx";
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
            return With(catalog, entry, [.. entry.Indexes ?? [], new ViewIndex(name, columns)]);
        }, cancellation);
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
            Datum.Of(index.Name), Datum.Of(view.Name), Datum.Of(string.Join(", ", index.Columns)),
            Datum.Of(session.Engine.Replicas.LookupsOf(view, index)),
        });

    private static CatalogEntry? ViewOf(string index, Catalog catalog) =>
        catalog.Entries.Values.FirstOrDefault(entry => entry.Indexes?.Any(it => it.Name == index) == true);

    private static Catalog With(Catalog catalog, CatalogEntry view, List<ViewIndex> indexes) => view.Previous is null
        ? catalog.With(view.Name, view with { Indexes = indexes.Count > 0 ? indexes : null })
        : throw new SqlException(SqlState.NotInPrerequisiteState, $"\"{view.Name}\" is being replaced")
        {
            Hint = "Change its indexes when that has ended.",
        };

    private static List<string> ColumnsOf(CreateIndex statement, Relation view, Catalog catalog)
    {
        if (view is not { Kind: ObjectKind.MaterializedView, Key: not null })
            throw new SqlException(
                SqlState.WrongObjectType, $"\"{view.Name}\" is not an updating materialized view", statement.View.At)
            {
                Hint = "Only those are kept for lookups. Create one over a table, and index that.",
            };
        return [.. statement.Columns.Select(name =>
        {
            var term = new Term(TermKind.Name, name.Text, name.At);
            var column = view.Columns[Binder.Bind(term, view.Columns, catalog.Context).Index];
            return HasOneForm(column.Type) ? column.Name : throw SqlException.Unsupported(
                $"an index on type {column.Type}", name.At, "Cast the column to an integer or to text in the view.");
        }).Distinct()];
    }

    /// <summary>Whether values are equal only if their bytes are, which a lookup relies on.</summary>
    private static bool HasOneForm(SqlType type) => type.IsInteger || type.IsTimestamp || type is
    { Kind: TypeKind.Boolean or TypeKind.Bytea or TypeKind.Uuid or TypeKind.Date or TypeKind.Time }
        or { Kind: TypeKind.Text, IsPadded: false };
}
