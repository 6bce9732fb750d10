using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Pipelines.Products;

namespace Millrace.Pipelines.Control;

/// <summary>A sink that can give its target the tables of a source database.</summary>
public interface IPipelineTarget
{
    ISchemaCopier Copier { get; }
}

/// <summary>
/// What a pipeline does in its target besides writing rows. Failures are a <see cref="ConnectorException"/>, or a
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
}

/// <summary>What a pipeline does in relational databases besides that.</summary>
public interface IRelationalCopier : ISchemaCopier
{
    /// <summary>Compares the tables' columns, and their rows by checksums, while both databases change.</summary>
    Task<Comparison> CompareAsync(DatabasePair pair, IPipelineFlow flow, bool repairs, CancellationToken cancellation);

    /// <summary>Compares the tables that the target's cascades change, unless they were equal after the same reads.
    /// </summary>
    /// <param name="reads">How many tables the source has read beside its stream.</param>
    Task<Comparison> CompareCascadedAsync(
        DatabasePair pair, IPipelineFlow flow, long reads, bool repairs, CancellationToken cancellation);

    /// <summary>For a pair whose definitions cannot be copied: plans the missing tables, and checks the others.
    /// </summary>
    /// <param name="tables">With their topics as the sink's transforms name them.</param>
    Task<SchemaPlan> PlanFromEventsAsync(
        ConnectorConfig target, IEnumerable<TableShape> tables, CancellationToken cancellation);

    /// <summary>Runs <see cref="SchemaPlan.After"/> while rows may be missing. Returns what has to run after them.
    /// </summary>
    Task<List<string>> FinishEarlyAsync(
        ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation);

    /// <summary>Moves the target's sequences to the source's values.</summary>
    Task<AdvancedSequences> AdvanceSequencesAsync(DatabasePair pair, CancellationToken cancellation);

    /// <summary>Drops a publication of PostgreSQL.</summary>
    Task DropPublicationAsync(ConnectorConfig source, string name, CancellationToken cancellation);
}

/// <summary>What a comparison needs of the pipeline that runs between its databases.</summary>
public interface IPipelineFlow
{
    /// <summary>Waits until the target has what the source has now. Returns false if the pipeline stands still.
    /// </summary>
    Task<bool> CatchUpAsync(CancellationToken cancellation);

    /// <summary>Has the source connector read rows again, in their place among the changes.</summary>
    /// <param name="table">The table's full name.</param>
    /// <param name="filter">A condition in the source's SQL; null for all rows.</param>
    Task CopyAgainAsync(string table, string? filter);
}

/// <param name="Differences">The rows, columns and tables that differ, or could not be compared.</param>
/// <param name="Report">Lines for the user.</param>
/// <param name="IsComplete">False if there are columns that checksums cannot compare.</param>
public sealed record Comparison(long Differences, IReadOnlyList<string> Report, bool IsComplete);

/// <param name="Missing">The columns that only the source counts.</param>
public sealed record AdvancedSequences(int Count, IReadOnlyList<string> Missing);

public sealed record DatabasePair(ConnectorConfig Source, ConnectorConfig Target, TableSelection Selection)
{
    /// <summary>A table's name in a target of another product.</summary>
    public string NameOf(string? schema, string table) =>
        Target.Given["collection.name.format"] == "${source.schema}_${source.table}" ? $"{schema}_{table}" : table;
}

public sealed partial class SchemaPlan
{
    /// <summary>The statements that create the tables.</summary>
    public List<string> Before { get; } = [];

    /// <summary>The statements that create indexes and constraints after the initial copy.</summary>
    public List<string> After { get; } = [];

    public List<Finding> Findings { get; } = [];

    /// <summary>How many foreign keys of the source's selected tables cascade.</summary>
    public int SourceCascades { get; set; }

    /// <summary>Whether the target gets each of those keys.</summary>
    public bool HasAllCascades => SourceCascades > 0 && After.Count(HasCascade) == SourceCascades;

    /// <summary>Whether a statement adds a foreign key with CASCADE or SET NULL.</summary>
    public static bool HasCascade(string sql) => Cascade().IsMatch(sql);

    [GeneratedRegex(@"\bON\s+(DELETE|UPDATE)\s+(CASCADE|SET\s+NULL)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Cascade();
}
