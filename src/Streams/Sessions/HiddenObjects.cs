using Millrace.Streams.Binding;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Keeps what a user may not describe out of errors and hints. A statement that names such an object gets one denial,
/// whatever else is wrong with it.
/// </summary>
internal sealed class HiddenObjects(SessionContext session)
{
    /// <summary>Releases the result or the error of binding only if the user may describe each relation it used.
    /// </summary>
    /// <param name="bind">Has no side effect. It returns null if it does not apply to the statement.</param>
    public async Task<T> BindAsync<T>(
        Catalog catalog, BindContext context, Func<BindContext, T> bind, CancellationToken cancellation)
    {
        if (session.Caller.User is null)
            return bind(context);
        var used = new List<Name>();
        T bound;
        try
        {
            bound = bind(context with { Find = Find });
        }
        catch (SqlException)
        {
            await RequireAsync(used, catalog, cancellation);
            throw;
        }
        if (bound is not null)
            await RequireAsync(used, catalog, cancellation);
        return bound;

        Relation? Find(Name name)
        {
            used.Add(name);
            return context.Find(name);
        }
    }

    public Task<QueryPlan> PlanAsync(
        Query query, Emit emit, Catalog catalog, BindContext context, CancellationToken cancellation) =>
        BindAsync(catalog, context, it => Binder.Plan(query, emit, it), cancellation);

    /// <summary>Checks the object that a statement acts on. Its owner can change it without rights on its topics.
    /// </summary>
    public async Task RequireSubjectAsync(Statement statement, Catalog catalog, CancellationToken cancellation)
    {
        if (SubjectOf(statement) is not { } name || catalog.Find($"{name}") is not { } entry)
            return;
        var hasConnectorsRights = entry.Kind == ObjectKind.Sink && statement is DropStatement { Kind: ObjectKind.Sink };
        if (entry.Owner != session.Caller.User && !hasConnectorsRights)
            await RequireAsync([name], catalog, cancellation);
    }

    /// <summary>Runs a statement. Its error then suggests and names only the objects that the user may see.</summary>
    public async Task<T> GuardAsync<T>(Statement statement, Func<Task<T>> run, CancellationToken cancellation)
    {
        try
        {
            return await run();
        }
        catch (SqlException e) when (session.Caller.User is not null
            && e is { State: SqlState.UndefinedTable, UnknownName: { } name })
        {
            var visible = (await session.Permissions.ObjectsAsync(cancellation)).Select(it => it.Entry.Name);
            throw SqlException.Unknown(e.State, "relation", name, visible, e.At);
        }
        catch (SqlException e) when (session.Caller.User is not null
            && e.State is SqlState.DependentObjects or SqlState.DuplicateTable or SqlState.InsufficientPrivilege
                or SqlState.InvalidDefinition)
        {
            throw await WithoutHiddenNamesAsync(e, statement, cancellation);
        }
    }

    private static Name? SubjectOf(Statement statement) => statement switch
    {
        DropStatement it => it.Name,
        RenameStatement it => it.Name,
        PauseStatement it => it.Name,
        AlterTable it => it.Name,
        AlterView it => it.Name,
        ExportView it => it.Name,
        AlterSource it => it.Name,
        VerifySource it => it.Name,
        CreateIndex it => it.View,
        CreateConnector it => it.From,
        CreateView { OrReplace: true } it => it.Name,
        CreateFunction { OrReplace: true } it => it.Name,
        _ => null,
    };

    private async Task RequireAsync(List<Name> names, Catalog catalog, CancellationToken cancellation)
    {
        foreach (var name in names.DistinctBy(it => $"{it}"))
        {
            // A view of constants has no topic on which a permission could be granted.
            if (catalog.Find($"{name}") is { } entry && Permissions.TopicsOf(entry, catalog).Count > 0)
                await session.Permissions.DescribableAsync(name, catalog, cancellation);
        }
    }

    /// <summary>An error can name objects that the statement does not, such as the views that depend on its own.
    /// </summary>
    private async Task<SqlException> WithoutHiddenNamesAsync(
        SqlException error, Statement statement, CancellationToken cancellation)
    {
        const string Unnamed = "an object that you may not describe";
        var catalog = session.Engine.Catalog.Current;
        foreach (var entry in catalog.Entries.Values.Where(it => it.Kind != ObjectKind.Schema))
        {
            var quoted = $"\"{entry.Name}\"";
            var isDisclosed = error.Message.Contains(quoted, StringComparison.Ordinal)
                && !statement.Text.Contains(entry.LocalName, StringComparison.OrdinalIgnoreCase);
            if (!isDisclosed || await session.Permissions.MayDescribeAsync(entry, catalog, cancellation))
                continue;
            var message = error.Message.Replace(quoted, Unnamed, StringComparison.Ordinal);
            error = new SqlException(error.State, message, error.At)
            {
                Hint = error.Hint?.Replace(quoted, "that object", StringComparison.Ordinal),
            };
        }
        return error;
    }
}
