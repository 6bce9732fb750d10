using System.CommandLine;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Millrace.Base;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Logging;

namespace Millrace.Commands.Cdc;

/// <summary>
/// <c>millrace cdc postgres|mysql|mongodb|sqlserver --KEY VALUE ...</c>: runs a standalone connector that writes to any
/// Kafka cluster.
/// </summary>
internal static class CdcCommand
{
    public static readonly IReadOnlyDictionary<string, string> Defaults =
        new Dictionary<string, string> { ["name"] = "millrace-cdc" };

    public static Command Create()
    {
        var command = new Command("cdc", "Capture the changes of a database.");
        Command[] subcommands =
        [
            .. CaptureSource.All.Select(Capture), CdcPreflightCommand.Create(), CdcStatusCommand.Create(),
            CdcVerifyCommand.Create(), .. CdcSignalCommands.Create(),
        ];
        Array.ForEach(subcommands, command.Subcommands.Add);
        return command;
    }

    private static Command Capture(CaptureSource source)
    {
        var options = new ConnectorOptions(source);
        var http = new Option<string?>("--http")
        {
            Description = "Serve /livez, /readyz, /healthz, /metrics and the connector's status at this address.",
            HelpName = "[https://]HOST:PORT",
        };
        var hostNames = new Option<string?>("--http-name")
        {
            Description = "Host names at which a browser may open the HTTP port, besides localhost and IP addresses.",
            HelpName = "HOST,HOST",
        };
        var security = new Option<string?>("--http-config")
        {
            Description = "A file with the TLS and the logins of the HTTP port, as listener.name.https.* settings.",
            HelpName = "FILE",
        };
        var command = new DocumentedCommand(
            source.Command,
            $"Capture the changes of a {source.Product} database and write them to a Kafka cluster. Every property of "
            + "Debezium's connector that is supported is an option.",
            $"millrace cdc {source.Command} --properties shop.properties --bootstrap.servers kafka:9092",
            $"millrace cdc {source.Command} --properties shop.properties --http 0.0.0.0:8083",
            $"millrace cdc {source.Command} --topic.prefix shop {source.Example}")
        {
            http, hostNames, security,
        };
        options.AddTo(command);
        command.SetAction((result, _) => Failure.RunAsync(() => RunAsync(
            options.Config(result, Defaults), result.GetValue(http), result.GetValue(hostNames),
            result.GetValue(security))));
        return command;
    }

    private static async Task<int> RunAsync(ConnectorConfig config, string? http, string? hostNames, string? security)
    {
        if (http is null && hostNames is not null)
            throw new UsageException("--http-name has no effect without --http.");
        if (http is null && security is not null)
            throw new UsageException("--http-config has no effect without --http.");
        using var port = http is null ? null : PortOf(http, security);
        using var stop = new StopSignal();
        using var cancel = new CancellationTokenSource();
        await using var connector = Plugins.All.Of(config.Given).Create(config, "", null, Log.Line);
        await using var server = port is null ? null : await ServeAsync(port, hostNames ?? "", config, connector);
        var running = Task.Run(() => connector.RunAsync(cancel.Token));
        await Task.WhenAny(running, stop.Requested);
        await cancel.CancelAsync();
        try
        {
            await running;
            return ExitCode.Success;
        }
        catch (ConnectorException)
        {
            // The connector has logged it.
            return ExitCode.Failure;
        }
    }

    /// <param name="path">The file of --http-config.</param>
    /// <exception cref="UsageException">The address or a setting of the file is invalid.</exception>
    private static StandalonePortSettings PortOf(string http, string? path)
    {
        var (scheme, rest) = http.Split("://") is [("http" or "https") and var given, var authority]
            ? (given, authority) : ("http", http);
        var address = ListenAddress.Parse(rest, out var problem)
            ?? throw new UsageException($"--http {http}: {problem}, such as 127.0.0.1:8083.");
        var properties = path is null ? new GivenProperties() : new GivenProperties().WithClientFile(path);
        if (properties.Keys.FirstOrDefault(IsForeign) is { } foreign)
            throw new UsageException($"{path}: {foreign}: is no setting of the port; write listener.name.{scheme}.*.");
        var port = properties.Check(all => new StandalonePortSettings("--http", address, scheme == "https", all));
        foreach (var warning in port.Warnings)
            Log.Line(warning);
        return port;

        static bool IsForeign(string key) => !StandalonePortSettings.Uses(key) && !ConfigProviders.Uses(key);
    }

    /// <summary>Not inlined, so that ASP.NET is not loaded without --http.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<IAsyncDisposable> ServeAsync(
        StandalonePortSettings port, string hostNames, ConnectorConfig config, IConnector connector)
    {
        try
        {
            var server = await Web.ConnectorServer.StartAsync(
                port.Open(hostNames, Log.Line), config.Name, () => connector.Status, config.Given);
            Log.Line(Notice.Info($"Serving health and metrics at {server.Address.As("http")}"));
            return server;
        }
        catch (Exception taken) when (taken is IOException or SocketException)
        {
            throw new UsageException(
                $"--http {port.Address}: {taken.Message.TrimEnd('.')}. Stop what uses the port, or give another "
                + "address.");
        }
    }
}
