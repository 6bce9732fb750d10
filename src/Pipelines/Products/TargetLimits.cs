using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Products;

/// <summary>
/// What a product can hold and guarantee as a pipeline's target. The checks, the writers and the manual all read it.
/// A limit that is null does not exist.
/// </summary>
/// <param name="Product">Its name in messages and in the manual.</param>
internal sealed record TargetLimits(string Product)
{
    private const int BytesPerCharacter = 4;

    /// <summary>Larger values are too rare for a warning about every column of text.</summary>
    private const int OrdinaryBytes = 1 << 20;

    /// <summary>When and how atomically readers see changes, such as "each table, once a minute".</summary>
    public required string Visibility { get; init; }

    /// <summary>How a copy takes the place of a table's rows, such as "an alias moves".</summary>
    public required string Swap { get; init; }

    /// <summary>What the tests run against, if that is not the real service, such as "a stand-in".</summary>
    public string? StandIn { get; init; }

    /// <summary>What it follows in place. After any other migration the table is copied again.</summary>
    public Alterations Alters { get; init; }

    /// <summary>Whether it runs SQL, and so derives its columns only where it gets no whole definitions.</summary>
    public bool IsRelational { get; init; }

    /// <summary>Whether it finds a row without a key by its values, if the source gives definitions.</summary>
    public bool TakesKeyless { get; init; }

    /// <summary>Whether it derives its columns from the types of its events, and not from definitions.</summary>
    public bool DerivesColumns { get; init; }

    /// <summary>Null unless its tables have typed columns that follow the migrations of a collection.</summary>
    public ColumnLimits? Columns { get; init; }

    /// <summary>Whether its reader finds rows by any columns.</summary>
    public bool FindsRows { get; init; }

    /// <summary>Whether its reader scans a table's rows, which may be versions of one key.</summary>
    public bool ScansRows { get; init; }

    /// <summary>Whether several of its sessions can write a backlog, and commit in the source's order.</summary>
    public bool AppliesInSessions { get; init; }

    /// <summary>Whether the names of its tables follow --table-prefix.</summary>
    public bool TakesPrefix { get; init; }

    /// <summary>Whether its new tables follow --order-by.</summary>
    public bool TakesOrder { get; init; }

    /// <summary>Whether its new tables follow --partition-by.</summary>
    public bool TakesPartitions { get; init; }

    /// <summary>Whether it can remove a row that leaves a filter, although it gets every change.</summary>
    public bool FiltersHistory { get; init; }

    /// <summary>Whether it charges for queries, or reads whole files for a few rows. The steady comparison is then off
    /// unless the user turns it on.</summary>
    public bool HasCostlyReads { get; init; }

    /// <summary>Whether a write of a session that has lost its pipeline can still arrive.</summary>
    public bool TakesLateWrites { get; init; }

    /// <summary>The digits of its decimals.</summary>
    public int? MaxDigits { get; init; }

    /// <summary>The digits after the point that it gives a decimal without a scale.</summary>
    public int? DefaultScale { get; init; }

    /// <summary>The digits of its times after the point.</summary>
    public int? MaxTimeDigits { get; init; }

    /// <summary>The years of its dates and timestamps.</summary>
    public (int First, int Last)? Years { get; init; }

    /// <summary>Whether an array can be NULL, and have NULL as an element.</summary>
    public bool HoldsNullArrays { get; init; } = true;

    /// <summary>Whether it gets NaN, infinities and distant dates as the source's text.</summary>
    public bool HoldsSpecialValues { get; init; }

    public int? MaxColumns { get; init; }

    public int? MaxKeyBytes { get; init; }

    public int? MaxValueBytes { get; init; }

    public int? MaxRowBytes { get; init; }

    /// <summary>Whether a source's rows are cast before they reach it, and their types decide its columns.</summary>
    public bool DerivesColumnsOf(SourceScheme source) =>
        DerivesColumns || (IsRelational && source is { DescribesColumns: true, HasDefinitions: false });

    /// <summary>Names the values of a type that it cannot hold.</summary>
    public IEnumerable<string> UnheldOf(DataType type, bool isKey)
    {
        if (isKey && type.Kind == LogicalKind.String && type.Length > MaxKeyBytes / BytesPerCharacter)
            yield return $"keys of more than {MaxKeyBytes} bytes";
        if (type.Kind == LogicalKind.Decimal && MaxDigits is { } digits && !(type.Precision <= digits))
            yield return $"numbers that do not fit a decimal of {digits} digits"
                + (type.Scale is null && DefaultScale is { } scale ? $", {scale} of them after the point" : "");
        var hasFixedSize = type.IsNumeric || type.IsTemporal || type.Kind is LogicalKind.Boolean or LogicalKind.Uuid;
        if (MaxValueBytes is < OrdinaryBytes and var bytes && !hasFixedSize
            && !(type.Length <= bytes / BytesPerCharacter))
            yield return $"values whose text has more than {bytes} bytes";
        if (type.IsTemporal && type.Scale > MaxTimeDigits)
            yield return $"times with more than {MaxTimeDigits} digits after the point";
        if (!HoldsNullArrays && type.Kind is LogicalKind.Array or LogicalKind.Vector or LogicalKind.Map)
            yield return "NULL as an array, or in one";
        var hasYear = type.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;
        if (hasYear && Years is var (first, last))
            yield return $"years outside {first} to {last}";
    }
}
