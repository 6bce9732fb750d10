using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Verifying;

/// <summary>The differences that the user has asked for. No copy would end them, so they are no findings.</summary>
internal sealed class Exemptions(TargetContext context, SourceScheme source)
{
    public static async Task<Exemptions> ReadAsync(
        VerificationPass pass, ITargetNotes notes, CancellationToken cancellation)
    {
        var context = new TargetContext(pass.Config, pass.Capture, pass.Connectors.BootstrapServers) { Notes = notes };
        await context.Kept.ReadAsync(cancellation);
        return new Exemptions(context, pass.Connectors.Plugins.SourceOf(pass.Capture));
    }

    /// <summary>Whether an application may write the target, until the cutover is undone.</summary>
    public static async Task<bool> IsCutOverAsync(ITargetNotes notes, CancellationToken cancellation) =>
        await notes.ReadAsync(CutoverMark.Note, cancellation) is { Length: > 0 }
        || await notes.ReadAsync(CutoverMark.SafeNote, cancellation) is { Length: > 0 };

    /// <summary>
    /// Whether the target keeps rows of a table that the source no longer has. Those of a dropped collection do not
    /// belong among its successor's.
    /// </summary>
    public bool KeepsRows(string table) =>
        context.Deletions.SkipsDeletes || context.Kept.Of(table) is { HasRows: true, Truncate: null };

    /// <summary>Why the target need not have a table's rows as the source has them; null if it must.</summary>
    public string? Of(string table)
    {
        var (sink, capture) = (context.Config, context.Capture);
        var skipped = ConnectorConfig.Split(
            capture.Given.GetValueOrDefault(CaptureProperties.SkippedOperations.Name, ""));
        if (skipped.Any(operation => operation is "c" or "u"))
            return $"{CaptureProperties.SkippedOperations.Name} leaves out changes";
        if (sink.ToleratesErrors)
            return "errors.tolerance lets the sink skip rows";
        if (!string.IsNullOrWhiteSpace(sink.Given.GetValueOrDefault(Losses.Property)))
            return $"{Losses.Property} lets the sink change values";
        return SnapshotLimits.Find(capture, table, source.ListedNameOf(capture, table)) is { } limit
            ? $"{limit} leaves out rows" : null;
    }
}
