using Millrace.Connect.Config;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Search;

/// <summary>OpenSearch or Elasticsearch as a pipeline's target.</summary>
public sealed class SearchScheme(string name) : TargetScheme(name)
{
    internal static TargetLimits Declared { get; } = new("OpenSearch")
    {
        Visibility = "each row, at the next refresh",
        Swap = "an alias moves",
        Alters = Alterations.Extensions | Alterations.FillColumn | Alterations.RenameColumn | Alterations.RenameTable,
        MaxKeyBytes = SearchSettings.MaxIdBytes,
        Columns = new() { TakesName = IndexMapping.TakesName, HoldsNaN = false },
    };

    internal override TargetLimits Limits =>
        Name == "opensearch" ? Declared : Declared with { Product = "Elasticsearch", StandIn = "OpenSearch" };

    internal override UrlForm Form => new("[USER:PASSWORD@]HOST[:PORT][/PREFIX]", 9200)
    {
        Path = "[a-z0-9_-]*",
        Tls = "verify-full",
        Others = OtherParameters.OfSink,
    };

    internal override Dictionary<string, string> LoginOf(DatabaseUrl url) => new()
    {
        ["connection.url"] = HttpUrlOf(url, takesAuthority: true),
        ["connection.username"] = url.User,
        ["connection.password"] = url.Password,
        ["elastic.https.ssl.truststore.location"] = url.Files.Authority,
    };

    internal override Dictionary<string, string> PropertiesFor(SourceScheme source) =>
        new() { [SearchProperties.Managed] = "true", [SearchProperties.JsonObjects] = "true" };

    internal override IEnumerable<Finding> CaveatsOf(ConnectorConfig sink, Field field)
    {
        var isJsonObject = field.Schema.Logical.Kind == LogicalKind.Json && sink[SearchProperties.JsonObjects];
        if (isJsonObject && JsonMembers.MappingOf(field.Name, sink) is null)
            yield return new("number_as_text", "a new index compares the numbers in these JSON columns as text, so "
                + "that a search for more than 50 finds 9 and misses 100", "for ranges, create the pipeline with "
                + $"{SearchProperties.JsonNumbers.Name}=COLUMN.MEMBER in the target's URL");
    }

    internal override IEnumerable<Finding> CaveatsOfDocuments(ConnectorConfig sink)
    {
        if (sink[SearchProperties.JsonObjects] && sink[SearchProperties.JsonNumbers].Count == 0)
            yield return new("number_as_text", "an index compares the numbers within nested documents and arrays as "
                + "text, so that a search for more than 50 finds 9 and misses 100", "for ranges, create the pipeline "
                + $"with {SearchProperties.JsonNumbers.Name}=FIELD.MEMBER in the target's URL");
    }

    internal override string PrefixOf(DatabaseUrl url) => url.Database.Length > 0 ? $"{url.Database}_" : "";
}
