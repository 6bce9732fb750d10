using Millrace.Connect.Verifying;

namespace Millrace.Connect.Cdc.Verification;

/// <summary>A table that is being compared with its topic, and the result so far. Owned by one task.</summary>
internal sealed class ComparedTable(TableSchema schema, RecordLayout layout)
    : TableResult($"{schema.Schema}.{schema.Table}")
{
    public TableSchema Schema { get; } = schema;

    public RecordLayout Layout { get; } = layout;

    /// <summary>False for a table that is scanned only because it shares the topic with a requested one.</summary>
    public bool IsRequested { get; init; }

    /// <summary>The reason why the comparison is incomplete; null if it is complete.</summary>
    public string? Problem { get; set; }
}
