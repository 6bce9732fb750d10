using System.Text;
using Millrace.Connect.Config;
using Millrace.Connect.Cdc.Model;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>
/// Marks a plain source's position as one from a backup. The database has been allowed to discard the changes after
/// it, so the start reads the tables again. The next stored position ends that.
/// </summary>
public static class RestoredPosition
{
    private static readonly byte[] Ending = Encoding.UTF8.GetBytes(",\"restored\":true}");

    public static byte[] Marked(byte[] position) =>
        IsMarked(position) || position is not [_, _, .., (byte)'}'] ? position : [.. position[..^1], .. Ending];

    /// <summary>The tables that signals have added to a source. Only its position records them.</summary>
    public static IEnumerable<string> AddedTablesIn(byte[] position) => CaptureOffset.QueueIn(position).AddedTables;

    internal static bool IsMarked(byte[]? position) => position.AsSpan().EndsWith(Ending);

    /// <summary>Whether a start passes gaps. The user's own choice, and a source from the past, still stop it.
    /// </summary>
    internal static async Task<bool> PassesGapsAsync(
        CaptureContext context, LogPosition position, CancellationToken cancellation) =>
        context.IsRestored && context.Config[SnapshotProperties.Mode] == "initial"
        && context.Config.Given.GetValueOrDefault(SnapshotProperties.GapPolicy.Name) != "fail"
        && await context.Kind.NewCopySource(context.Config, context.Log).FindRewindAsync(position, cancellation)
            is null;
}
