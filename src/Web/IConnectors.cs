using Millrace.Connect.Checks;
using Millrace.Connect.Config;

namespace Millrace.Web;

/// <summary>
/// The connectors that the HTTP port manages. Methods that change a connector return null on success, and otherwise an
/// HTTP status code and a message.
/// </summary>
public interface IConnectors
{
    /// <summary>
    /// The topic that stores connectors created at run time, including their passwords. It is separate from Kafka
    /// Connect's config topic, whose connectors this server must not run.
    /// </summary>
    const string Topic = "millrace-connectors";

    IReadOnlyList<ConnectorState> States { get; }

    /// <summary>Returns a connector's properties with passwords masked; null if the connector does not exist.</summary>
    IReadOnlyDictionary<string, string>? Properties(string connector);

    /// <summary>Sends a signal, given as JSON, to a connector.</summary>
    Task<(int Code, string Message)?> SendAsync(string connector, string signal);

    /// <summary>Creates a connector or replaces its properties. The change survives a server restart.</summary>
    /// <param name="connector">The connector's name.</param>
    /// <param name="properties">The new properties. A masked password keeps the current value.</param>
    /// <param name="target">The target state. Null keeps the current one, and starts a new connector.</param>
    /// <param name="warnings">Findings about the request, for the log.</param>
    Task<(int Code, string Message)?> PutAsync(string connector, IReadOnlyDictionary<string, string> properties,
        TargetState? target, IReadOnlyList<string>? warnings = null);

    /// <summary>Changes some of a connector's properties; null removes one.</summary>
    Task<(int Code, string Message)?> PatchAsync(
        string connector, IReadOnlyDictionary<string, string?> changes, IReadOnlyList<string> warnings);

    /// <summary>Checks properties as <see cref="PutAsync"/> does, with the references that the operator allows.
    /// </summary>
    /// <exception cref="ConfigException">The properties are invalid; the exception lists every problem.</exception>
    ResolvedConfig Resolve(IReadOnlyDictionary<string, string> properties);

    /// <param name="connector">The connector's name.</param>
    /// <param name="dropSlot">Also drops the replication slot and the stored position.</param>
    Task<(int Code, string Message)?> DeleteAsync(string connector, bool dropSlot);

    Task<(int Code, string Message)?> TargetAsync(string connector, TargetState target);

    Task<(int Code, string Message)?> RestartAsync(string connector);

    /// <summary>
    /// Compares a connector's topics with its tables while both are live. Throws if the comparison cannot run.
    /// </summary>
    /// <param name="connector">The connector's name.</param>
    /// <param name="report">Receives a line for each key that differs and for each table.</param>
    /// <param name="cancellation">Cancels the comparison.</param>
    /// <returns>The number of keys that differ plus the number of tables that could not be compared.</returns>
    Task<long> VerifyAsync(string connector, Action<string> report, CancellationToken cancellation);
}

/// <summary>
/// A connector's target state, as in Kafka Connect. Paused and stopped are equivalent here: the connector reads
/// nothing, and the database retains its WAL.
/// </summary>
public enum TargetState
{
    Started,
    Paused,
    Stopped,
}

/// <summary>A connector's status as the HTTP port reports it, in the shape of Kafka Connect's REST API.</summary>
/// <param name="Name">The connector's name.</param>
/// <param name="State">RUNNING, FAILED, ...</param>
/// <param name="Trace">The reason for a failure or retry; otherwise null.</param>
public sealed record ConnectorState(string Name, string State, string? Trace)
{
    /// <summary>True if the API can change the connector; false if it comes from a file on the command line.</summary>
    public bool IsStored { get; init; }

    /// <summary>The snapshot's progress; null if no snapshot is running.</summary>
    public string? Snapshot { get; init; }

    /// <summary>The lag behind the source database; null until it is first measured.</summary>
    public SourceState? Source { get; init; }

    /// <summary>Per topic, the records committed and the records received but not committed yet.</summary>
    public IReadOnlyList<TopicState> Topics { get; init; } = [];

    /// <summary>Tables that the snapshot has yet to read; 0 if no snapshot is running.</summary>
    public int SnapshotTables { get; init; }

    /// <summary>Rows read from the snapshot's current table.</summary>
    public long SnapshotRows { get; init; }

    /// <summary>The estimated row count of the snapshot's current table; null if the database has none.</summary>
    public long? SnapshotEstimate { get; init; }

    /// <summary>Row changes captured since the start.</summary>
    public long Changes { get; init; }

    /// <summary>Source transactions committed to the log since the start.</summary>
    public long Transactions { get; init; }

    /// <summary>The gaps detected in the change stream since the start, counted by cause.</summary>
    public IReadOnlyDictionary<string, long> Gaps { get; init; } = new Dictionary<string, long>();

    /// <summary>
    /// Problems that need attention but do not stop the connector, such as a rule that matches no column.
    /// </summary>
    public IReadOnlyList<Finding> Findings { get; init; } = [];
}

/// <summary>The state of a connector's source database, sampled about once a second.</summary>
/// <param name="Position">The LSN before which all changes are committed to the topics.</param>
/// <param name="LagBytes">Bytes of WAL after that position.</param>
/// <param name="LagSeconds">The time since that position was the end of the WAL.</param>
public sealed record SourceState(string Position, long LagBytes, double LagSeconds)
{
    /// <summary>The name of the connector's replication slot.</summary>
    public string Slot { get; init; } = "";

    /// <summary>Commit time of the newest transaction in the log.</summary>
    public DateTimeOffset? LastCommit { get; init; }

    /// <summary>Bytes of WAL that the database retains for the slot.</summary>
    public long RetainedWalBytes { get; init; }

    /// <summary>Bytes of WAL that can be written before the slot is invalidated; null without a limit.</summary>
    public long? SafeWalBytes { get; init; }

    /// <summary>The slot's wal_status: reserved, extended, unreserved or lost.</summary>
    public string WalStatus { get; init; } = "";

    /// <summary>
    /// Old transactions that make the database retain WAL regardless of the connector's position; null if there are
    /// none.
    /// </summary>
    public string? PinnedBy { get; init; }

    /// <summary>The age of the oldest transaction in <see cref="PinnedBy"/>; 0 if there is none.</summary>
    public double PinnedSeconds { get; init; }
}

/// <param name="Topic">The topic's name.</param>
/// <param name="Table">The captured table that feeds the topic; null for other topics.</param>
/// <param name="Committed">Records committed since the connector last connected.</param>
/// <param name="LagRows">Records received from the database and not committed yet.</param>
/// <param name="LagBytes">The size of the uncommitted records.</param>
/// <param name="LagSeconds">An upper bound on the age of the oldest uncommitted record.</param>
public sealed record TopicState(
    string Topic, string? Table, long Committed, long LagRows, long LagBytes, double LagSeconds);
