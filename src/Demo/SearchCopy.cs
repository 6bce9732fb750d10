using System.Text.Json;
using Millrace.Credentials.Http;

namespace Millrace.Demo;

/// <summary>The customers and products, in indices of an OpenSearch node.</summary>
/// <param name="installation">The directory that has bin/opensearch.</param>
internal sealed class SearchCopy(string installation, string directory, Guard guard)
    : ServerCopy(Path.Combine(directory, "opensearch"), guard)
{
    private readonly HttpClient _http = HttpFactory.Unrestricted.Create(new() { UsesEnvironmentProxy = false });

    public override string Name => "search";

    public override string Target => "OpenSearch";

    public override string Description => $"OpenSearch: curl '{Url}/products/_search?q=lamp'";

    public override string[] Tables => ["customers", "products"];

    protected override string Properties => $"""
        connector.class=io.aiven.kafka.connect.opensearch.OpensearchSinkConnector
        behavior.on.null.values=delete
        connection.url={Url}
        """;

    private string Url => $"http://127.0.0.1:{Port}";

    public static bool IsInstallation(string directory) => File.Exists(Path.Combine(directory, "bin", "opensearch"))
        && Directory.Exists(Path.Combine(directory, "modules"));

    /// <summary>The installation of an archive, of conda or of a system package; null if there is none.</summary>
    public static string? Installed() => new[]
    {
        Environment.GetEnvironmentVariable("OPENSEARCH_HOME"),
        $"{Environment.GetEnvironmentVariable("CONDA_PREFIX")}/libexec/opensearch", "/usr/share/opensearch",
    }.OfType<string>().FirstOrDefault(IsInstallation);

    public override async Task<Dictionary<string, string>> ReadAsync(string table, CancellationToken cancelled)
    {
        await _http.GetStringAsync(new Uri($"{Url}/{table}/_refresh?ignore_unavailable=true"), cancelled);
        var found = JsonElement.Parse(await _http.GetStringAsync(
            new Uri($"{Url}/{table}/_search?size=10000&ignore_unavailable=true"), cancelled));
        return Rows(table,
            found.GetProperty("hits").GetProperty("hits").EnumerateArray().Select(hit => hit.GetProperty("_source")));
    }

    public override void Dispose()
    {
        _http.Dispose();
        base.Dispose();
    }

    /// <summary>Only the JVM's options are taken from the installation, whose own settings may be a real node's.
    /// </summary>
    protected override async Task<string[]> CommandAsync(CancellationToken cancelled)
    {
        var options = new[] { Path.Combine(installation, "config", "jvm.options"), "/etc/opensearch/jvm.options" }
            .FirstOrDefault(File.Exists);
        var config = Directory.CreateDirectory(Path.Combine(Home, "config")).FullName;
        var lines = options is null ? [] : await File.ReadAllLinesAsync(options, cancelled);
        await File.WriteAllLinesAsync(Path.Combine(config, "jvm.options"),
            lines.Where(line => !line.Contains("gc.log", StringComparison.Ordinal)), cancelled);
        await File.WriteAllTextAsync(Path.Combine(config, "log4j2.properties"), """
            appender.console.type=Console
            appender.console.name=console
            rootLogger.level=warn
            rootLogger.appenderRef.console.ref=console
            """, cancelled);
        await File.WriteAllTextAsync(Path.Combine(config, "opensearch.yml"), $"""
            discovery.type: single-node
            network.host: 127.0.0.1
            http.port: {Port}
            transport.port: {FreePort.Next()}
            path.data: {JsonSerializer.Serialize(Path.Combine(Home, "data"))}
            path.logs: {JsonSerializer.Serialize(Path.Combine(Home, "logs"))}
            cluster.routing.allocation.disk.threshold_enabled: false
            {(Directory.Exists($"{installation}/plugins/opensearch-security") ? "plugins.security.disabled: true" : "")}
            """, cancelled);
        var condaJava = Path.GetFullPath(Path.Combine(installation, "../../lib/jvm"));
        return
        [
            .. await PrivatePostgres.HandOverAsync(Home, cancelled), "env", $"OPENSEARCH_PATH_CONF={config}",
            $"OPENSEARCH_TMPDIR={Home}", "OPENSEARCH_JAVA_OPTS=-Xms512m -Xmx512m -XX:TieredStopAtLevel=1",
            .. File.Exists($"{condaJava}/bin/java") ? [$"OPENSEARCH_JAVA_HOME={condaJava}"] : Array.Empty<string>(),
            Path.Combine(installation, "bin", "opensearch"),
        ];
    }

    protected override async Task<bool> ServesAsync(CancellationToken cancelled)
    {
        try
        {
            await _http.GetStringAsync(new Uri($"{Url}/_cluster/health?wait_for_status=yellow"), cancelled);
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
