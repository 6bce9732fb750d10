using System.Text.Json.Nodes;
using Millrace.Connect.Jdbc.Config;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>A table or the query, with the topic of its rows.</summary>
/// <param name="Name">The table; null for the query.</param>
/// <param name="From">What follows FROM in the statements that read it.</param>
/// <param name="Topic">The topic, before any transform.</param>
internal sealed record PolledTable(TableName? Name, string From, string Topic)
{
    /// <summary>schema.table, or "the query".</summary>
    public string Label => Name is { } table ? $"{table.Schema}.{table.Name}" : "the query";

    /// <summary>schema.table; null for the query.</summary>
    public string? FullName => Name is null ? null : Label;

    /// <summary>The source partition under which the offset is stored.</summary>
    public JsonObject Partition =>
        Name is null ? new() { ["query"] = "query" } : new() { ["protocol"] = "1", ["table"] = Label };

    /// <summary>The partition of Confluent's early versions, which is read if the current one has no offset.</summary>
    public JsonObject OldPartition => Name is { } table ? new() { ["table"] = table.Name } : Partition;
}
