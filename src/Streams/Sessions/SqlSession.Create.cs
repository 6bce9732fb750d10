using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

public sealed partial class SqlSession
{
    private const int MaxObjects = 1000;

    private static string Words(ObjectKind kind) =>
        kind == ObjectKind.MaterializedView ? "MATERIALIZED VIEW" : kind.ToString().ToUpperInvariant();

    private async Task<SqlResult> CreateAsync(CreateStatement statement, CancellationToken cancellation)
    {
        var (name, result) = (statement.Name, new SqlResult($"CREATE {Words(statement.Kind)}"));
        if (name.Schema is not null)
            throw SqlException.Unsupported("a schema other than public", name.At,
                "Put a name that has dots in quotes.");
        if (statement is { OrReplace: true } and not CreateView)
            throw SqlException.Unsupported($"CREATE OR REPLACE {Words(statement.Kind)}", statement.At);
        if (statement.IfNotExists && (await engine.CatalogAsync(cancellation)).Entries.ContainsKey(name.Text))
        {
            Notice($"relation \"{name}\" already exists, skipping");
            return result;
        }
        var draft = new CatalogEntry(name.Text, statement.Kind, statement.Text, "")
        {
            Owner = caller.User,
            Rules = CatalogEntry.ExactRules,
        };
        var entry = await StoreAsync(
            (catalog, id, undo) => DefineAsync(statement, draft with { Id = id }, catalog, undo, cancellation),
            cancellation);
        if (entry.IsContinuous)
            await AwaitCreatedAsync(entry, cancellation);
        return result;
    }

    /// <summary>Adds an object to the catalog, or else removes what was created for it.</summary>
    /// <param name="define">
    /// Gets the catalog, the object's id and the steps that undo its work. It is called again if another node has
    /// changed the catalog meanwhile.
    /// </param>
    private async Task<CatalogEntry> StoreAsync(
        Func<Catalog, string, List<Func<Task>>, Task<CatalogEntry>> define, CancellationToken cancellation)
    {
        var (id, undo) = (CatalogEntry.NewId(), new List<Func<Task>>());
        CatalogEntry entry = null!;
        try
        {
            await engine.ChangeAsync(async before =>
            {
                entry = await define(before, id, undo);
                return before.With(entry.Name, entry);
            }, cancellation);
            return entry;
        }
        catch when (undo.Count > 0)
        {
            // The commit may have succeeded although its response was lost. An empty change completes it.
            var stored = await engine.ChangeAsync(Task.FromResult, CancellationToken.None);
            if (stored.Entries.Values.All(it => it.Id != id))
                await Task.WhenAll(undo.Select(step => step()));
            throw;
        }
    }

    /// <summary>Checks a definition, and creates what it needs unless an earlier call has.</summary>
    private async Task<CatalogEntry> DefineAsync(CreateStatement statement, CatalogEntry entry, Catalog catalog,
        List<Func<Task>> undo, CancellationToken cancellation)
    {
        var old = catalog.Entries.GetValueOrDefault(entry.Name);
        if (old is not null && !(statement.OrReplace && old.Kind == entry.Kind))
            throw new SqlException(
                SqlState.DuplicateTable, $"relation \"{entry.Name}\" already exists", statement.Name.At);
        if (old is null)
            RequireFreePlace(catalog, statement.At);
        if (statement is CreateConnector connector)
            return await DefineConnectorAsync(connector, entry, catalog, undo, cancellation);
        if (statement is CreateRelation declared)
            return await DeclareAsync(declared, entry, catalog, cancellation);
        var relation = catalog.Define(statement, entry);
        RequireModels(relation.Plan);
        var read = relation.Plan?.Inputs ?? relation.Uses.Select(it => catalog.RelationOf(catalog.Entries[it]));
        await RequireAsync(TopicOperation.Read, read.Where(it => it.Topic is not null), cancellation);
        if (old is not null)
        {
            await RequireOwnerAsync(old, catalog, TopicOperation.Write, cancellation);
            CheckReplacement(old, entry, relation, catalog, statement.Name.At);
        }
        if (relation.Plan is not { } plan)
            return entry;
        RequireNoLoop(entry, catalog, statement.Name.At);
        var isFirstCall = undo.Count == 0;
        if (old is not null && relation is { Key: not null, AllowsPartial: false })
            await RequireWholeTablesAsync(plan, statement.Name, cancellation);
        if (isFirstCall && old is null)
            await RequireFreeTopicAsync(relation, catalog, statement.Name.At, cancellation);

        // The topic stays, so its records keep the form that its consumers know.
        entry = await CreateChangelogAsync(entry with { Previous = old, Rules = (old ?? entry).Rules },
            plan.Inputs.Append(relation).Select(it => it.Topic!), undo, cancellation);
        if (isFirstCall)
        {
            var isRebuilt = old is not null && relation.Key is not null;
            await WarnOfInputsAsync(plan, catalog, cancellation, isRebuilt);
            await CreateViewTopicAsync(entry, relation, statement.Name.At, undo, cancellation);
            if (statement is CreateView { IsWrittenAsStream: true } && relation.Key is not null)
                Notice($"\"{entry.Name}\" is no stream: its rows change when those of its inputs do. To join each "
                    + "event with a table's row of that moment, write JOIN table FOR SYSTEM_TIME AS OF now()");
        }
        await RequireAsync(TopicOperation.Write, [relation], cancellation);
        return entry;
    }

    /// <summary>A replacement is built from the topics, so it would delete the rows that retention has removed there.
    /// </summary>
    private async Task RequireWholeTablesAsync(QueryPlan plan, Name view, CancellationToken cancellation)
    {
        foreach (var table in plan.Inputs.Where(input => input.Key is not null))
        {
            if (await HasLostRecordsAsync(table, cancellation))
                throw new SqlException(SqlState.NotInPrerequisiteState,
                    $"\"{view}\" would be computed again, but topic {table.Topic} has lost its first records", view.At)
                {
                    Hint = "Add WITH (allow_partial = true) to compute it from the records that remain. A new "
                        + "snapshot of the source completes them.",
                };
        }
    }

    private static void RequireFreePlace(Catalog catalog, Position at)
    {
        if (catalog.Entries.Count >= MaxObjects)
            throw new SqlException(SqlState.LimitExceeded, $"there can be at most {MaxObjects} objects", at);
    }

    /// <summary>Refuses a query whose rows would come back to it, directly or through other queries.</summary>
    private static void RequireNoLoop(CatalogEntry entry, Catalog catalog, Position at)
    {
        var (after, seen) = (catalog.With(entry.Name, entry), new HashSet<string>());
        for (var open = new Stack<CatalogEntry>([entry]); open.TryPop(out var next);)
        {
            foreach (var writer in after.WritersFor(next).Where(it => seen.Add(it.Name)))
                open.Push(writer);
        }
        if (seen.Contains(entry.Name))
            throw new SqlException(SqlState.InvalidDefinition,
                $"the query would read its own rows from topic {after.RelationOf(entry).OutputTopic}", at);
    }

    private static SqlException TopicInUse(string problem, Position at) => new(SqlState.DuplicateTable, problem, at)
    {
        Hint = "A view needs its own topic. Delete that one, or name another in WITH (topic = '...').",
    };

    /// <summary>The topics for dropped records and those of the engine are created only when they are needed.</summary>
    private async Task RequireFreeTopicAsync(
        Relation view, Catalog catalog, Position at, CancellationToken cancellation)
    {
        var (topic, dropped) = (view.Topic!, view.Topic + ViewWriter.DroppedSuffix);
        if (view.HasEngineTopic || catalog.Entries.Values.Any(
            it => it.IsContinuous && catalog.RelationOf(it).OutputTopic + ViewWriter.DroppedSuffix == topic))
            throw TopicInUse($"the name of topic {topic} is reserved", at);
        if (view.Plan!.Inputs.Any(input => input.Topic == dropped)
            || (await engine.Server.PartitionsAsync(dropped, cancellation)).Count > 0)
            throw TopicInUse($"topic {dropped} exists or is an input", at);
    }

    /// <summary>A replacement creates the topic only if it was deleted.</summary>
    private async Task CreateViewTopicAsync(
        CatalogEntry entry, Relation view, Position at, List<Func<Task>> undo, CancellationToken cancellation)
    {
        var topic = view.Topic!;
        if (entry.Previous is not null && (await engine.Server.PartitionsAsync(topic, cancellation)).Count > 0)
        {
            if (entry.IsEncrypted && !await engine.Server.IsAnyEncryptedAsync([topic], cancellation))
                Notice($"an input is encrypted and topic {topic} is not; set encryption.enable=true on it");
            return;
        }
        if (!await _router.CreateTopicAsync(topic, view.Key is not null, cancellation, isEncrypted: entry.IsEncrypted))
            throw TopicInUse($"topic {topic} exists", at);
        undo.Add(() => engine.Server.DeleteTopicAsync(topic, CancellationToken.None));
    }

    /// <summary>A query's state has the data of its topics, so it is encrypted if one of them is.</summary>
    private async Task<CatalogEntry> CreateChangelogAsync(
        CatalogEntry entry, IEnumerable<string> topics, List<Func<Task>> undo, CancellationToken cancellation)
    {
        var isEncrypted = await engine.Server.IsAnyEncryptedAsync(topics, cancellation);
        if (undo.Count == 0)
            undo.Add(() => engine.Server.DeleteTopicAsync(entry.Changelog, CancellationToken.None));
        await engine.Server.CreateTopicAsync(
            entry.Changelog, isCompacted: true, cancellation, isEncrypted: isEncrypted);
        return entry with { IsEncrypted = isEncrypted };
    }

    private static void CheckReplacement(
        CatalogEntry old, CatalogEntry entry, Relation view, Catalog catalog, Position at)
    {
        var (before, after) = (catalog.RelationOf(old), catalog.With(entry.Name, entry));
        var problem = old.Previous is not null ? "an earlier replacement is still in progress"
            : old.Engine is not null ? "another engine computes it"
            : Reaches(view, []) ? "it would depend on itself"
            : !before.Columns.SequenceEqual(view.Columns.Take(before.Columns.Count))
                ? "its columns must keep their names and types, and new ones must follow them"
            : before.Topic != view.Topic ? "its topic cannot change"
            : before.Encoding != view.Encoding || before.EmbedsSchemas != view.EmbedsSchemas
                ? "its format cannot change"
            : before.Key is null != view.Key is null ? "it cannot change between append-only and updating"
            : !(before.Key ?? []).SequenceEqual(view.Key ?? []) || before.HasCopies != view.HasCopies
                ? "its key cannot change"
            : null;
        if (problem is not null)
            throw new SqlException(SqlState.InvalidDefinition, $"cannot replace \"{entry.Name}\": {problem}", at);
        foreach (var other in catalog.Entries.Values.Where(it => it.Name != entry.Name))
        {
            var (was, now) = (catalog.RelationOf(other), after.RelationOf(other));
            if (was.Plan is not null && (UndeclaredState.ShapeOf(was.Plan) != UndeclaredState.ShapeOf(now.Plan!)
                || (was.Uses.Contains(entry.Name) && was.Plan.Inputs.All(input => input.Name != entry.Name))))
                throw new SqlException(SqlState.DependentObjects,
                    $"cannot replace \"{entry.Name}\": the state of \"{other.Name}\" depends on its definition", at)
                {
                    Hint = $"Drop \"{other.Name}\" first, and create it again afterwards.",
                };
        }

        bool Reaches(Relation from, HashSet<string> seen) =>
            from.Uses.Any(name =>
                name == entry.Name || (seen.Add(name) && Reaches(catalog.RelationOf(catalog.Entries[name]), seen)));
    }

    /// <summary>
    /// Waits until a new query has caught up, as PostgreSQL does. A view that fails meanwhile is removed, and a
    /// replacement is taken back. A continuous INSERT stays, because its rows so far would be written again.
    /// </summary>
    private async Task AwaitCreatedAsync(CatalogEntry entry, CancellationToken cancellation)
    {
        var catalog = engine.Catalog.Current;
        try
        {
            if (catalog.Entries.GetValueOrDefault(entry.Name) is { } now
                && (now.Id == entry.Id || now.Failure?.Id == entry.Id))
                await AwaitViewAsync(entry, catalog, cancellation);
        }
        catch (OperationCanceledException)
        {
            Notice($"\"{entry.Name}\" exists and is still being built; SHOW QUERIES has its progress");
            throw;
        }
        catch (SqlException) when (entry is { Kind: ObjectKind.MaterializedView, Previous: null })
        {
            var after = await engine.ChangeAsync(latest => Task.FromResult(
                latest.Entries.GetValueOrDefault(entry.Name)?.Id == entry.Id && !latest.DependentsOf(entry.Name).Any()
                    ? latest.With(entry.Name, null) : latest), CancellationToken.None);
            if (!after.Entries.ContainsKey(entry.Name))
                await DeleteTopicsAsync(entry, catalog);
            throw;
        }
        catch (SqlException)
        {
            await engine.Supervisor.SettleAsync(engine.Supervisor.StatusOf(entry), CancellationToken.None);
            throw;
        }
        var status = engine.Supervisor.StatusOf(entry);
        if (status.Dropped > 0)
            Notice($"\"{entry.Name}\" has dropped {status.Dropped} record(s); topic "
                + $"{catalog.RelationOf(entry).OutputTopic}{ViewWriter.DroppedSuffix} has them with their reasons");
        await engine.Supervisor.SettleAsync(status, cancellation);
    }
}
