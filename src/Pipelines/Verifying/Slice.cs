using Millrace.Connect.Copying;
using Millrace.Connect.Verifying;

namespace Millrace.Pipelines.Verifying;

/// <summary>The ways in which a pass reads a table, in their order. Most tables need only one of them.</summary>
internal enum SliceStage
{
    /// <summary>Checksums of ranges, in the order of the source's keys.</summary>
    Ranges,

    /// <summary>The target's keys in its own order, to find the rows that only it has.</summary>
    TargetKeys,

    /// <summary>The source's rows, each of which is read back through the sink.</summary>
    Rows,
}

/// <summary>Where a slice of a table begins. It is stored, and has a user's key, so no status may show it.</summary>
/// <param name="Rows">About how many rows the slice has.</param>
internal sealed record SliceStart(SliceStage Stage, int Rows)
{
    public const int MaxRows = 5000;

    /// <summary>The last key of the slice before; null at the beginning of a stage.</summary>
    public IReadOnlyList<string>? After { get; init; }

    /// <summary>Whether an earlier range was not read in the target, so that the stage of its keys is needed.</summary>
    public bool NeedsTargetKeys { get; init; }

    public bool IgnoresExtraRows { get; init; }

    public SliceStart Begin(SliceStage stage) => this with { Stage = stage, After = null };
}

/// <summary>The result of comparing some thousand rows.</summary>
/// <param name="Next">Null at the end of the table.</param>
internal sealed record Slice(TableResult Result, SliceStart? Next)
{
    /// <summary>Why the table cannot be compared in slices, as a clause; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Whether rows that only the target has cannot be found.</summary>
    public bool MissesExtraRows { get; init; }

    public static Slice Skipped(string reason) => new(new TableResult(""), Next: null) { Obstacle = reason };
}

/// <summary>
/// A session in each database that compares slices. It holds no transaction between its queries, and tells a
/// difference from a change on its way. After an exception it is disposed of.
/// </summary>
internal interface ISliceReader : IAsyncDisposable
{
    /// <summary>Connects, and sets <see cref="VerificationPass.Scanner"/>.</summary>
    Task OpenAsync(CancellationToken cancellation);

    Task<Slice> ReadAsync(DescribedTable table, SliceStart start, CancellationToken cancellation);
}
