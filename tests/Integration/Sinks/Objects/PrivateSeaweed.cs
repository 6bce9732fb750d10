using System.Text;
using System.Text.Json.Nodes;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Objects;

/// <summary>SeaweedFS on free loopback ports: an Iceberg REST catalog, and S3 for its files.</summary>
internal sealed class PrivateSeaweed : IAsyncDisposable
{
    private readonly string _program = TestServers.Require("seaweedfs", "bin/weed");
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("seaweed-");
    private readonly int[] _ports = [.. Enumerable.Range(0, 9).Select(_ => FreePort.Next())];
    private ChildProcess? _process;

    public Dictionary<string, string> Properties => new()
    {
        ["connector.class"] = "org.apache.iceberg.connect.IcebergSinkConnector",
        ["iceberg.catalog.uri"] = Catalog,
        ["iceberg.catalog.s3.endpoint"] = Store,
        ["iceberg.catalog.s3.access-key-id"] = "test",
        ["iceberg.catalog.s3.secret-access-key"] = "testtest",
        ["iceberg.tables.auto-create-enabled"] = "true",
        ["iceberg.tables.evolve-schema-enabled"] = "true",
    };

    private string Store => $"http://127.0.0.1:{_ports[0]}";

    private string Catalog => $"http://127.0.0.1:{_ports[1]}";

    public static async Task<PrivateSeaweed> StartAsync()
    {
        var server = new PrivateSeaweed();
        try
        {
            await server.BootAsync();
            await ChildProcess.Run("s3tables.bucket -create -name warehouse -account 000000000000\n",
                server._program, "shell", $"-master=127.0.0.1:{server._ports[3]}.{server._ports[4]}");
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public async Task BootAsync()
    {
        string[] names =
        [
            "s3.port", "s3.port.iceberg", "s3.port.grpc", "master.port", "master.port.grpc", "volume.port",
            "volume.port.grpc", "filer.port", "filer.port.grpc",
        ];
        _process = ChildProcess.Start("env",
        [
            "AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=testtest", _program, "server", $"-dir={_directory}",
            "-ip=127.0.0.1", "-master.telemetry=false", "-s3", "-master.volumeSizeLimitMB=64", "-volume.max=100",
            .. names.Zip(_ports, (name, port) => $"-{name}={port}"),
        ]);
        using var http = new HttpClient();
        await Poll.Until(async () =>
        {
            try
            {
                using var catalog = await http.GetAsync($"{Catalog}/v1/config");
                using var store = await http.GetAsync($"{Store}/status");
                return catalog.IsSuccessStatusCode;
            }
            catch (HttpRequestException)
            {
                return false;
            }
        }, () => $"SeaweedFS does not start: {_process.Errors}");
    }

    /// <summary>Runs a script with pyiceberg's <c>catalog</c>.</summary>
    public Task<List<JsonNode>> PythonAsync(string script, params string[] arguments) =>
        LakeReaders.PythonAsync("pyiceberg", $$"""
        from pyiceberg.catalog.rest import RestCatalog
        catalog = RestCatalog('test', uri='{{Catalog}}', **{'s3.endpoint': '{{Store}}', 's3.region': 'us-east-1',
            's3.resolve-region': 'false', 's3.access-key-id': 'test', 's3.secret-access-key': 'testtest'})
        {{script}}
        """, arguments);

    /// <summary>Sends a request to the catalog as another client would; a GET if there is no body.</summary>
    public async Task<JsonNode> CallAsync(string path, string? body = null)
    {
        using var http = new HttpClient();
        using var content = new StringContent(body ?? "", Encoding.UTF8, "application/json");
        var url = $"{Catalog}/v1/namespaces/{path}";
        using var response = await (body is null ? http.GetAsync(url) : http.PostAsync(url, content));
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.IsSuccessStatusCode, text);
        return JsonNode.Parse(text)!;
    }

    /// <summary>kill -9.</summary>
    public async Task KillAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _directory.Delete(recursive: true);
    }
}
