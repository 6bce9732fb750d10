using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Targets;

/// <summary>What a session with a target can do. The run and the rules decide by these facts alone.</summary>
internal sealed record TargetAbilities
{
    public JournalContent Content { get; init; } = JournalContent.Rows;

    /// <summary>
    /// Whether its readers expect every change. Before a copy, such a target gets all changes that the journal has up
    /// to the view's position, and commits them. Only its first copy starts at that position.
    /// </summary>
    public bool KeepsHistory { get; init; }

    /// <summary>Whether it refuses an update that lacks a value, with no remedy, if it does not have the row.</summary>
    public bool RefusesPartialRows { get; init; }

    /// <summary>Whether its copies replace single rows, so that a migration's copy can leave the user's.</summary>
    public bool ComparesRows { get; init; }

    /// <summary>Whether a copy can add just the rows that a table without a key lacks, by counting equal ones.
    /// </summary>
    public bool CountsEqualRows { get; init; }

    /// <summary>Whether each table that keeps its extra rows is among <see cref="ITableCopy.Overwritten"/>.</summary>
    public bool OverwritesKeptTables { get; init; }

    /// <summary>Whether its open transaction leaves no trace, so that it may begin one that the journal has in part.
    /// </summary>
    public bool RollsBack { get; init; }

    /// <summary>Whether a backlog is best written as several reads in one commit, by
    /// <see cref="ITarget.BeginWriteAsync"/>.</summary>
    public bool WritesAhead { get; init; }

    /// <summary>Whether each batch also costs queries of the target's rows, so that a backlog needs large ones.
    /// </summary>
    public bool ReadsRowsBack { get; init; }

    /// <summary>Whether it takes a copy that <see cref="CopyOrder.IsAtomic"/>.</summary>
    public bool CopiesAtomically { get; init; }

    /// <summary>Whether it can rename a table among the changes that come with other tables' copy.</summary>
    public bool CarriesRenames { get; init; }
}
