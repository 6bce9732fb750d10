using Millrace.Connect.Addresses;
using Millrace.Connect.Config;
using Millrace.Connect.SqlServer.Config;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.SqlServer;

/// <summary>SQL Server as a pipeline's source.</summary>
public sealed class SqlServerScheme() : SourceScheme("sqlserver")
{
    private const string Databases = "database.names";

    internal override UrlForm Form => new(UrlForm.Login, 1433) { Tls = "verify-full" };

    internal override bool NamesDatabase => true;

    internal override bool DescribesColumns => true;

    /// <summary>They are local times in steps of 3 milliseconds, so its versions are uncertain.</summary>
    internal override bool HasCommitTimes => true;

    /// <summary>A column keeps its ID in the next capture instance.</summary>
    internal override bool ShowsRenames => true;

    internal override FilterDialect Filters { get; } = new SqlServerFilters();

    internal override string TimeDigitsProperty => SqlServerProperties.TimeDigits.Name;

    internal override bool HasSeventhDigit(Schema field) =>
        field.Logical.IsTemporal && field.Parameters?.Contains(("__debezium.source.column.scale", "7")) == true;

    internal override Dictionary<string, string> PipelinePropertiesFor(TargetScheme? target) =>
        new() { [SqlServerProperties.Datetime2HandlingMode.Name] = "isostring" };

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new(RelationalLoginOf(url))
    {
        [Databases] = url.Database,
        ["database.instance"] = url[ParameterNames.Instance],
        ["database.port"] = url[ParameterNames.Instance].Length > 0 ? "" : $"{url.Server.Port}",
        ["database.encrypt"] = url.TlsMode == "disable" ? "false" : "true",
        ["database.trustServerCertificate"] = url.VerifiesServer ? "false" : "true",
        ["database.serverCertificate"] = url.Files.Authority,
        ["database.ssl.truststore"] = url.VerifiesServer ? url.Files.Authority : "",
    };

    internal override string DatabaseOf(ConnectorConfig capture) => capture.Given.GetValueOrDefault(Databases, "");
}
