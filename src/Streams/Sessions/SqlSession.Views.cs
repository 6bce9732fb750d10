using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

public sealed partial class SqlSession
{
    /// <summary>An object can be changed by its owner, and by users who may do that to its topics.</summary>
    private async Task RequireOwnerAsync(
        CatalogEntry entry, Catalog catalog, TopicOperation operation, CancellationToken cancellation)
    {
        if (entry.Owner != caller.User && !await MayAsync(operation, entry, catalog, cancellation))
            throw new SqlException(SqlState.InsufficientPrivilege,
                $"must be the owner of \"{entry.Name}\", or have the permission {operation} on its topics");
    }

    private async Task<SqlResult> DropAsync(DropStatement statement, CancellationToken cancellation)
    {
        var (name, result) = (statement.Name, new SqlResult($"DROP {Words(statement.Kind)}"));
        if (statement.IfExists && !(await engine.CatalogAsync(cancellation)).Entries.ContainsKey($"{name}"))
        {
            Notice($"relation \"{name}\" does not exist, skipping");
            return result;
        }
        var (dropped, before) = (new List<CatalogEntry>(), Catalog.Empty);
        await engine.ChangeAsync(async catalog =>
        {
            var entry = (before = catalog).Require(name);
            if (entry.Kind != statement.Kind
                && !(entry.Kind == ObjectKind.MaterializedView && statement.Kind < entry.Kind))
                throw new SqlException(SqlState.WrongObjectType,
                    $"\"{name}\" is not a {Words(statement.Kind).ToLowerInvariant()}", name.At)
                {
                    Hint = $"Use DROP {Words(entry.Kind)}.",
                };
            dropped = [entry];
            for (var i = 0; i < dropped.Count; i++)
                dropped.AddRange(catalog.DependentsOf(dropped[i].Name).Except(dropped).ToList());
            if (dropped.Count > 1 && !statement.Cascades)
                throw new SqlException(SqlState.DependentObjects,
                    $"cannot drop \"{name}\" because \"{dropped[1].Name}\" depends on it", name.At)
                {
                    Hint = "Add CASCADE to drop the dependent objects too.",
                };
            foreach (var each in dropped.Where(it => it.Kind is not (ObjectKind.Sink or ObjectKind.Source)))
                await RequireOwnerAsync(each, catalog, TopicOperation.Delete, cancellation);
            foreach (var each in dropped.Where(it => it.Kind is ObjectKind.Sink or ObjectKind.Source))
                await Connectors(statement).DeleteAsync(each.Name);
            return dropped.Aggregate(catalog, (rest, each) => rest.With(each.Name, null));
        }, cancellation);
        dropped.Skip(1).ToList().ForEach(each => Notice($"drop cascades to \"{each.Name}\""));
        foreach (var query in dropped.Where(entry => entry.IsContinuous))
            await DeleteTopicsAsync(query, before);
        return result;
    }

    /// <summary>Deletes the topics of a query that has left the catalog. The target of an INSERT stays.</summary>
    private async Task DeleteTopicsAsync(CatalogEntry query, Catalog before)
    {
        await FenceAsync(query);
        string[] own = before.RelationOf(query).Topic is { } topic ? [topic, topic + ViewWriter.DroppedSuffix] : [];
        foreach (var each in own.Append(query.Changelog).Append(query.Previous?.Changelog).OfType<string>())
            await engine.Server.DeleteTopicAsync(each, CancellationToken.None);
    }

    private async Task<SqlResult> PauseAsync(PauseStatement statement, CancellationToken cancellation)
    {
        var changed = await engine.ChangeAsync(async catalog =>
        {
            var entry = catalog.Require(statement.Name);
            if (!entry.IsContinuous)
                throw new SqlException(SqlState.WrongObjectType,
                    $"\"{entry.Name}\" is not a materialized view or a continuous INSERT", statement.Name.At);
            await RequireOwnerAsync(entry, catalog, TopicOperation.Write, cancellation);
            return catalog.With(entry.Name, entry with { IsPaused = statement.Pauses });
        }, cancellation);
        if (statement.Pauses)
            await FenceAsync(changed.Require(statement.Name));
        return new SqlResult(statement.Pauses ? "PAUSE" : "RESUME");
    }

    /// <summary>Ends what a view's writer on another node, or on one that crashed, has left open.</summary>
    private Task FenceAsync(CatalogEntry view) => Topics.Blocking(() =>
    {
        foreach (var each in new[] { view, view.Previous }.OfType<CatalogEntry>())
            ViewWriter.Fence(engine.Server, each, engine.Host.Log, CancellationToken.None);
    });

    /// <summary>A view that cannot run gets a warning, so that it does not stop the scripts of other users.</summary>
    private async Task<SqlResult> FlushAsync(Catalog catalog, CancellationToken cancellation)
    {
        var done = new HashSet<string>();
        var visible = (await ObjectsAsync(cancellation)).Select(it => it.Entry.Name).ToHashSet();
        foreach (var entry in catalog.Entries.Values.Where(it => it.IsContinuous && visible.Contains(it.Name)))
            await AfterInputsAsync(entry);
        return new SqlResult("FLUSH");

        async Task AfterInputsAsync(CatalogEntry query)
        {
            if (!done.Add(query.Name))
                return;
            foreach (var writer in catalog.WritersFor(query))
                await AfterInputsAsync(writer);
            if (await CatchUpAsync(query, catalog, visible.Contains(query.Name), cancellation) is { } error
                && visible.Contains(query.Name))
                Notice(error.Message);
        }
    }

    /// <summary>Waits until a view's topic reflects what its inputs hold now, unless it is not meant to run.</summary>
    /// <exception cref="SqlException">The view has failed.</exception>
    private async Task AwaitViewAsync(CatalogEntry view, Catalog catalog, CancellationToken cancellation)
    {
        if (await CatchUpAsync(view, catalog, reportsWaits: true, cancellation) is { } error)
            throw error;
    }

    /// <summary>Returns the view's error if it cannot catch up without a user's help.</summary>
    private async Task<SqlException?> CatchUpAsync(
        CatalogEntry view, Catalog catalog, bool reportsWaits, CancellationToken cancellation)
    {
        var (relation, ends) = (catalog.RelationOf(view), new List<(string Input, int Partition, long End)>());
        foreach (var input in relation.Plan!.Inputs)
        {
            var offsets = await engine.Server.OffsetsAsync(input.Topic!, OffsetSpec.LastStable, cancellation);
            ends.AddRange(offsets.Select(end => (input.Name, end.Key, end.Value)));
        }
        var began = engine.Host.Time.GetTimestamp();
        for (string? reported = null; ;)
        {
            var changed = engine.Supervisor.Changed;
            var now = engine.Catalog.Current.Entries.GetValueOrDefault(view.Name);
            if (now?.Failure is { } failure && failure.Id == view.Id)
                return Failed(failure.State, failure.Message);
            if (now is not { IsPaused: false, Engine: null } || now.Id != view.Id)
                return null;
            var status = await StatusOfAsync(now, relation, cancellation);
            if (status is { State: QueryState.Failed } or { ErrorState: SqlState.InsufficientPrivilege })
                return Failed(status.ErrorState!, status.Message!);
            var isDone = status.State == QueryState.Running && ends.TrueForAll(
                it => status.Offsets.GetValueOrDefault(it.Input)?.GetValueOrDefault(it.Partition) >= it.End);

            // The first status may be older than the records that the caller has just written.
            if (reportsWaits && status.Message is { } message && message != reported
                && (isDone || engine.Host.Time.GetElapsedTime(began) > TimeSpan.FromSeconds(2)))
                Notice($"view \"{view.Name}\": {reported = message}");
            if (isDone)
                break;
            await changed.WaitAsync(cancellation);
        }
        await engine.Server.AwaitMarkersAsync(relation.OutputTopic!, cancellation);
        await engine.Server.AwaitMarkersAsync(relation.OutputTopic + ViewWriter.DroppedSuffix, cancellation);
        return null;

        SqlException Failed(string state, string message) => new(state, $"view \"{view.Name}\" has failed: {message}");
    }
}
