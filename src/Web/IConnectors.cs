using Millrace.Connect.Checks;
using Millrace.Connect.Config;

namespace Millrace.Web;

/// <summary>
/// The connectors behind the HTTP port. What changes them returns why that can't be, with a status code of HTTP, or
/// null.
/// </summary>
public interface IConnectors
{
    /// <summary>Where those that were made while the server ran are kept, with their passwords. Not the topic of Kafka
    /// Connect's workers: theirs are not for this server to run.</summary>
    const string Topic = "millrace-connectors";

    IReadOnlyList<ConnectorState> States { get; }

    /// <summary>What a connector was told, passwords hidden; null if there is none.</summary>
    IReadOnlyDictionary<string, string>? Properties(string connector);

    /// <summary>Hands a signal, as JSON, to a connector.</summary>
    Task<(int Code, string Message)?> SendAsync(string connector, string signal);

    /// <summary>Makes a connector, or gives it other properties; it outlives the server.</summary>
    /// <param name="connector">Its name.</param>
    /// <param name="properties">A hidden password stands for the one that it has.</param>
    /// <param name="target">Null: as it is, and a new one runs.</param>
    /// <param name="warnings">Findings about the request, for the log.</param>
    Task<(int Code, string Message)?> PutAsync(string connector, IReadOnlyDictionary<string, string> properties,
        TargetState? target, IReadOnlyList<string>? warnings = null);

    /// <summary>Changes some of a connector's properties; null removes one.</summary>
    Task<(int Code, string Message)?> PatchAsync(
        string connector, IReadOnlyDictionary<string, string?> changes, IReadOnlyList<string> warnings);

    /// <summary>Checks properties as <see cref="PutAsync"/> does, with the references that the operator allows.
    /// </summary>
    /// <exception cref="ConfigException">It names everything that is wrong.</exception>
    ResolvedConfig Resolve(IReadOnlyDictionary<string, string> properties);

    /// <param name="connector">Its name.</param>
    /// <param name="dropSlot">The database need not keep its log for it, and its position is forgotten.</param>
    Task<(int Code, string Message)?> DeleteAsync(string connector, bool dropSlot);

    Task<(int Code, string Message)?> TargetAsync(string connector, TargetState target);

    Task<(int Code, string Message)?> RestartAsync(string connector);

    /// <summary>Compares the topics of a connector with its tables, while both are live. Throws why it can't.</summary>
    /// <param name="connector">Its name.</param>
    /// <param name="report">Gets each key that differs, and a line for each table.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    /// <returns>How many keys differ, and how many tables could not be compared.</returns>
    Task<long> VerifyAsync(string connector, Action<string> report, CancellationToken cancellation);
}

/// <summary>What a connector shall do, in Kafka Connect's words. Paused and stopped are the same here: it reads
/// nothing, and the database keeps its log.</summary>
public enum TargetState
{
    Started,
    Paused,
    Stopped,
}

/// <summary>What the HTTP port tells of a connector, in the shape of Kafka Connect's REST API.</summary>
/// <param name="Name">The connector's name.</param>
/// <param name="State">RUNNING, FAILED, ...</param>
/// <param name="Trace">Why it failed; null otherwise.</param>
public sealed record ConnectorState(string Name, string State, string? Trace)
{
    /// <summary>It can be changed here; the others are in files of the command line.</summary>
    public bool IsStored { get; init; }

    /// <summary>How far a snapshot is; null if none is read.</summary>
    public string? Snapshot { get; init; }

    /// <summary>How far it is behind its database; null where nobody has looked yet.</summary>
    public SourceState? Source { get; init; }

    /// <summary>What has come from the database and is not in the topics yet.</summary>
    public IReadOnlyList<TopicState> Topics { get; init; } = [];

    /// <summary>Tables that it has yet to read; 0 if none is read.</summary>
    public int SnapshotTables { get; init; }

    /// <summary>Rows read of the table that it reads.</summary>
    public long SnapshotRows { get; init; }

    /// <summary>About as many as that table has; null if the database has no estimate.</summary>
    public long? SnapshotEstimate { get; init; }

    /// <summary>Row changes captured since the start.</summary>
    public long Changes { get; init; }

    /// <summary>Source transactions committed to the log since the start.</summary>
    public long Transactions { get; init; }

    /// <summary>How often changes were found missing since the start, by their cause.</summary>
    public IReadOnlyDictionary<string, long> Gaps { get; init; } = new Dictionary<string, long>();

    /// <summary>What does not stop the connector but needs attention, such as a rule that matches no column.</summary>
    public IReadOnlyList<Finding> Findings { get; init; } = [];
}

/// <summary>A connector's database, as it was seen a second ago.</summary>
/// <param name="Position">Everything before is in the log.</param>
/// <param name="LagBytes">What the database's log has beyond it.</param>
/// <param name="LagSeconds">How long ago that log ended where the connector is now.</param>
public sealed record SourceState(string Position, long LagBytes, double LagSeconds)
{
    /// <summary>The replication slot for which the database keeps its log.</summary>
    public string Slot { get; init; } = "";

    /// <summary>Commit time of the newest transaction in the log.</summary>
    public DateTimeOffset? LastCommit { get; init; }

    /// <summary>What the database keeps of its log for the connector.</summary>
    public long RetainedWalBytes { get; init; }

    /// <summary>What it may still write before it gives up the slot; null without a limit.</summary>
    public long? SafeWalBytes { get; init; }

    /// <summary>reserved, extended, unreserved or lost.</summary>
    public string WalStatus { get; init; } = "";

    /// <summary>Old transactions for which it keeps its log, however far the connector is; null if there are none.
    /// </summary>
    public string? PinnedBy { get; init; }

    /// <summary>How long the oldest of them has been open; 0 if there are none.</summary>
    public double PinnedSeconds { get; init; }
}

/// <param name="Topic">Its name.</param>
/// <param name="Table">The captured table that it is of; null for another topic.</param>
/// <param name="Committed">Records committed since the connector last connected.</param>
/// <param name="LagRows">Records received from the database and not committed yet.</param>
/// <param name="LagBytes">Their size.</param>
/// <param name="LagSeconds">How long the oldest of them has been waiting, at most.</param>
public sealed record TopicState(
    string Topic, string? Table, long Committed, long LagRows, long LagBytes, double LagSeconds);
