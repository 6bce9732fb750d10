using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>DROP.</summary>
internal sealed class DropStatements(SessionContext session)
{
    public async Task<SqlResult> DropAsync(DropStatement statement, CancellationToken cancellation)
    {
        var name = statement.Name;
        var result = new SqlResult($"DROP {statement.Kind.Keywords()}");
        if (statement.IfExists && !(await session.Engine.CatalogAsync(cancellation)).Entries.ContainsKey($"{name}"))
        {
            session.Notice($"relation \"{name}\" does not exist, skipping");
            return result;
        }
        var dropped = new List<CatalogEntry>();
        var before = Catalog.Empty;
        await session.Engine.ChangeAsync(async catalog =>
        {
            dropped = await CheckAsync(statement, before = catalog, cancellation);
            foreach (var each in dropped.Where(it => it.Kind is ObjectKind.Sink or ObjectKind.Source))
                await DeleteConnectorAsync(each, catalog, session.Permissions.Connectors(statement), cancellation);
            return WithoutEmptySchemas(dropped.Aggregate(catalog, (rest, each) => rest.With(each.Name, null)));
        }, cancellation);
        dropped.Skip(1).ToList().ForEach(each => session.Inform($"drop cascades to \"{each.Name}\""));
        foreach (var query in dropped.Where(entry => entry.IsContinuous || entry.Capture is not null))
            await session.Lifecycle.DeleteTopicsAsync(query, before);
        if (dropped[0].Capture is not null)
            await ForgetAsync(dropped[0], session.Permissions.Connectors(statement));
        return result;
    }

    /// <summary>Returns the objects that a statement drops.</summary>
    public async Task<List<CatalogEntry>> CheckAsync(
        DropStatement statement, Catalog catalog, CancellationToken cancellation)
    {
        var name = statement.Name;
        var entry = catalog.Require(name);
        if (entry.Kind != statement.Kind
            && !(entry.Kind == ObjectKind.MaterializedView && statement.Kind < entry.Kind))
            throw new SqlException(SqlState.WrongObjectType,
                $"\"{name}\" is not a {statement.Kind.Keywords().ToLowerInvariant()}", name.At)
            {
                Hint = $"Use DROP {entry.Kind.Keywords()}.",
            };
        var dropped = catalog.WithDependents(entry);
        if (dropped.Skip(1).FirstOrDefault(it => it.CapturedTable is null) is { } dependent && !statement.Cascades)
            throw new SqlException(SqlState.DependentObjects,
                $"cannot drop \"{name}\" because \"{dependent.Name}\" depends on it", name.At)
            {
                Hint = session.IsRehearsal ? "Delete both, or keep both."
                    : "Add CASCADE to drop the dependent objects too.",
            };
        foreach (var each in dropped.Where(it => it.Kind is not (ObjectKind.Sink or ObjectKind.Source)))
            await session.Permissions.RequireOwnerAsync(each, catalog, TopicOperation.Delete, cancellation);
        return dropped;
    }

    private static Catalog WithoutEmptySchemas(Catalog catalog)
    {
        var used = catalog.Entries.Values.Where(it => it.Kind != ObjectKind.Schema).Select(it => it.Schema).ToHashSet();
        return catalog.Entries.Values.Where(it => it.IsImplicit && !used.Contains(it.Schema))
            .Aggregate(catalog, (rest, schema) => rest.With(schema.Name, null));
    }

    private async Task ForgetAsync(CatalogEntry source, ISqlConnectors connectors)
    {
        try
        {
            await connectors.ForgetAsync(source);
        }
        catch (SqlException e)
        {
            session.Notice($"connector {source.Connector} may keep its journal for the dropped source: {e.Message}");
        }
    }

    /// <summary>A capture goes with its last user. Tables that were declared by hand on its topics count too.</summary>
    private async Task DeleteConnectorAsync(
        CatalogEntry entry, Catalog catalog, ISqlConnectors connectors, CancellationToken cancellation)
    {
        if (entry.Capture is null)
        {
            await connectors.DeleteAsync(entry.Name);
            return;
        }
        var user = catalog.Entries.Values.FirstOrDefault(other => other.Name != entry.Name && other.Input != entry.Name
            && (other.Capture?.Connector ?? catalog.RelationOf(other).Connector()?.Name) == entry.Connector);
        if (user is not null && !await session.Permissions.MayDescribeAsync(user, catalog, cancellation))
            session.Inform($"connector {entry.Connector} continues, because another object uses it");
        else if (user is not null)
            session.Inform($"connector {entry.Connector} continues, because \"{user.Name}\" uses it");
        else if (await connectors.ReleaseCaptureAsync(entry.Connector) is { } sink)
            session.Inform($"connector {entry.Connector} continues, because {sink} uses it");
    }
}
