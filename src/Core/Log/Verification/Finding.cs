namespace Millrace.Core.Log.Verification;

/// <summary>The severity of a finding. Only an error means that data is lost, wrong or will mislead a reader.</summary>
internal enum Severity
{
    /// <summary>Informational; nothing is wrong.</summary>
    Note,

    /// <summary>Unusual, but either fixed at the next start or not certain to be a problem.</summary>
    Warning,

    Error,
}

/// <summary>One result of a verification.</summary>
internal sealed record Finding
{
    public required Severity Severity { get; init; }

    /// <summary>The stable name of the check, such as <c>batch-crc</c>.</summary>
    public required string Check { get; init; }

    /// <summary>The file's path, relative to the data directory.</summary>
    public required string File { get; init; }

    /// <summary>The position in the file; -1 if the finding has no single position.</summary>
    public long Position { get; init; } = -1;

    /// <summary>The first affected offset; -1 if no offset is affected.</summary>
    public long FirstOffset { get; init; } = -1;

    /// <summary>The last affected offset; -1 if it is unknown, as in a damaged tail.</summary>
    public long LastOffset { get; init; } = -1;

    public required string Problem { get; init; }

    /// <summary>The recommended action; empty if no action is needed.</summary>
    public string Advice { get; init; } = "";
}
