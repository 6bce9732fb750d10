using System.Text;
using Millrace.Core.Model;
using Millrace.Web.Tracing;

namespace Millrace.Web.Erasing;

/// <summary>
/// Plans the erasure of dead letters. Each is named by its offset, because one topic has the letters of many tables,
/// whose keys can be equal. A refused delete stays, because its target still needs it.
/// </summary>
internal sealed class LetterErasure(TraceContext context, ErasurePlan plan, CancellationToken cancellation)
{
    private const string Kind = "dead letters", OriginHeader = "__connect.errors.topic";
    private const string TopicProperty = "errors.deadletterqueue.topic.name";

    /// <param name="derived">The topics of the views over the tables.</param>
    public async Task PlanAsync(List<ErasedTable> tables, HashSet<string> derived)
    {
        var names = context.Connectors.States
            .Select(it => it.DeadLetterTopic ?? context.PropertiesOf(it.Name).GetValueOrDefault(TopicProperty, ""));
        foreach (var name in names.Where(it => it.Length > 0).Distinct().ToList())
        {
            if (await TopicErasure.OpenAsync(context.Client, name, cancellation) is { } topic)
                await SearchAsync(topic, tables.FindAll(it => it.HasTopic), derived);
        }
    }

    private async Task SearchAsync(TopicErasure topic, List<ErasedTable> tables, HashSet<string> derived)
    {
        var found = new List<(int Partition, ErasedRange Range)>();
        var left = 0;
        await foreach (var (_, letter) in topic.ScanAsync())
        {
            var origin = letter.Header(OriginHeader) is { } header ? Encoding.UTF8.GetString(header) : "";
            var table = tables.Find(it => it.Has(origin)) ?? tables.Find(it => it.Names?.Topic == origin);
            if (table is null)
            {
                left += origin.Length == 0 || derived.Contains(origin) ? 1 : 0;
                continue;
            }
            var record = await context.Client.Cluster.Schemas.OpenAsync(origin, letter, cancellation);
            var change = table.EventOf(record, origin);
            var isSelected = table.Selects(change);
            if (isSelected && !change.IsDelete)
                found.Add((letter.Partition, new(ErasedRange.HashOf(letter.Key), letter.Offset, letter.Offset + 1)));
            else if (isSelected || record.DecodeError is not null || table.Ids.Contains(RowEvent.IdOf(change.Key)))
                left++;
        }

        // Even if none is found, a replica may still have the letters of an earlier attempt.
        plan.Add(Kind, $"{found.Count} letters", topic.Removal(found.ToLookup(it => it.Partition, it => it.Range)));
        if (left > 0)
            plan.Leave(Kind, topic.Name, $"{left} letters are deletes, are of views, or cannot be attributed");
    }
}
