namespace Millrace.Protocol;

/// <summary>The topics in which a server keeps its own state, and what a backup does with them.</summary>
public static class ServerTopics
{
    /// <summary>What a site knows of its standbys, and of the sites that it has replaced.</summary>
    public const string Sites = "millrace-sites";

    /// <summary>Precedes a standby's name in the topic of its point, which has its source's connectors.</summary>
    public const string StandbyPrefix = "millrace-standby-";

    /// <summary>The positions of source connectors.</summary>
    public const string SourceOffsets = "connect-offsets";

    public static bool IsOfSites(string topic) =>
        topic == Sites || topic.StartsWith(StandbyPrefix, StringComparison.Ordinal);

    /// <summary>
    /// Whether a restore needs the topic's log. The others stay local, so that a server starts without its store.
    /// </summary>
    /// <param name="schemaTopic">The topic of the server's schema registry.</param>
    public static bool NeedsTiering(string topic, string? schemaTopic) =>
        topic != schemaTopic && !IsInRestorePoint(topic) && !IsOfRunningProcesses(topic);

    /// <summary>Whether the topic's readers need only the last record of each key, or the last records.</summary>
    public static bool HasOnlyState(string topic) => IsInRestorePoint(topic) || IsOfRunningProcesses(topic);

    private static bool IsInRestorePoint(string topic) => topic is "__consumer_offsets" or "__share_group_state"
        or SourceOffsets or "millrace-connectors" or "millrace-sink-topics" or "millrace-sql-catalog";

    private static bool IsOfRunningProcesses(string topic) => topic is "__transaction_state" or "millrace-sql-nodes"
        || topic.StartsWith("millrace-connector-workers", StringComparison.Ordinal) || IsOfSites(topic);
}
