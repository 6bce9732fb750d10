using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// Checks the replacement of a view or a function against what uses it. It does no I/O. A source's views are computed
/// again, but the state of a query over topics and the target of a sink must stay valid as they are.
/// </summary>
/// <param name="isModel">Whether dbt replaces a model, and its dependents after it.</param>
internal sealed class Replacement(Catalog catalog, CatalogEntry old, Position at, bool isModel)
{
    public CatalogEntry Old => old;

    public Relation Before => catalog.RelationOf(old);

    /// <summary>Whether columns may go or change. Views that need them then fail until they are replaced too.</summary>
    public bool MayReshape => isModel || (Before.Problem is not null && (old.Source is not null || !old.IsContinuous));

    /// <summary>The sinks and queries that read the view's topic.</summary>
    public IEnumerable<CatalogEntry> Consumers => !old.IsContinuous ? [] : catalog.DependentsOf(old.Name)
        .Where(it => it is { Kind: ObjectKind.Sink } or { IsContinuous: true, Source: null });

    /// <summary>The views that cannot be planned after <see cref="Affected"/>, though they could before.</summary>
    public List<string> Broken { get; } = [];

    /// <summary>One of them that forbids another key or a lost column. A model's sinks are paused instead.</summary>
    private CatalogEntry? Consumer => Consumers.FirstOrDefault(it => !isModel || it.Kind != ObjectKind.Sink);

    /// <summary>The sinks whose targets would not equal the view's new definition.</summary>
    public IEnumerable<CatalogEntry> UnfitSinks(Relation view) => Consumers.Where(sink => sink.Kind == ObjectKind.Sink
        && (LostColumn(view) is not null || !HasSameKey(view)
            || (sink.PartialKey is { } key && !ViewKeys.Identify(view, key))));

    /// <summary>Keeps the columns that the dependents know, so that their * does not grow.</summary>
    public CatalogEntry WithHistory(CatalogEntry entry, Relation view)
    {
        var names = Before.Columns.Select(it => it.Name).ToList();
        if (names.Count == 0 || names.SequenceEqual(view.Columns.Select(it => it.Name)))
            return entry with { FormerColumns = old.FormerColumns };
        var generation = catalog.Generation + 1;
        return entry with
        {
            Generation = generation,
            FormerColumns = [.. old.FormerColumns ?? [], new FormerColumns(generation, names)],
        };
    }

    /// <exception cref="SqlException">The new definition cannot take the view's place.</exception>
    public void CheckView(Relation view)
    {
        CheckOrder(view);
        if ((ObstacleInColumns(view) ?? ObstacleInTopic(view) ?? ObstacleInKey(view)) is { } problem)
            throw Refusal(problem);
    }

    /// <exception cref="SqlException">The object is being replaced, or the new definition uses it.</exception>
    public void CheckOrder(Relation replacing)
    {
        if (old.Previous is not null)
            throw Refusal("an earlier replacement is still in progress");
        if (old.Engine is not null)
            throw Refusal("another engine computes it");
        if (Reaches(replacing, []))
            throw Refusal("it would depend on itself");

        bool Reaches(Relation from, HashSet<string> seen) => from.Uses.Any(name =>
            name == old.Name || (seen.Add(name) && Reaches(catalog.RelationOf(catalog.Entries[name]), seen)));
    }

    /// <summary>Returns the source's views that are computed again, because they use the object.</summary>
    /// <exception cref="SqlException">Another dependent cannot follow.</exception>
    public List<CatalogEntry> Affected(Catalog after)
    {
        var affected = new List<CatalogEntry>();
        foreach (var other in catalog.WithDependents(old).Skip(1).Where(it => it.HasQuery))
        {
            var now = after.RelationOf(after.Entries[other.Name]);
            foreach (var query in after.Entries[other.Name].Definitions.Zip(other.Definitions))
            {
                if (query.Second is { IsContinuous: true, Source: null })
                    RequireSameState(catalog.RelationOf(query.Second), after.RelationOf(query.First));
            }
            if (now.Problem is null && other.Source is not null)
                affected.Add(after.Entries[other.Name]);
            if (now.Problem is null || catalog.RelationOf(other).Problem is not null)
                continue;
            if (!MayReshape)
                throw InUse($"\"{other.Name}\" would fail, since {now.Problem.Message}", other.Name);
            Broken.Add(other.Name);
        }
        return affected;
    }

    public SqlException InUse(string problem, string user) =>
        new(SqlState.DependentObjects, $"cannot replace \"{old.Name}\": {problem}", at)
        {
            Hint = $"Drop \"{user}\" first, and create it again afterwards.",
        };

    private static List<string> KeyNamesOf(Relation view) => [.. (view.Key ?? []).Select(i => view.Columns[i].Name)];

    /// <summary>An enum's values are text in a topic, whatever its labels are.</summary>
    private static bool AreAlike(Column a, Column b) =>
        a.Name == b.Name && (a.Type == b.Type || (a.Type.Labels is not null && b.Type.Labels is not null));

    private SqlException Refusal(string problem) =>
        new(SqlState.InvalidDefinition, $"cannot replace \"{old.Name}\": {problem}", at);

    private void RequireSameState(Relation was, Relation now)
    {
        var inlinesIt = was.Uses.Contains(old.Name) && was.Plan!.Inputs.All(input => input.Name != old.Name);
        if (inlinesIt || UndeclaredState.ShapeOf(was.Plan!) != UndeclaredState.ShapeOf(now.Plan!))
            throw InUse($"the state of \"{was.Name}\" depends on its definition", was.Name);
    }

    private Column? LostColumn(Relation view) =>
        Before.Columns.FirstOrDefault(column => !view.Columns.Any(it => AreAlike(it, column)));

    private bool HasSameKey(Relation view) =>
        KeyNamesOf(Before).SequenceEqual(KeyNamesOf(view)) && Before.HasCopies == view.HasCopies;

    private string? ObstacleInColumns(Relation view)
    {
        if (!MayReshape)
            return Before.Columns.Zip(view.Columns, AreAlike).Count(isKept => isKept) == Before.Columns.Count
                ? null : "its columns must keep their names and types, and new ones must follow them";
        return LostColumn(view) is not { } lost || Consumer is not { } consumer ? null
            : $"\"{consumer.Name}\" reads its column \"{lost.Name}\" of type {lost.Type}; keep that column, even as "
                + $"NULL, or drop \"{consumer.Name}\" first";
    }

    private string? ObstacleInTopic(Relation view)
    {
        if (old.Source is not null && view.Source is not null && old.Source != view.Source)
            return "it cannot move to another source";
        if (Before.Topic != view.Topic)
            return "its topic cannot change";
        if (Before.Encoding != view.Encoding || Before.EmbedsSchemas != view.EmbedsSchemas
            || !RecordLayout.AreAlike(Before.Layout, view.Layout))
            return "its format cannot change";
        return (Before.Key is null) == (view.Key is null) ? null : "it cannot change between append-only and updating";
    }

    private string? ObstacleInKey(Relation view)
    {
        var kept = KeyNamesOf(Before);
        var isDeclared = view.View!.Options.Any(it => it.Name.Text == Definitions.KeyOption);
        var mayChange = MayReshape || (isDeclared && old.Source is not null);
        if (!HasSameKey(view) && (!mayChange || Consumer is not null))
            return "its key cannot change" + (mayChange ? $" while \"{Consumer!.Name}\" reads its topic" : "")
                + (Before.HasCopies || kept.Count == 0 ? ""
                    : $"; to keep it, add WITH (key = '{string.Join(", ", kept)}')");
        return isModel || UnfitSinks(view).FirstOrDefault() is not { } broken ? null
            : $"several rows could share the key of sink \"{broken.Name}\"";
    }
}
