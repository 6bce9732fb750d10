using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Schemas.Tables;
using Millrace.Web.Tracing;

namespace Millrace.Web.Erasing;

/// <summary>Follows the source's foreign keys from a table to all captured tables that refer to it. Single use.
/// </summary>
/// <param name="captured">The tables of one capture.</param>
internal sealed class RelatedTables(
    TraceContext context, List<TracedTable> captured, ErasurePlan plan, CancellationToken cancellation)
{
    private readonly OrderedDictionary<string, ErasedTable> _found = [];

    /// <summary>Returns the root first, and each other table after one that it refers to.</summary>
    public async Task<List<ErasedTable>> FindAsync(TracedTable root)
    {
        var config = await context.Connectors.ConfigAsync(root.Capture, cancellation);
        var survey = new SourceSurvey(context.Connectors.Plugins, config);
        var tables = await survey.TablesAsync(cancellation);
        var first = tables.Find(it => it.Names.FullName == root.Name && it.HasKey) ?? throw ErasurePlan.Refusal(
            RefusalKind.Conflict, $"The source has no table {root.Name} with a key, so its rows cannot be told apart");
        if (first.Whole.Creation?.Table.Parts is null)
            plan.Leave("rows", root.Name, "the source reports no foreign keys; erase each referring row by its key");
        await AddAsync(first);
        for (var i = 0; i < _found.Count; i++)
        {
            var (name, parent) = _found.GetAt(i);
            foreach (var child in tables)
            {
                var parts = child.Whole.Creation?.Table.AllParts ?? [];
                foreach (var part in parts.Where(it => it.Parent?.FullName == name))
                {
                    var columns = ColumnsOf(child, part, parent.Key);
                    if (child.HasKey && columns?.Exists(it => survey.Selection.Masks(child.Listed, it)) == false)
                    {
                        (await AddAsync(child)).Links.Add(new RowLink(columns, parent.Ids));
                        foreach (var masked in TopicsOf(child).Where(it => Masks(it, child, columns)))
                            plan.Leave("rows", masked.Topic, $"foreign key {part.BareName} is masked in this topic");
                    }
                    else
                    {
                        plan.Leave("rows", child.Names.FullName, $"foreign key {part.BareName} is not followed: it "
                            + "is masked, refers to no primary key, or its table has no key");
                    }
                }
            }
        }
        return [.. _found.Values];
    }

    /// <summary>
    /// A foreign key's columns in the order of its parent's key. Null if it refers to other columns, whose values can
    /// pass from one person to another.
    /// </summary>
    private static List<string>? ColumnsOf(SurveyedTable child, PartDefinition part, IReadOnlyList<string> parentKey)
    {
        var own = child.Whole.Creation?.Table.NamesOf(part.Columns) ?? [];
        var pairs = (part.Parent?.Columns ?? []).Zip(own).ToDictionary(it => it.First, it => it.Second);
        var isToKey = pairs.Count > 0 && pairs.Count == parentKey.Count && parentKey.All(pairs.ContainsKey);
        return isToKey ? parentKey.Select(column => pairs[column]).ToList() : null;
    }

    private IEnumerable<TracedTable> TopicsOf(SurveyedTable table) => captured
        .Where(it => it.Name == table.Names.FullName)
        .DefaultIfEmpty(new TracedTable(captured[0].Capture, table.Names.FullName, table.Names.Topic))
        .Where(it => context.WriterOf(it) is not null);

    private bool Masks(TracedTable topic, SurveyedTable table, List<string> columns)
    {
        var lists = ReaderLists.PropertiesFor(context.PropertiesOf(topic.Capture), topic.Stream ?? topic.Capture);
        return columns.Exists(column => new TableSelection(lists).Masks(table.Listed, column));
    }

    private async Task<ErasedTable> AddAsync(SurveyedTable table)
    {
        var name = table.Names.FullName;
        if (_found.TryGetValue(name, out var known))
            return known;
        var topics = new List<TopicErasure>();
        foreach (var (topicName, stream) in TopicsOf(table).Select(it => (it.Topic, it.Stream)))
        {
            // In a topic of several tables, equal keys belong to different rows.
            var isOwn = captured.Where(it => it.Topic == topicName).DistinctBy(it => it.Name).Count() <= 1;
            if (!isOwn || await TopicErasure.OpenAsync(context.Client, topicName, cancellation) is not { } topic)
                continue;
            topics.Add(topic);
            if (stream is null)
                continue;
            var rules = new TablePlans((await context.Connectors.ConfigAsync(stream, cancellation)).Given);
            topic.LinkOf = link => new TargetKeys(rules, source: null).LinkOf(name, link);
        }
        if (topics.Count == 0)
        {
            plan.Leave("rows", name, "it has no topic of its own. So it is not checked that the rows are deleted, and "
                + "neither its events, its dead letters nor the keys of its referring rows are found");
        }
        return _found[name] = new ErasedTable(table.Names, table.Whole.Key, topics)
        {
            Values = new(table.Whole.Row, context.HasDocuments(captured[0].Capture)),
        };
    }
}
