namespace Millrace.Streams.Values;

/// <summary>
/// Why the rows of an object are wrong, or may be. The server reports it as it does a connector's finding, whose type
/// the engine does not know.
/// </summary>
/// <param name="Name">The stable code, by which a user accepts it.</param>
public sealed record SqlFinding(string Name, string Problem, string Cure)
{
    public const string FailedRows = "failed_rows", StaleRows = "stale_rows", RecordsDropped = "records_dropped";
    public const string RowsRepeated = "rows_repeated", TimeUnitSuspect = "time_unit_suspect";
    public const string WatermarkAhead = "watermark_ahead", RowsLate = "rows_late";
    public const string ViewFailed = "view_failed", TableDiffers = "table_differs", ImportOutdated = "import_outdated";
    public const string TopicIncomplete = "topic_incomplete", TransactionIncomplete = "transaction_incomplete";
    public const string ScaleUnchecked = "scale_unchecked", DomainUnchecked = "domain_unchecked";
    public const string LateRowsUnreported = "late_rows_unreported", TypeDiffers = "type_differs";
    public const string ScriptOutdated = "script_outdated", JobStalled = "job_stalled";
    public const string CollationMissing = "collation_missing", CollationVersion = "collation_version";
    public const string CollationDiffers = "collation_differs", SettingsIgnored = "settings_ignored";
    public const string RowsDiffer = "rows_differ";

    /// <summary>The full name of the one table of a source that it concerns; null for the whole object.</summary>
    public string? Table { get; init; }

    /// <summary>Dropping late rows is a watermark's purpose, so only the view's owner can call that a fault.</summary>
    public static bool IsAcceptedByDefault(string code) => code is WatermarkAhead or RowsLate;
}
