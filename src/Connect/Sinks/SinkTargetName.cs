namespace Millrace.Connect.Sinks;

/// <summary>The table, index, collection or key space that a record is written to.</summary>
/// <param name="Stored">The name as the target compares it.</param>
/// <param name="Given">The name before the sink or the target has changed its case or its characters.</param>
public sealed record SinkTargetName(string Stored, string Given)
{
    /// <summary>The server and database, so that other connectors of the same table are known.</summary>
    public string? Address { get; init; }

    /// <summary>Whether a truncate removes rows there.</summary>
    public bool AppliesTruncates { get; init; } = true;

    /// <summary>Whether the name stands for several tables, of which each record chooses its own.</summary>
    public bool IsRouted { get; init; }
}
