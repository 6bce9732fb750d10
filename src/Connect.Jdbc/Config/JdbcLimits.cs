using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>The limits of the relational products as a pipeline's targets.</summary>
internal static class JdbcLimits
{
    /// <summary>The decimals of SQL Server and Redshift.</summary>
    public const int DecimalDigits = 38, DefaultScale = 18;

    public const int RedshiftTextBytes = 65_535;

    /// <summary>The longest names of tables, for messages.</summary>
    public const string NameLengths = "63 bytes in PostgreSQL, 64 characters in MySQL";

    /// <summary>What a staging table has beyond the columns of its original.</summary>
    private const int StageColumns = 1;

    public static TargetLimits Postgres { get; } = Of("PostgreSQL") with
    {
        TakesKeyless = true,
        ScansRows = true,
        AppliesInSessions = true,
        TakesPrefix = true,
    };

    public static TargetLimits MySql { get; } = Of("MySQL, MariaDB") with
    {
        TakesKeyless = true,
        ScansRows = true,
        TakesPrefix = true,
        MaxDigits = 65,
    };

    public static TargetLimits SqlServer { get; } = OfRows("SQL Server") with
    {
        MaxTimeDigits = 7,
        Years = (1, 9999),
        MaxColumns = 1024 - StageColumns,
        MaxKeyBytes = 900,
    };

    public static TargetLimits Redshift { get; } = OfRows("Redshift") with
    {
        HasCostlyReads = true,
        MaxColumns = 1600 - StageColumns,
        MaxValueBytes = RedshiftTextBytes,
    };

    /// <summary>Other migrations alter such a table too, but its rows are then copied again.</summary>
    private static TargetLimits OfRows(string product) => Of(product) with
    {
        StandIn = "a stand-in",
        Alters = Alterations.AddColumn,
        MaxDigits = DecimalDigits,
        DefaultScale = DefaultScale,
    };

    private static TargetLimits Of(string product) => new(product)
    {
        Visibility = "whole transactions",
        Swap = "one transaction",
        Alters = Alterations.OfColumns,
        MaxTimeDigits = 6,
        IsRelational = true,
    };
}
