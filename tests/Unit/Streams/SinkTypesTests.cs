using Millrace.Schemas.Converters;
using Millrace.Schemas.Types;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;

namespace Millrace.Unit.Streams;

/// <summary>A store of documents gets a view's types, and its jsonb as objects.</summary>
public sealed class SinkTypesTests
{
    private static readonly byte[] Record = """
        {"id":1,"x":7,"price":2.50,"at":"2024-01-31 10:00:00.5Z","fine":"2024-01-31 10:00:00.000001","doc":{"a":1}}
        """u8.ToArray();

    [Theory]
    [InlineData("ElasticsearchSinkConnector", "int32 double decimal(4,2) zoned timestamp timestamp(6) struct")]
    [InlineData("MongoSinkConnector", "int32 double decimal(4,2) timestamp(3) string struct")]
    public void AViewsJsonIsReadByItsColumns(string sink, string expected)
    {
        var view = ViewOf("""
            CREATE TABLE t (id int PRIMARY KEY, x float8, price numeric(4, 2), at timestamptz(3), fine timestamp,
                doc jsonb);
            CREATE MATERIALIZED VIEW v AS TABLE t
            """);
        var properties = ConnectorDefaults.OfSink(view, new() { ["connector.class"] = sink }, Assert.Fail);

        var (schema, _) = new DeclaredJson(properties["value.converter.declared.schema"]).Read("v", Record);
        Assert.Equal(expected, string.Join(' ', schema!.Fields!.Select(field => field.Schema.Logical)));
        Assert.DoesNotContain("key.converter.declared.schema", properties.Keys);
    }

    [Fact]
    public void AKeyedSinkOfGroupsIsWarnedOfNull()
    {
        var view = ViewOf(
            "CREATE STREAM s (k text); CREATE MATERIALIZED VIEW v AS SELECT k, count(*) FROM s GROUP BY 1");
        var notices = new List<string>();
        ConnectorDefaults.OfSink(view, new() { ["primary.key.mode"] = "record_key" }, notices.Add);
        Assert.Contains("(k) is NULL", Assert.Single(notices), StringComparison.Ordinal);
    }

    private static Relation ViewOf(string sql)
    {
        var catalog = Parser.Parse(sql).Cast<CreateStatement>()
            .Select(it => new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text))
            .Aggregate(Catalog.Empty, (all, entry) => all.With(entry.Name, entry));
        return catalog.RelationOf(catalog.Entries["v"]);
    }
}
