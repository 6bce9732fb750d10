using System.Text.Json;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks;

namespace Millrace.Pipelines.Control;

/// <summary>How far a pipeline is with one table.</summary>
/// <param name="Name">The table's full name in the source.</param>
/// <param name="Topic">Null until the table has one.</param>
public sealed record PipelineTable(string Name, string? Topic)
{
    /// <summary>During the initial copy, about the rows that the target has.</summary>
    public long? CopiedRows { get; init; }

    /// <summary>During the initial copy, the source's estimate.</summary>
    public long? EstimatedRows { get; init; }

    /// <summary>The offsets of the topic that the target lacks.</summary>
    public long PendingRecords { get; init; }

    /// <summary>The age of the oldest of them.</summary>
    public double LagSeconds { get; init; }
}

/// <summary>Derives the progress of a pipeline's tables from the reports of its connectors.</summary>
internal static class PipelineTables
{
    /// <summary>The sink's property with each table's estimated rows; removed when the initial copy is finished.
    /// </summary>
    public const string Property = "pipeline.estimates";

    /// <summary>A dollar sign is escaped, so that no name is taken for a reference to a secret.</summary>
    public static string Encode(IReadOnlyDictionary<string, long> rows) =>
        JsonSerializer.Serialize(rows).Replace("$", @"\u0024", StringComparison.Ordinal);

    public static List<PipelineTable> Of(
        ConnectorReport source, ConnectorReport sink, IReadOnlyDictionary<string, string> properties)
    {
        var isCopying = properties.GetValueOrDefault(PipelineProperties.Stage) == PipelineProperties.Copying;
        var estimates = isCopying ? Decode(properties.GetValueOrDefault(Property, "{}")) : [];
        var names = source.Topics.Where(it => it.Table is not null).DistinctBy(it => it.Topic)
            .ToDictionary(it => it.Topic, it => it.Table!);
        var tables = new SortedDictionary<string, PipelineTable>(StringComparer.Ordinal);
        foreach (var name in estimates.Keys.Concat(names.Values))
            tables[name] = new PipelineTable(name, null);
        var transactions = properties.GetValueOrDefault(SinkProperties.Transactions);
        foreach (var topic in sink.Topics.Where(it => it.Topic != transactions))
        {
            // A source that is not running reports no tables.
            var name = names.GetValueOrDefault(topic.Topic) ?? topic.Topic.Split('.', 2)[^1];
            tables[name] = new PipelineTable(name, topic.Topic)
            {
                CopiedRows = topic.Committed,
                PendingRecords = topic.LagRows,
                LagSeconds = Math.Round(topic.LagSeconds, 1),
            };
        }

        return [.. tables.Values.Select(table => table with
        {
            CopiedRows = isCopying ? table.CopiedRows ?? 0 : null,
            EstimatedRows = estimates.TryGetValue(table.Name, out var rows) ? rows : null,
        })];
    }

    private static Dictionary<string, long> Decode(string text)
    {
        try
        {
            return JsonSerializer.Deserialize<Dictionary<string, long>>(text) ?? [];
        }
        catch (JsonException)
        {
            return []; // A user has edited the property, which only feeds progress bars.
        }
    }
}
