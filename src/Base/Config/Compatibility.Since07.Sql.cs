namespace Millrace.Base.Config;

// The defaults of SQL that release 0.7.0 changed.
public sealed partial record Compatibility
{
    /// <summary>Whether a SQL source has the option native_semantics unless its statement turns that off.</summary>
    public bool HasNativeSemantics => IsAtLeast(Release.V07);

    /// <summary>Whether a view that is imported for the first time has the option follow.</summary>
    public bool FollowsImportedDefinitions => IsAtLeast(Release.V07);

    /// <summary>Whether a statement that reads a materialized view fails rather than mix different moments.</summary>
    public bool RequiresOneMoment => IsAtLeast(Release.V07);

    /// <summary>Whether a view that is not materialized has the time zone that its reader has set.</summary>
    public bool PlainViewsUseSessionZone => IsAtLeast(Release.V07);

    /// <summary>Whether SHOW CREATE names an object's defaults even if they are the server's.</summary>
    public bool ShowCreateNamesDefaults => IsAtLeast(Release.V07);
}
