namespace Millrace.Base.Config;

// The defaults that release 0.7.0 changed.
public sealed partial record Compatibility
{
    /// <summary>
    /// Whether tables get topics only on request. A stream then has its own, and other readers need --events.
    /// </summary>
    public bool WritesTopicsOnRequest => IsAtLeast(Release.V07);

    /// <summary>Whether a new reader joins its database's capture whatever tables and masks they have.</summary>
    public bool SharesOneCapture => IsAtLeast(Release.V07);

    /// <summary>Whether a new pipeline gives each target the rows that PostgreSQL gets of documents.</summary>
    public bool MakesRowsOfDocuments => IsAtLeast(Release.V07);

    /// <summary>Whether only a pipeline, a source or a view itself writes and deletes its parts.</summary>
    public bool GuardsParts => IsAtLeast(Release.V07);

    /// <summary>Whether a server opens its SQL port on loopback without being asked.</summary>
    public bool OpensSqlPort => IsAtLeast(Release.V07);

    /// <summary>Whether a new pipeline prints the hints that need no action only in a dry run.</summary>
    public bool KeepsAdviceForDryRun => IsAtLeast(Release.V07);

    /// <summary>Whether <c>doctor</c> gives scripts an error for an object's problem that is no wrong result.</summary>
    public bool DoctorFailsForStoppedObjects => IsAtLeast(Release.V07);

    /// <summary>Whether saving the rows takes the place of <see cref="StopsAtPossibleRestore"/>.</summary>
    public bool SavesRowsAtPossibleRestore => IsAtLeast(Release.V07);

    /// <summary>Whether saving the rows takes the place of <see cref="CopyStopsAtDroppedPartition"/>.</summary>
    public bool SavesDroppedPartition => IsAtLeast(Release.V07);

    /// <summary>Whether a new reader is refused if a clear column refers to a hidden one, and not only warned.
    /// </summary>
    public bool RefusesLeaks => IsAtLeast(Release.V07);

    /// <summary>Whether a store's table is refused to a second pipeline even if it could share it with its owner.
    /// </summary>
    public bool RefusesSecondWriter => IsAtLeast(Release.V07);

    /// <summary>Whether a table with a pseudonym withholds its new columns until the user decides.</summary>
    public bool WithholdsNewColumns => IsAtLeast(Release.V07);

    /// <summary>Whether pseudonyms without --pseudonym-key get a key that the pipeline keeps as a secret.</summary>
    public bool MakesPseudonymKey => IsAtLeast(Release.V07);

    /// <summary>Whether a post with the header Idempotency-Key is stored once even without ?idempotent.</summary>
    public bool HonorsIdempotencyKeys => IsAtLeast(Release.V07);

    /// <summary>Whether the HTTP sink's Idempotency-Key is a quoted id that a recreated topic does not reuse.</summary>
    public bool SendsUniqueIdempotencyKeys => IsAtLeast(Release.V07);

    /// <summary>Whether a pipeline's webhook gets the old values of rows that have a key.</summary>
    public bool SendsOldValues => IsAtLeast(Release.V07);

    /// <summary>Whether a webhook's new address gets a copy of the tables only on request.</summary>
    public bool MovesWebhookWithoutCopy => IsAtLeast(Release.V07);

    /// <summary>Whether a stream only announces a constant default or a rename, and sends no row for it.</summary>
    public bool AnnouncesNewColumns => IsAtLeast(Release.V07);

    /// <summary>Whether a share group without key order keeps a record until its dead-letter topic takes letters.
    /// </summary>
    public bool AwaitsLetterTopic => IsAtLeast(Release.V07);

    /// <summary>Whether a SQL source has the option native_semantics unless its statement turns that off.</summary>
    public bool HasNativeSemantics => IsAtLeast(Release.V07);

    /// <summary>Whether a view that is imported for the first time has the option follow.</summary>
    public bool FollowsImportedDefinitions => IsAtLeast(Release.V07);

    /// <summary>Whether a statement that reads a materialized view fails rather than mix different moments.</summary>
    public bool RequiresOneMoment => IsAtLeast(Release.V07);

    /// <summary>Whether a view that is not materialized has the time zone that its reader has set.</summary>
    public bool PlainViewsUseSessionZone => IsAtLeast(Release.V07);

    /// <summary>Whether SQL's clients see a source's enums, domains, citext, ranges and addresses as such.</summary>
    public bool ShowsSourceTypes => IsAtLeast(Release.V07);

    /// <summary>Whether a pipeline's C# classes have enums, times and all decimals in place of strings.</summary>
    public bool GeneratesRichClasses => IsAtLeast(Release.V07);

    /// <summary>Whether SHOW CREATE names an object's defaults even if they are the server's.</summary>
    public bool ShowCreateNamesDefaults => IsAtLeast(Release.V07);
}
