namespace Millrace.Core.Log;

/// <summary>
/// What messages advise about damaged files. A backup lacks the newest data, so none advises overwriting a file.
/// </summary>
internal static class Remedies
{
    public const string ForRecords = "Keep the files as they are: in a cluster, another replica repairs them. Without "
        + "one, see docs/operate/durability.md, Restoring.";

    public const string ForMetadata = "Keep the files as they are: a node of a cluster fetches the metadata from the "
        + "quorum again. For a single node, see docs/operate/durability.md, Restoring the metadata.";
}
