using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Millrace.Credentials.Http;

namespace Millrace.Demo;

/// <summary>The demo's Millrace with its connectors: a single server, or a cluster whose nodes all have their files.
/// </summary>
internal sealed class PrivateMillrace : IDisposable
{
    private static readonly TimeSpan MetadataTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Creating a pipeline checks both databases and creates tables, which is slow on a busy machine.
    /// </summary>
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);

    private readonly Lazy<IAdminClient> _admin;
    private readonly HttpClient _http =
        HttpFactory.Unrestricted.Create(new() { UsesEnvironmentProxy = false, Timeout = RequestTimeout });

    public PrivateMillrace(
        IShopDatabase database, IEnumerable<ServerCopy> sinks, DemoOptions options, string directory, Guard guard)
    {
        var (nodes, topics) = (options.Nodes, ShopDatabases.Topics(options.Source));
        var connector = Path.Combine(directory, "shop.properties");
        File.WriteAllText(connector, database.ConnectorProperties + $"""
            name=shop
            topic.prefix={TopicPrefix}
            snapshot.mode=initial
            topic.creation.default.partitions=3
            key.converter=org.apache.kafka.connect.json.JsonConverter
            key.converter.schemas.enable=false
            value.converter=org.apache.kafka.connect.json.JsonConverter
            value.converter.schemas.enable=false

            """);
        List<string> connectors = ["--connector", connector];
        foreach (var sink in sinks)
        {
            connectors.AddRange("--connector", Path.Combine(directory, $"{sink.Name}.properties"));
            File.WriteAllText(connectors[^1], sink.ConnectorFile(topics, database.SinkTransforms));
        }

        var brokers = Enumerable.Range(0, nodes).Select(_ => NewAddress()).ToList();
        Bootstrap = string.Join(',', brokers);
        string[] single = ["--kafka", Bootstrap, .. connectors];
        Nodes = nodes == 1
            ? [new("Millrace", Path.Combine(directory, "millrace"), single, guard)]
            : [.. ConfigFiles(brokers, directory).Select((file, i) => new MillraceNode($"node {i + 1}",
                Path.Combine(directory, $"node{i + 1}"), ["--config", file, .. connectors], guard))];
        _admin = new(() => new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Bootstrap })
            .SetLogHandler((_, _) => { }).Build());
    }

    public static string TopicPrefix => "shop";

    /// <summary>The bootstrap addresses for Kafka clients.</summary>
    public string Bootstrap { get; }

    public IReadOnlyList<MillraceNode> Nodes { get; }

    public string LastOutput => string.Join("\n\n", Nodes.Select(node => node.LastOutput));

    public void ThrowIfFailed()
    {
        foreach (var node in Nodes)
            node.ThrowIfFailed();
    }

    public Task StartAsync(CancellationToken cancelled) =>
        Task.WhenAll(Nodes.Select(node => node.StartAsync(cancelled)));

    public async Task CreatePipelineAsync(JsonObject request, CancellationToken cancelled)
    {
        using var body = new StringContent(request.ToJsonString(), Encoding.UTF8, "application/json");
        try
        {
            using var response = await _http.PostAsync(new Uri($"http://{Nodes[0].Http}/pipelines"), body, cancelled);
            if (!response.IsSuccessStatusCode)
                throw new DemoException(
                    $"Cannot create the pipeline: {await response.Content.ReadAsStringAsync(cancelled)}");
        }
        catch (Exception e) when (e is HttpRequestException or TaskCanceledException
            && !cancelled.IsCancellationRequested)
        {
            throw new DemoException($"Cannot create the pipeline on {Nodes[0].Name}: {e.Message}");
        }
    }

    /// <summary>The cluster's node that runs the connector, as the REST API reports it.</summary>
    public async Task<MillraceNode> ConnectorNodeAsync(CancellationToken cancelled)
    {
        try
        {
            var address = new Uri($"http://{Nodes[0].Http}/connectors/shop/status");
            var status = await _http.GetStringAsync(address, cancelled);
            var worker = $"{JsonNode.Parse(status)?["connector"]?["worker_id"]}";
            return Nodes.FirstOrDefault(node => node.Name == worker.Replace('-', ' '))
                ?? throw new DemoException($"No node runs the connector. Its status is {status}");
        }
        catch (HttpRequestException failure)
        {
            throw new DemoException($"Cannot read the connector's status from {Nodes[0].Name}: {failure.Message}");
        }
    }

    /// <summary>The sum of a sink's committed offsets; null while no node can tell.</summary>
    public async Task<long?> PositionAsync(string sink, CancellationToken cancelled) =>
        (await AskAsync($"connectors/{sink}/offsets", cancelled))?["offsets"]!.AsArray()
        .Sum(one => (long)one!["offset"]!["kafka_offset"]!);

    /// <summary>Reads a route of the REST API; null while no node answers.</summary>
    public async Task<JsonNode?> AskAsync(string route, CancellationToken cancelled)
    {
        foreach (var node in Nodes)
        {
            try
            {
                return JsonNode.Parse(await _http.GetStringAsync(new Uri($"http://{node.Http}/{route}"), cancelled));
            }
            catch (Exception e) when (e is HttpRequestException or IOException or TaskCanceledException)
            {
                // The node is down or starting.
            }
        }

        return null;
    }

    /// <summary>The number of partitions, if each has an in-sync replica on every node; otherwise null.</summary>
    public int? PartitionsInSync()
    {
        try
        {
            var partitions = _admin.Value.GetMetadata(MetadataTimeout).Topics.SelectMany(it => it.Partitions).ToList();
            return partitions.TrueForAll(it => it.InSyncReplicas.Length == Nodes.Count) ? partitions.Count : null;
        }
        catch (KafkaException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        _http.Dispose();
        if (_admin.IsValueCreated)
            _admin.Value.Dispose();
        foreach (var node in Nodes)
            node.Dispose();
    }

    private static string NewAddress() => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{FreePort.Next()}");

    /// <summary>Writes the file of a KRaft node for each broker address, and returns the paths.</summary>
    private static IEnumerable<string> ConfigFiles(List<string> brokers, string directory)
    {
        var controllers = brokers.ConvertAll(_ => NewAddress());
        for (var i = 0; i < brokers.Count; i++)
        {
            var file = Path.Combine(directory, $"node{i + 1}.properties");
            File.WriteAllText(file, $"""
                node.id={i + 1}
                process.roles=broker,controller
                controller.quorum.voters={string.Join(',', controllers.Select((it, at) => $"{at + 1}@{it}"))}
                controller.listener.names=CONTROLLER
                listeners=PLAINTEXT://{brokers[i]},CONTROLLER://{controllers[i]}
                advertised.listeners=PLAINTEXT://{brokers[i]}

                """);
            yield return file;
        }
    }
}
