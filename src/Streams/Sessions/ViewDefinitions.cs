using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>CREATE VIEW and CREATE MATERIALIZED VIEW, and their replacement.</summary>
internal sealed class ViewDefinitions(SessionContext session)
{
    /// <param name="old">The definition that is replaced; null for a new view.</param>
    public async Task<CatalogEntry> DefineViewAsync(CreateStatement statement, CatalogEntry entry, CatalogEntry? old,
        Catalog catalog, List<Func<Task>> undo, CancellationToken cancellation)
    {
        // The topic stays, so its records keep the form and the key that its consumers know.
        entry = entry with
        {
            Rules = (old ?? entry).Rules,
            Indexes = old?.Indexes,
            DeletesFirst = old?.DeletesFirst ?? true,
        };
        var relation = catalog.Define(statement, entry);
        session.Permissions.RequireModels(relation.Plan);
        var read = relation.Plan?.Inputs ?? relation.Uses.Select(it => catalog.RelationOf(catalog.Entries[it]));
        await session.Permissions.RequireAsync(
            TopicOperation.Read, read.Where(it => it.Topic is not null), cancellation);
        if (ViewKeys.Choose(relation, old is null ? null : catalog.RelationOf(old), catalog) is { } key)
        {
            entry = entry with { Key = key };
            relation = catalog.Define(statement, entry);
        }
        if (old is not null)
        {
            await session.Permissions.RequireOwnerAsync(old, catalog, TopicOperation.Write, cancellation);
            CheckReplacement(old, entry, relation, catalog, statement.Name.At);
        }
        if (relation.Plan is not { } plan)
            return entry;
        CatalogChanges.RequireNoLoop(entry, catalog, statement.Name.At);
        var isFirstCall = undo.Count == 0;
        if (old is not null && relation is { Key: not null, AllowsPartial: false })
            await RequireWholeInputsAsync(plan, old, statement.Name, cancellation);
        if (old is null && relation is { Key: not null, AllowsPartial: false })
        {
            var tables = plan.Inputs.Where(input => input.Key is not null);
            entry = entry with { IncompleteTopic = await IncompleteTopicAsync(tables, cancellation) };
        }
        if (isFirstCall && old is null)
            await RequireFreeTopicAsync(relation, catalog, statement.Name.At, cancellation);
        entry = await session.Changes.CreateChangelogAsync(entry with { Previous = old },
            plan.Inputs.Append(relation).Select(it => it.Topic!), undo, cancellation);
        if (isFirstCall)
        {
            var isRebuilt = old is not null && relation.Key is not null;
            await session.Health.WarnOfInputsAsync(plan, catalog, cancellation, isRebuilt);
            await CreateViewTopicAsync(entry, relation, statement.Name.At, undo, cancellation);
            if (statement is CreateView { Query.OnlyOrdersResult: true } && plan.OrderOfReads.Count == 0)
                session.Notice($"\"{entry.Name}\" keeps no order of its rows; add its sort keys to its columns");
            if (statement is CreateView { IsWrittenAsStream: true } && relation.Key is not null)
                session.Notice(
                    $"\"{entry.Name}\" is no stream: its rows change when those of its inputs do. To join each "
                    + "event with a table's row of that moment, write JOIN table FOR SYSTEM_TIME AS OF now()");
        }
        await session.Permissions.RequireAsync(TopicOperation.Write, [relation], cancellation);
        return entry;
    }

    /// <summary>A replacement is built from the topics, so it would delete the rows that retention has removed there.
    /// </summary>
    private async Task RequireWholeInputsAsync(
        QueryPlan plan, CatalogEntry old, Name view, CancellationToken cancellation)
    {
        if (await IncompleteTopicAsync(plan.Inputs, cancellation) is { } topic)
            throw Incomplete($"topic {topic} has lost its first records");
        var read = session.Engine.Supervisor.StatusOf(old).Offsets;
        foreach (var input in plan.Inputs)
        {
            var name = session.Engine.Catalog.Current.FirstNameOf(input.Name);
            var wasRead = read.GetValueOrDefault(name)?.Values.Any(offset => offset > 0) == true;
            if (wasRead && (await session.Router.PartitionsAsync(input.Topic!, cancellation)).Count == 0)
                throw Incomplete($"topic {input.Topic} has been deleted");
        }

        SqlException Incomplete(string problem) =>
            new(SqlState.NotInPrerequisiteState, $"\"{view}\" would be computed again, but {problem}", view.At)
            {
                Hint = "Add WITH (allow_partial = true) to compute it from the records that remain. A new "
                    + "snapshot of the source completes them.",
            };
    }

    private async Task<string?> IncompleteTopicAsync(IEnumerable<Relation> inputs, CancellationToken cancellation)
    {
        foreach (var input in inputs)
        {
            if (await session.Health.HasLostRecordsAsync(input, cancellation))
                return input.Topic;
        }
        return null;
    }

    private static SqlException TopicInUse(string problem, Position at) => new(SqlState.DuplicateTable, problem, at)
    {
        Hint = "A view needs its own topic. Delete that one, or name another in WITH (topic = '...').",
    };

    /// <summary>The topics for dropped records and those of the engine are created only when they are needed.</summary>
    private async Task RequireFreeTopicAsync(
        Relation view, Catalog catalog, Position at, CancellationToken cancellation)
    {
        var topic = view.Topic!;
        var dropped = view.Topic + ViewWriter.DroppedSuffix;
        if (view.HasEngineTopic || catalog.Entries.Values.Any(
            it => it.IsContinuous && catalog.RelationOf(it).OutputTopic + ViewWriter.DroppedSuffix == topic))
            throw TopicInUse($"the name of topic {topic} is reserved", at);
        if (view.Plan!.Inputs.Any(input => input.Topic == dropped)
            || (await session.Engine.Server.PartitionsAsync(dropped, cancellation)).Count > 0)
            throw TopicInUse($"topic {dropped} exists or is an input", at);
    }

    /// <summary>A replacement creates the topic only if it was deleted.</summary>
    private async Task CreateViewTopicAsync(
        CatalogEntry entry, Relation view, Position at, List<Func<Task>> undo, CancellationToken cancellation)
    {
        var topic = view.Topic!;
        if (entry.Previous is not null && (await session.Engine.Server.PartitionsAsync(topic, cancellation)).Count > 0)
        {
            if (entry.IsEncrypted && !await session.Engine.Server.IsAnyEncryptedAsync([topic], cancellation))
                session.Notice($"an input is encrypted and topic {topic} is not; set encryption.enable=true on it");
            return;
        }
        if (!await session.Router.CreateTopicAsync(
            topic, view.Key is not null, cancellation, isEncrypted: entry.IsEncrypted))
            throw TopicInUse($"topic {topic} exists", at);
        undo.Add(() => session.Engine.Server.DeleteTopicAsync(topic, CancellationToken.None));
    }

    private static void CheckReplacement(
        CatalogEntry old, CatalogEntry entry, Relation view, Catalog catalog, Position at)
    {
        if (ObstacleToReplacement(old, view, catalog) is { } problem)
            throw new SqlException(SqlState.InvalidDefinition, $"cannot replace \"{entry.Name}\": {problem}", at);
        var after = catalog.With(entry.Name, entry);
        foreach (var other in catalog.Entries.Values.Where(it => it.Name != entry.Name))
        {
            var was = catalog.RelationOf(other);
            var now = after.RelationOf(other);
            if (was.Plan is null)
                continue;
            var inlinesIt = was.Uses.Contains(entry.Name) && was.Plan.Inputs.All(input => input.Name != entry.Name);
            if (inlinesIt || UndeclaredState.ShapeOf(was.Plan) != UndeclaredState.ShapeOf(now.Plan!))
                throw new SqlException(SqlState.DependentObjects,
                    $"cannot replace \"{entry.Name}\": the state of \"{other.Name}\" depends on its definition", at)
                {
                    Hint = $"Drop \"{other.Name}\" first, and create it again afterwards.",
                };
        }
    }

    private static string? ObstacleToReplacement(CatalogEntry old, Relation view, Catalog catalog)
    {
        var before = catalog.RelationOf(old);
        if (old.Previous is not null)
            return "an earlier replacement is still in progress";
        if (old.Engine is not null)
            return "another engine computes it";
        if (ReachesView(view, []))
            return "it would depend on itself";
        if (!before.Columns.SequenceEqual(view.Columns.Take(before.Columns.Count)))
            return "its columns must keep their names and types, and new ones must follow them";
        if (before.Topic != view.Topic)
            return "its topic cannot change";
        if (before.Encoding != view.Encoding || before.EmbedsSchemas != view.EmbedsSchemas
            || !RecordLayout.AreAlike(before.Layout, view.Layout))
            return "its format cannot change";
        if ((before.Key is null) != (view.Key is null))
            return "it cannot change between append-only and updating";
        var hasSameKey = (before.Key ?? []).SequenceEqual(view.Key ?? []) && before.HasCopies == view.HasCopies;
        if (!hasSameKey)
            return "its key cannot change" + (before is { HasCopies: false, Key: [_, ..] kept }
                ? $"; to keep it, add WITH (key = '{string.Join(", ", kept.Select(i => before.Columns[i].Name))}')"
                : "");
        var broken = catalog.Entries.Values.FirstOrDefault(
            sink => sink.Input == old.Name && sink.PartialKey is { } key && !ViewKeys.Identify(view, key));
        return broken is null ? null : $"several rows could share the key of sink \"{broken.Name}\"";

        bool ReachesView(Relation from, HashSet<string> seen) => from.Uses.Any(name =>
            name == old.Name || (seen.Add(name) && ReachesView(catalog.RelationOf(catalog.Entries[name]), seen)));
    }
}
