using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>The hints that depend on the service behind a target's URL. Nothing here connects.</summary>
public sealed class TargetCaveatTests
{
    private const string Serverless = "redshift://app:secret@shop.1.eu-west-1.redshift-serverless.invalid/dev";

    [Theory]
    [InlineData(Serverless, null, true)]
    [InlineData(Serverless, "21600000", false)]
    [InlineData("redshift://app:secret@shop.1.eu-west-1.redshift.invalid/dev", null, false)]
    public void RedshiftServerlessIsSaidToStayAwakeWithoutAnIdleCheck(string text, string? idleCheckMs, bool hasHint)
    {
        var (scheme, sink) = SinkOf(text, idleCheckMs);

        Assert.Equal(hasHint, scheme.CaveatsOf(sink).Any(it => it.Name == "target_stays_awake"));
    }

    [Theory]
    [InlineData("iceberg.catalog.rest.signing-name=glue", "createdAt", true)]
    [InlineData("iceberg.catalog.rest.signing-name=s3tables", "createdAt", true)]
    [InlineData("iceberg.catalog.warehouse=1:s3tablescatalog/b", "createdAt", true)]
    [InlineData("iceberg.catalog.rest.signing-name=glue", "created_at", false)]
    [InlineData("iceberg.catalog.warehouse=w", "createdAt", false)]
    [InlineData("iceberg.catalog.rest.signing-name=glue&iceberg.tables.lower-case-columns=true"
        + "&iceberg.tables.schema-case-insensitive=true", "createdAt", false)]
    public void OnlyAmazonsCatalogsGetAHintAboutMixedCase(string parameters, string column, bool hasHint)
    {
        var (scheme, sink) = SinkOf($"iceberg://127.0.0.1/lake?{parameters}");

        var caveats = scheme.CaveatsOf(sink, new Field(column, Schema.String));

        Assert.Equal(hasHint, caveats.Any(it => it.Name == "name_in_mixed_case"));
    }

    private static (TargetScheme Scheme, ConnectorConfig Sink) SinkOf(string url, string? idleCheckMs = null)
    {
        var source = DatabaseUrl.OfSource(Plugins.All, "postgres://app@127.0.0.1/shop");
        var target = DatabaseUrl.OfTarget(Plugins.All, url);
        var pair = new TargetProperties((SourceScheme)source.Scheme, (TargetScheme)target.Scheme);
        var sink = pair.OfSession(Plugins.All, "shop", target).With(pair.OfReader("shop", target, hasSchemas: false));
        if (idleCheckMs is not null)
            sink[PipelineSettings.IdleCheckProperty] = idleCheckMs;
        return (pair.Target, Plugins.All.Validate(sink));
    }
}
