using System.Net.Sockets;
using System.Text;
using Confluent.Kafka;
using Millrace.Shared;

namespace Millrace.Integration.Configuration;

/// <summary>A server's settings from files and the environment, as the program takes them.</summary>
public sealed class SettingsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-settings-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task AServerIsSetUpByAFileAndTheEnvironmentAndTellsSystemdWhenItServes()
    {
        var (kafka, http) = (FreePort.Next(), FreePort.Next());
        var file = Write("millrace.yaml", $"""
            log.dirs: {_folder.FullName}/data
            listeners: 127.0.0.1:1
            http.listeners: 127.0.0.1:{http}
            num:
              partitions: 3
            """);
        var told = Path.Combine(_folder.FullName, "notify");
        using var systemd = new Socket(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        systemd.Bind(new UnixDomainSocketEndPoint(told));
        await using var server = ChildProcess.Start(
            "/usr/bin/env", $"KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:{kafka}", "KAFKA_NUM_PARTITIONS=4",
            "MILLRACE_NUM_PARTITIONS=5", $"NOTIFY_SOCKET={told}", MillraceServer.Program, "server", "--config", file);
        using var deadline = ChildProcess.Deadline();

        Assert.Equal($"ready kafka=127.0.0.1:{kafka} http=127.0.0.1:{http}",
            await server.Output.ReadLineAsync(deadline.Token));
        Assert.Equal("READY=1", await ReceiveAsync(systemd, deadline.Token));
        Assert.Equal(0, await Broker.Logs.Write($"127.0.0.1:{kafka}", "made-by-a-record", "value"));
        using var admin = new AdminClientBuilder(
            new AdminClientConfig { BootstrapServers = $"127.0.0.1:{kafka}" }).Build();
        var topic = admin.GetMetadata("made-by-a-record", TimeSpan.FromSeconds(20)).Topics.Single();
        Assert.Equal(5, topic.Partitions.Count);

        Assert.Equal(0, await server.Terminate());
        Assert.Equal("STOPPING=1", await ReceiveAsync(systemd, deadline.Token));
    }

    [Fact]
    public async Task WhatIsWrongIsFoundBeforeAStart()
    {
        var file = Write("server.properties", "num.partitons=3\n\nlog.retention.hours=soon\nnum.io.threads=8\n");

        var (code, output) = await RunAsync("config", "check", "--config", file);

        Assert.Equal(2, code);
        Assert.Contains($"{file}:1: num.partitons=3: no such setting. Did you mean num.partitions?", output, Exact);
        Assert.Contains($"{file}:3: log.retention.hours=soon: must be a 32-bit integer", output, Exact);
    }

    [Fact]
    public async Task WhatIsInForceIsShownWithItsOriginAndWithoutSecrets()
    {
        var file = Write("millrace.yaml", """
            num.partitions: 3
            connectors.shop:
              topic.prefix: shop
              database: {hostname: db, user: cdc, password: hunter2, dbname: shop}
            """);

        var (code, output) = await RunAsync("config", "show", "--config", file, "--set", "num.partitions=4");

        Assert.Equal(0, code);
        Assert.Contains("num.partitions=4  (--set)\n", output, Exact);
        Assert.Contains($"connectors.shop.topic.prefix=shop  ({file}:3)\n", output, Exact);
        Assert.DoesNotContain("hunter2", output, Exact);
    }

    private const StringComparison Exact = StringComparison.Ordinal;

    private static async Task<(int Code, string Output)> RunAsync(params string[] arguments)
    {
        await using var program = MillraceServer.Run(arguments);
        using var deadline = ChildProcess.Deadline();
        var output = await program.Output.ReadToEndAsync(deadline.Token);
        var code = await program.Exit(deadline.Token);
        return (code, output + program.Errors);
    }

    private static async Task<string> ReceiveAsync(Socket socket, CancellationToken cancellation)
    {
        var buffer = new byte[256];
        return Encoding.UTF8.GetString(buffer, 0, await socket.ReceiveAsync(buffer, cancellation));
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
