using Millrace.Base;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Targets;

/// <summary>A sink that is a pipeline's target by its own means. Other sinks are written through their tasks.</summary>
internal interface ITargetFactory
{
    /// <summary>Connects; null if this configuration is to be written through the sink's tasks.</summary>
    Task<ITarget?> OpenTargetAsync(TargetContext context, CancellationToken cancellation);

    /// <summary>Reads a pipeline's checkpoint and changes nothing; null if the target has none.</summary>
    Task<Checkpoint?> ReadCheckpointAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<Checkpoint?>(null);

    /// <summary>Returns null if a copy of their tables makes up for the dead letters.</summary>
    IRedelivery? OpenRedelivery(TargetContext context) => null;

    /// <summary>Fences a deleted pipeline's sessions, and turns on the triggers that it has turned off.</summary>
    Task<TargetRelease> ReleaseAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult(TargetRelease.Complete);

    /// <summary>Fences a pipeline's sessions, and removes its checkpoint and what its copies have staged.</summary>
    Task ForgetAsync(ConnectorConfig config, CancellationToken cancellation) => Task.CompletedTask;
}

/// <summary>Returns whether another pipeline's checkpoint is of the database that this pipeline copies.</summary>
internal delegate Task<bool> SourceTest(Checkpoint other, CancellationToken cancellation);

/// <summary>What a session with a target runs with. The secrets are read anew for each session.</summary>
/// <param name="Config">The pipeline's sink connector; for the tables' topics, the capture.</param>
/// <param name="Capture">The source connector.</param>
internal sealed record TargetContext(ConnectorConfig Config, ConnectorConfig Capture, string BootstrapServers)
{
    public Action<Notice> Log { get; init; } = _ => { };

    /// <summary>Receives a warning for the status. The pipeline keeps it until the next copy of all tables.</summary>
    public Action<Finding> Found { get; init; } = _ => { };

    /// <summary>Removes the warnings that no longer hold.</summary>
    public Action<Func<Finding, bool>> Withdraw { get; init; } = _ => { };

    /// <summary>Receives the position up to which a reader of events may have passed over changes.</summary>
    public Action<JournalPosition?> Unsent { get; init; } = _ => { };

    /// <summary>The source's product; null for a session that neither copies nor compares.</summary>
    public SourceScheme? Source { get; init; }

    /// <summary>Receives each DDL statement that has run, for the history and the audit log.</summary>
    public Action<string> Altered { get; init; } = _ => { };

    /// <summary>Receives how many rows of a table a copy has replaced or removed, for the same.</summary>
    public Action<string, long> Repaired { get; init; } = (_, _) => { };

    /// <summary>Receives what a copy has done with the rows that the source lacks, for the same.</summary>
    public Action<string> Noted { get; init; } = _ => { };

    /// <summary>Whether a cutover has activated the target, so that the session may store only its position.</summary>
    public bool IsActive { get; init; }

    /// <summary>For a target that cannot keep its checkpoint itself.</summary>
    public required ITargetNotes Notes { get; init; }

    /// <summary>Reads one note of each other pipeline that has this target's URL, by the pipelines' names.</summary>
    public Func<string, CancellationToken, Task<Dictionary<string, string>>> NotesOfOthers { get; init; } =
        (_, _) => Task.FromResult(new Dictionary<string, string>());

    /// <summary>Returns the names of the cluster's plain sinks, by their consumer groups.</summary>
    public Func<ILookup<string, string>>? PlainSinks { get; init; }

    /// <summary>Whether a plain sink of this worker has read a topic.</summary>
    public Func<string, bool> HasPlainSink { get; init; } = _ => false;

    public SourceTest IsOfOwnSource { get; init; } = (_, _) => Task.FromResult(false);

    /// <summary>Whether a table's column has a pseudonym or is excluded. Old rows may have its clear values.</summary>
    public Func<string, string, bool> Hides { get; init; } = (_, _) => false;

    /// <summary>Whether the allow list leaves a table's column out, so that no policy for drops keeps it.</summary>
    public Func<string, string, bool> Excludes { get; init; } = (_, _) => false;

    /// <summary>Whether a rule may hide fields of a collection. Old rows may have their clear values.</summary>
    public bool HidesFieldsOf(string table) => Source?.HasDocuments == true
        && (Config.Given.ContainsKey(PipelineSettings.PseudonymsProperty)
            || new TableSelection(Capture).RulesOfFields(table).Any());

    public DeletionRule Deletions => DeletionRule.Of(Config, Capture);

    public KeptData Kept => field ??= new(this);
}

/// <summary>Named texts of any size that Kafka keeps for one target. A write is durable on return.</summary>
internal interface ITargetNotes
{
    Task<string?> ReadAsync(string name, CancellationToken cancellation);

    Task WriteAsync(string name, string text, CancellationToken cancellation);
}

/// <summary>A target that was written without a journal, and has every change before this position.</summary>
/// <param name="Tables">All of its tables.</param>
/// <param name="Unfinished">The full names of those that may lack rows or indexes.</param>
internal sealed record Takeover(
    JournalPosition Position, IReadOnlyList<JournalTable> Tables, IReadOnlyList<string> Unfinished);
