namespace Millrace.Pipelines.Control;

/// <summary>What a capture is made for. That decides which checks apply, and which remedies they name.</summary>
/// <param name="Copy">What receives the captured rows, as the subject of a sentence.</param>
internal sealed record CaptureReader(string Copy, string RenameRemedy, string CascadeRemedy)
{
    public static CaptureReader Pipeline { get; } = new(
        Copy: "the target",
        RenameRemedy: "give another --name",
        CascadeRemedy: "if those actions never run, give --ignore-cascades. Otherwise the target would keep those rows "
            + "unchanged: let the pipeline create these tables and their parents in a target with foreign keys, "
            + "remove the actions from the foreign keys, or leave the table out with --exclude");

    public static CaptureReader Sql { get; } = new(
        Copy: "the tables",
        RenameRemedy: "give the source another name",
        CascadeRemedy: "if those actions never run, add WITH (ignore_cascades = true). Otherwise views would keep "
            + "those rows unchanged: remove the actions from the foreign keys, or leave the table out");
}
