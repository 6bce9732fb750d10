using Millrace.Connect.Config;

namespace Millrace.Connect.Pipelines;

/// <summary>A sink that can give its target the tables of a source database.</summary>
public interface IPipelineTarget
{
    ISchemaCopier Copier { get; }
}

/// <summary>
/// What a pipeline does in its databases besides moving rows. Failures are a <see cref="ConnectorException"/>, or a
/// SinkUnavailableException if they may pass. A database is given as the configuration of a sink that writes to it.
/// </summary>
public interface ISchemaCopier
{
    /// <summary>Plans the target's tables and checks them, without changing anything.</summary>
    Task<SchemaPlan> PlanAsync(DatabasePair pair, CancellationToken cancellation);

    /// <summary>Runs <see cref="SchemaPlan.Before"/>.</summary>
    Task CreateAsync(ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation);

    /// <summary>Runs <see cref="SchemaPlan.After"/>, apart from what an earlier attempt has done.</summary>
    Task FinishAsync(ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation);

    /// <summary>Names the source's tables and columns that the target lacks or has with another type.</summary>
    Task<IReadOnlyList<string>> DifferencesAsync(DatabasePair pair, CancellationToken cancellation);

    /// <summary>Moves the target's sequences to the source's values, and returns how many there are.</summary>
    Task<int> AdvanceSequencesAsync(DatabasePair pair, CancellationToken cancellation);

    /// <summary>Drops a publication of PostgreSQL.</summary>
    Task DropPublicationAsync(ConnectorConfig source, string name, CancellationToken cancellation);
}

public sealed record DatabasePair(ConnectorConfig Source, ConnectorConfig Target, TableSelection Selection);

public sealed class SchemaPlan
{
    /// <summary>The full names of all tables of the source, also of those that are not selected.</summary>
    public List<string> AllTables { get; } = [];

    public List<string> Tables { get; } = [];

    /// <summary>The full names of the selected tables' columns.</summary>
    public List<string> Columns { get; } = [];

    public long EstimatedRows { get; set; }

    /// <summary>The estimated rows of each selected table, by its full name.</summary>
    public Dictionary<string, long> TableRows { get; } = [];

    /// <summary>The statements that create the tables.</summary>
    public List<string> Before { get; } = [];

    /// <summary>The statements that create indexes and constraints after the initial copy.</summary>
    public List<string> After { get; } = [];

    public List<Finding> Findings { get; } = [];
}
