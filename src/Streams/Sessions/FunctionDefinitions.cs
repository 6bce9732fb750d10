using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE FUNCTION. Like a view that is not materialized, a function reads with its caller's rights.</summary>
internal sealed class FunctionDefinitions(SessionContext session)
{
    /// <summary>Completes the name in a statement that gives a function without its parameters.</summary>
    public static Statement WithSignature(Statement statement, Catalog catalog)
    {
        return statement switch
        {
            DropStatement it => it with { Name = Completed(it.Name) },
            DescribeStatement it => it with { Name = Completed(it.Name) },
            _ => statement,
        };

        Name Completed(Name name) => catalog.Overloads[$"{name}"].ToList() switch
        {
            [] => name,
            [var only] => name with { Target = only.Name },
            _ => throw new SqlException(SqlState.AmbiguousFunction, $"there are several functions {name}", name.At)
            {
                Hint = "Add the types of its parameters, which SHOW FUNCTIONS lists.",
            },
        };
    }

    /// <param name="replacement">Null for a new function.</param>
    public async Task<CatalogEntry> DefineAsync(CreateFunction function, CatalogEntry entry, Replacement? replacement,
        Catalog catalog, CancellationToken cancellation)
    {
        // A new function is visible to its own body, so that recursion is refused as such.
        var visible = replacement is null ? catalog.With(entry.Name, entry) : catalog;
        var relation = await session.Hidden.BindAsync(
            visible, visible.Context, context => Definitions.Of(function, entry, context), cancellation);
        var read = relation.Uses.Select(name => catalog.RelationOf(catalog.Entries[name]));
        await session.Permissions.RequireAsync(
            TopicOperation.Read, read.Where(it => it.Topic is not null), cancellation);
        if (replacement is not null)
        {
            await session.Permissions.RequireOwnerAsync(replacement.Old, catalog, TopicOperation.Write, cancellation);
            replacement.CheckOrder(relation);
            RequireSameInterface(Catalog.FunctionOf(replacement.Old), function);
        }
        RequireSameCalls(function, entry, catalog);
        foreach (var clause in function.Ignored)
            session.Notice($"{clause} has no effect: a function is a part of the query that calls it");
        if (Functions.Names.Contains(function.BareName))
            session.Notice($"{function.BareName} is also built in, which comes first unless a call names the schema");
        return entry;
    }

    private static void RequireSameInterface(CreateFunction old, CreateFunction function)
    {
        var keepsParameters = old.Parameters.Zip(function.Parameters, IsKept).All(isKept => isKept);
        if (!keepsParameters || old.ReturnsSet != function.ReturnsSet || !old.Results.SequenceEqual(function.Results))
            throw new SqlException(SqlState.InvalidFunction,
                $"cannot replace \"{function.Name}\": it must keep its result, its parameters' names and defaults",
                function.Name.At)
            {
                Hint = "Drop it first.",
            };

        static bool IsKept(FunctionParameter was, FunctionParameter now) => (was.Name == "" || was.Name == now.Name)
            && (was.Default is null || now.Default is not null) && was.IsVariadic == now.IsVariadic;
    }

    /// <summary>Stored queries are bound again at each start, and must then find the same functions.</summary>
    private static void RequireSameCalls(CreateFunction function, CatalogEntry entry, Catalog catalog)
    {
        var after = catalog.With(entry.Name, entry).Unplanned();
        var others = catalog.Entries.Values.Where(it => it.HasQuery && it.Name != entry.Name
            && (Mentions(it) || catalog.RelationOf(it).Uses.Any(name => Mentions(catalog.Entries[name]))));
        if (others.FirstOrDefault(IsChanged) is { } caller)
            throw new SqlException(SqlState.DependentObjects,
                $"function {entry.Name} would change the meaning of a call in \"{caller.Name}\"", function.Name.At)
            {
                Hint = $"Give it another name, or cast the arguments in \"{caller.Name}\" to the types that it means.",
            };

        bool Mentions(CatalogEntry other) => other.Sql.Contains(function.BareName, StringComparison.OrdinalIgnoreCase);

        bool IsChanged(CatalogEntry other)
        {
            var was = catalog.RelationOf(other);
            try
            {
                return was.Problem is null && !was.Uses.Contains(entry.Name)
                    && OutlineOf(was) != OutlineOf(after.RelationOf(other));
            }
            catch (SqlException)
            {
                return true;
            }
        }
    }

    private static string OutlineOf(Relation query) => string.Join('\n',
    [
        .. query.Uses, .. query.Columns.Select(column => column.Name), query.Problem?.Message,
        query.Plan is { } plan ? UndeclaredState.ShapeOf(plan) : null,
    ]);
}
