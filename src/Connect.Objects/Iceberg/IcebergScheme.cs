using Millrace.Connect.Config;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>A namespace of an Iceberg catalog as a pipeline's target.</summary>
public sealed class IcebergScheme() : TargetScheme("iceberg")
{
    private const string MetricsOfNewTables = TableSettings.Tables + ".auto-create-props." + ColumnMetrics.Prefix;

    internal static TargetLimits Declared { get; } = new("Iceberg")
    {
        DerivesColumns = true,
        Columns = new() { TakesName = name => !name.Contains('.') }, // Readers take a dot for a member of a struct.
        FindsRows = true,
        ScansRows = true,
        TakesPrefix = true,
        TakesPartitions = true,
        Visibility = "each table, once a minute",
        HasCostlyReads = true,
        Swap = "one commit for each table",
        Alters = Alterations.OfColumns | Alterations.FillColumn | Alterations.RenameTable,
        MaxTimeDigits = Columns.ColumnTypes.Timestamp.Scale,
    };

    internal override TargetLimits Limits => Declared;

    internal override UrlForm Form => new("[CLIENT:SECRET@]HOST[:PORT][/PATH]/NAMESPACE", 443)
    {
        Path = ".*[^/]",
        Tls = "verify-full",
        Others = OtherParameters.OfSink,
    };

    internal override IReadOnlyList<string> PasswordProperties => ["iceberg.catalog.credential"];

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url)
    {
        var path = url.Database.Split('/');
        return new()
        {
            ["iceberg.catalog.uri"] = string.Join('/', [HttpUrlOf(url, takesAuthority: false), .. path[..^1]]),
            ["iceberg.catalog.credential"] = url.User.Length == 0 ? url.Password : $"{url.User}:{url.Password}",
            ["iceberg.tables"] = path[^1] + ".${topic}",
        };
    }

    internal override Dictionary<string, string> PropertiesFor(SourceScheme source) => new()
    {
        ["iceberg.tables.upsert-mode-enabled"] = "true",
        ["iceberg.tables.auto-create-enabled"] = "true",
        ["iceberg.tables.evolve-schema-enabled"] = "true",
        ["iceberg.control.commit.interval-ms"] = "60000",
    };

    internal override IEnumerable<Finding> CaveatsOf(ConnectorConfig sink, Field field)
    {
        var settings = new TableSettings(sink);
        var column = settings.NewColumns.Of(field.Name, field.Schema, default);
        var isDecimal = (field.Schema.Items ?? field.Schema).Logical.Kind == LogicalKind.Decimal;
        if (isDecimal && column.All.Any(it => it.Kind == LogicalKind.String))
            yield return new("number_as_text", "these decimals become strings, in which 9 is greater than 100",
                "give --cast 'column TABLE.COLUMN to decimal(38,9)'. For all decimals without a scale, "
                + InUrl($"{IcebergProperties.DecimalScale.Name}=9"));
        if (column.All.Any(it => it.Kind == LogicalKind.Time))
            yield return new("time_not_readable", "Spark cannot read these columns of Iceberg's type time",
                "for Spark, " + InUrl($"{IcebergProperties.TimeAsString.Name}=true"));
        var hasChosenMetrics = ColumnMetrics.ChosenModeOf(column, sink.All, MetricsOfNewTables) is not null;
        if (ColumnMetrics.LacksDefaultBounds(column) && !hasChosenMetrics)
            yield return new("column_without_bounds",
                "these int and float columns get no bounds, so a filter on them reads every file",
                InUrl($"{MetricsOfNewTables}default=truncate(16)") + ". Once such a column is widened, pyiceberg "
                + "cannot filter earlier snapshots by it");
        var isOfGlue = settings.IsS3Tables || sink[IcebergProperties.RestSigningName] == "glue";
        if (isOfGlue && !sink[IcebergProperties.LowerCaseColumns] && field.Name.Any(char.IsUpper))
            yield return new("name_in_mixed_case",
                "AWS Glue lists columns in lower case, and does not support these names in S3 Tables",
                InUrl($"{IcebergProperties.LowerCaseColumns.Name}=true&"
                    + $"{IcebergProperties.SchemaCaseInsensitive.Name}=true"));

        static string InUrl(string parameters) => $"create the pipeline with {parameters} in the target's URL";
    }
}
