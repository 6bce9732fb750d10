using System.Text.Json.Serialization;
using Millrace.Connect;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Core;

internal enum TablePhase
{
    /// <summary>The target has every change of the table before its position.</summary>
    Following,

    /// <summary>It needs a copy. Readers rely on it, so the target stands still until then.</summary>
    Stale,

    /// <summary>It needs a copy, and its changes are passed over until then.</summary>
    Waiting,

    /// <summary>The target has refused something of it. Its changes are passed over.</summary>
    SetAside,

    /// <summary>The capture no longer selects it. It is remembered, because its rows are the pipeline's.</summary>
    Deselected,
}

/// <summary>The stored state of one table in one target.</summary>
internal sealed record TableProgress(TablePhase Phase)
{
    /// <summary>Null until a change or a view has had the table.</summary>
    public JournalTable? Names { get; init; }

    /// <summary>Whether the pipeline may replace the rows that the target has under this name.</summary>
    public bool IsOwned { get; init; }

    /// <summary>Whether a migration has given it this name, and no copy or request has taken the name since.</summary>
    public bool HasNewName { get; init; }

    /// <summary>Whether the target has ever had all of its rows.</summary>
    public bool WasComplete { get; init; }

    /// <summary>The rules under whose names the target may still have it, oldest first; null after its copy.</summary>
    public IReadOnlyList<TableRule>? Former { get; init; }

    /// <summary>What the user must do for a table that is set aside; null if a copy is enough.</summary>
    public string? Remedy { get; init; }

    /// <summary>The commands in <see cref="Remedy"/>; null if release 0.5.0 has stored it.</summary>
    public IReadOnlyList<RemedyCommand>? Commands { get; init; }

    [JsonIgnore]
    public Remedy? Fix => Remedy is null ? null : new(Remedy, Commands ?? []);

    /// <summary>Why it is not followed.</summary>
    public string? Reason { get; init; }

    /// <summary>While it is due, the code of that reason; null if a release before 0.7.0 has stored it.</summary>
    public string? ReasonCode { get; init; }

    [JsonIgnore]
    public CopyReason? CopyReason => IsDue ? CopyReasons.Stored(ReasonCode, Reason) : null;

    /// <summary>Whether that reason is a user's request, and not a restore or something that the source has done.
    /// </summary>
    public bool IsRequested { get; init; }

    /// <summary>
    /// While it is stale: whether the journal has every removal in the source, and no user has asked to delete rows.
    /// Any other row that only the target has is then the user's.
    /// </summary>
    public bool KeepsUsersRows { get; init; }

    /// <summary>
    /// The position from which the other tables have continued during its copy. Once it has the changes after that,
    /// it <see cref="KeepsUsersRows"/> again. Null if those changes would not be enough.
    /// </summary>
    public JournalPosition? PassedFrom { get; init; }

    /// <summary>
    /// Whether it would keep the user's rows, had the other tables not continued during its copy. If it cannot get the
    /// changes that it has missed, its copy stops before it deletes a row. Only a consent to delete ends that.
    /// </summary>
    public bool AsksBeforeDeleting { get; init; }

    /// <summary>Where its first copy continues under the next view. Any further order of a copy removes it.</summary>
    public Watermark? Watermark { get; init; }

    /// <summary>
    /// Whether its copy follows a user's request or policy, or a removal of rows in the source. Any other copy must
    /// save the rows that it deletes, unless it can show that they are the pipeline's.
    /// </summary>
    public bool HasConsent { get; init; }

    /// <summary>
    /// Whether the target may have changes that a restore has taken from the source. Its copy then also saves the rows
    /// that it replaces, unless a user has requested that copy.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool MayBeOnlyCopy { get; init; }

    /// <summary>The partitions whose rows its copy would remove, unless a user has requested that copy.</summary>
    public string? DroppedPartition { get; init; }

    /// <summary>While it is stale: the attached partitions whose rows are all that it lacks.</summary>
    public IReadOnlyList<string>? Partitions { get; init; }

    /// <summary>Whether it has all rows, but a migration has left defaults, indexes or constraints for later.</summary>
    public bool LacksDetails { get; init; }

    /// <summary>The new columns whose values its copy brings.</summary>
    public IReadOnlyList<string>? AddedColumns { get; init; }

    /// <summary>The former names of the columns that its copy drops, renames or retypes.</summary>
    public IReadOnlyList<string>? ChangedColumns { get; init; }

    /// <summary>Whether readers may see a part of a migration's transaction, whose rest its copy brings.</summary>
    public bool IsHalfMigrated { get; init; }

    [JsonIgnore]
    public bool IsDue => Phase is TablePhase.Stale or TablePhase.Waiting;

    [JsonIgnore]
    public bool TakesChanges => Phase is TablePhase.Following or TablePhase.Stale;

    public TableProgress With(Remedy? fix) => this with { Remedy = fix?.Text, Commands = fix?.Commands };

    public TableProgress Because(CopyReason? reason) =>
        this with { Reason = reason?.Clause, ReasonCode = reason?.Code };
}
