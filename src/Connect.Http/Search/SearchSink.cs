using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.Http.Search;

/// <summary>The sink for OpenSearch and Elasticsearch.</summary>
public sealed partial class SearchSink(SearchFlavor flavor = SearchFlavor.Confluent) : ISink, IClaimingSink
{
    public IEnumerable<ConfigDefinition> Properties => SearchProperties.Of(flavor);

    public OriginalProperties Original => SearchOriginals.All;

    public IReadOnlyDictionary<string, string> Translate(
        IReadOnlyDictionary<string, string> given, ConfigReport report) => SearchOriginals.Translate(given, report);

    public void Check(ConnectorConfig config, ConfigReport report) => AmazonLogin.Check(new(config), report);

    public IEnumerable<string> Hosts(ConnectorConfig config) => new SearchSettings(config).Nodes.Select(n => n.IdnHost);

    public bool IsKeyed(ConnectorConfig config) =>
        !config[SearchProperties.KeyIgnore] && config[SearchProperties.TopicKeyIgnore] is [];

    public bool UsesVersions(ConnectorConfig config) => true;

    public bool DeletesFlaggedRows(ConnectorConfig config) => false;

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var settings = new SearchSettings(config);
        var findings = new List<Finding>();
        using var client = new SearchClient(settings, findings.Add);
        await client.GetAsync(config[SearchProperties.DeletedIndex], ["preflight"], cancellation);
        if (flavor == SearchFlavor.Aiven && IsKeyed(config) && !config.Given.ContainsKey(SearchProperties.Tombstones))
            findings.Add(new Finding("tombstones_ignored", "a tombstone leaves its document in the index, as with "
                + "Aiven's connector", $"set {SearchProperties.Tombstones} to delete, or to ignore if that is intended")
            { Severity = Severity.Hint });

        // Transforms may change the topics' names.
        foreach (var index in config[SinkProperties.Transforms] is []
            ? config[SinkProperties.Topics].Select(settings.IndexOf) : [])
        {
            var count = (await client.UuidsAsync(index, cancellation)).Count;
            if (count == 0)
                findings.Add(new Finding("index_missing", $"index {index} does not exist, so the sink creates it",
                    "to choose its settings or mapping, create the index or a template first")
                { Severity = Severity.Hint });
            else if (count > 1 && IsKeyed(config))
                findings.Add(AliasFinding(index, count));
            if (count > 0 && IsKeyed(config) && await new SourceFilter(client, index).IsSetAsync(cancellation))
                findings.Add(new Finding("source_excludes_fields", $"index {index} leaves fields out of _source, so an "
                    + "update that lacks one of them is refused",
                    "keep all fields in _source, or set REPLICA IDENTITY FULL on the table")
                { Severity = Severity.Hint });
        }
        return findings;
    }

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation)
    {
        var settings = new SearchSettings(context.Config);
        return Task.FromResult<ISinkTask>(new SearchTask(settings, new SearchClient(settings, context.Found), context));
    }

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new IndexClaims(new SearchSettings(config));

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(IsKeyed(config) ? new SearchReader(new SearchSettings(config)) : null);

    internal static Finding AliasFinding(string index, int count) => new("index_alias",
        $"{index} stands for {count} indices, and changes reach only the documents in one of them",
        "use an index, or an alias of one index");
}
