using System.Globalization;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Rules.Modes;

/// <summary>Identifies a change of the journal. A row stores that of its last change.</summary>
internal readonly record struct ChangeId(long CommitMicros, long Offset)
{
    /// <summary>Names the transaction where the time cannot, as in a log of whole seconds; otherwise null.</summary>
    public string? Transaction { get; init; }

    /// <summary>A row that no change has written has the default.</summary>
    public static ChangeId Parse(string? text) => text?.Split('-', 3) is [var commit, var offset, .. var rest]
        ? new(long.Parse(commit, CultureInfo.InvariantCulture), long.Parse(offset, CultureInfo.InvariantCulture))
        {
            Transaction = rest.FirstOrDefault(),
        }
        : default;

    public bool SharesTransactionWith(ChangeId other) =>
        Transaction == other.Transaction && (Transaction is not null || CommitMicros == other.CommitMicros);

    /// <summary>
    /// The id to store after a row's earlier change, which it must cover. The time at which a statement has begun can
    /// precede that of an earlier commit.
    /// </summary>
    public ChangeId After(ChangeId earlier) =>
        Transaction is null ? this : this with { CommitMicros = Math.Max(CommitMicros, earlier.CommitMicros) };

    /// <summary>Neither part decides alone: a new journal starts its offsets again, and a clock can go back.</summary>
    public bool Covers(ChangeId other) => CommitMicros >= other.CommitMicros && Offset >= other.Offset;

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture, $"{CommitMicros}-{Offset}{(Transaction is null ? "" : "-")}{Transaction}");
}

/// <summary>A row from some time on. A deletion is a version too, which has the row's last values.</summary>
/// <param name="Values">In the order of the <see cref="RetainedColumns"/>.</param>
/// <param name="FromMicros">Since the Unix epoch.</param>
internal sealed record RowVersion(Value[] Values, long FromMicros)
{
    public bool IsDeleted { get; init; }

    /// <summary>Whether it may have begun at another time, or versions may be missing before it.</summary>
    public bool IsUncertain { get; init; }

    /// <summary>The default for what a copy has found.</summary>
    public ChangeId Change { get; init; }

    /// <summary>
    /// Returns what the target is to store for this change; null if it has the change already, or has no row to delete.
    /// The result begins later than the latest version, unless one transaction has written both.
    /// </summary>
    /// <param name="latest">Null if the target has never had the row.</param>
    public RowVersion? After(RowVersion? latest)
    {
        if (latest is null)
            return IsDeleted ? null : this;
        var isLogged = Change != default;
        if ((isLogged && latest.Change.Covers(Change)) || (IsDeleted && latest.IsDeleted))
            return null;
        var isSameTransaction = isLogged && latest.Change.SharesTransactionWith(Change);
        var start = isSameTransaction ? latest.FromMicros : Math.Max(FromMicros, latest.FromMicros + 1);
        return this with
        {
            Values = IsDeleted ? latest.Values : Values,
            FromMicros = start,
            IsUncertain = IsUncertain || start != FromMicros,
            Change = isLogged ? Change.After(latest.Change) : latest.Change,
        };
    }
}
