namespace Millrace.Base.Config;

// The defaults that release 0.7.0 changed.
public sealed partial record Compatibility
{
    /// <summary>Whether a server opens its SQL port on loopback without being asked.</summary>
    public bool OpensSqlPort => IsAtLeast(Release.V07);

    /// <summary>Whether saving the rows takes the place of <see cref="StopsAtPossibleRestore"/>.</summary>
    public bool SavesRowsAtPossibleRestore => IsAtLeast(Release.V07);

    /// <summary>Whether saving the rows takes the place of <see cref="CopyStopsAtDroppedPartition"/>.</summary>
    public bool SavesDroppedPartition => IsAtLeast(Release.V07);
}
