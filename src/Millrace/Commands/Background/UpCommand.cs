using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Manifests;
using Millrace.Commands.Options;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Demo;
using Millrace.Demo.Playgrounds;

namespace Millrace.Commands.Background;

/// <summary><c>millrace up</c>: a server in the background, with what <c>./millrace.yaml</c> declares.</summary>
internal sealed class UpCommand
{
    /// <summary>Marks the background process that the command starts.</summary>
    public const string HostOption = "--as-host";

    private const string ManifestName = "millrace.yaml";

    private readonly ServerOptions _server = new();
    private readonly Option<bool> _isHost = new(HostOption) { Hidden = true };

    private readonly Option<bool> _sample = new("--sample")
    {
        Description = "Also run PostgreSQL, with the database shop, its application and the empty database copy.",
    };

    private readonly Option<int?> _samplePort = new(BackgroundSample.PortOption)
    {
        Description = $"The port of a new sample's PostgreSQL; {PlaygroundPorts.Default.Postgres} by default.",
        HelpName = "PORT",
    };

    public static Command Create() => new UpCommand().Build();

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("up",
            $"Start a server in the background, and apply ./{ManifestName} if it exists. A new data directory gets "
            + "the newest defaults and remembers them; scripts pin them with --compatibility.",
            "millrace up", "millrace up --sample", $"millrace up --compatibility {Compatibility.Newest.Name}")
        {
            _sample, _samplePort, _isHost,
        };
        _server.AddTo(command);
        _server.Defaults.DefaultValueFactory = null;
        _server.Defaults.Description = $"The release whose defaults apply from now on: {Compatibility.Choices}. "
            + $"Without it, a new data directory gets {Compatibility.Newest.Name}, and any other keeps its defaults.";
        command.Add(ServerHttp.Certificates);
        ClusterOptions.AddProfileTo(command);
        command.SetAction((result, _) => Failure.RunAsync(async () =>
        {
            try
            {
                var settings = _server.Read(result);
                return result.GetValue(_isHost) ? BackgroundHost.Run(settings) : await RunAsync(result, settings);
            }
            catch (DemoException failure)
            {
                return Failure.Lines(failure.Message, ExitCode.Failure);
            }
        }));
        return command;
    }

    private async Task<int> RunAsync(ParseResult result, ServerSettings settings)
    {
        var (wantsSample, samplePort) = (result.GetValue(_sample), result.GetValue(_samplePort));
        if (samplePort is < 1 or > ushort.MaxValue || (samplePort is not null && !wantsSample))
            return Failure.Usage($"{_samplePort.Name} needs --sample, and a port from 1 to {ushort.MaxValue}.");
        RefuseSettingsAsManifest(result);
        var launch = new ServerLaunch(settings);
        var running = await launch.FindAsync();
        if (running is null)
            launch.PrepareDirectory();
        else if (launch.ChangedSettings(running) is { Count: > 0 } changed)
            return Failure.Usage($"A server runs in {launch.Files.Folder} already, with other values of "
                + $"{string.Join(", ", changed)}. To change them, run 'millrace down' first.");

        var sample = new BackgroundSample(launch.Files);
        var (isSampleNew, runningSample) = (!sample.Exists, await sample.DescribeAsync());
        var shop = runningSample ?? await sample.StartAsync(wantsSample, samplePort);
        string[] host = ["up", HostOption, .. result.Tokens.Skip(1).Select(token => token.Value)];
        if ((running ?? await launch.StartAsync(host, shop?.Programs)) is not { } state)
        {
            if (shop is not null && runningSample is null)
                await sample.StopAsync(keeps: !isSampleNew);
            return launch.ReportFailure();
        }

        Console.WriteLine(running is null ? "The server is running. 'millrace down' stops it."
            : "The server is running already. 'millrace down' stops it.");
        foreach (var line in launch.Describe(state).Concat(shop?.Lines ?? []))
            Console.WriteLine(line);
        foreach (var warning in running is null ? ServerLaunch.Warnings(state, _server.Read(result)) : [])
            Console.Error.WriteLine($"warning: {warning}");
        return HasManifest(result) ? await ApplyAsync(result, state) : ExitCode.Success;
    }

    /// <summary>The packages give a server's settings the same file name.</summary>
    private bool HasManifest(ParseResult result) => File.Exists(ManifestName)
        && Path.GetFullPath(result.GetValue(_server.Config) ?? ".") != Path.GetFullPath(ManifestName);

    /// <summary>A server must not start without settings that are meant for it, such as its logins.</summary>
    private void RefuseSettingsAsManifest(ParseResult result)
    {
        if (!HasManifest(result))
            return;
        var keys = ReadManifest().Json.Select(member => member.Key);
        if (keys.FirstOrDefault(key => key != Compatibility.Setting && ServerSettings.IsKnown(key)) is { } setting)
        {
            throw new UsageException($"{ManifestName} has a server's settings, such as {setting}, and not pipelines, "
                + $"views and topics. To start the server with them, give --config {ManifestName}.");
        }
    }

    private static ManifestFile ReadManifest() => new(ManifestName, PropertiesFile.Read(ManifestName));

    private static async Task<int> ApplyAsync(ParseResult result, BackgroundState server)
    {
        Console.WriteLine($"Applying {ManifestName}.");
        var code = await RestCommand.CallAsync(result, server.HttpUrl, AnswerForm.Table,
            call => new ManifestRun(call, call.Answer, ReadManifest(), deletes: false).ApplyAsync(),
            CancellationToken.None);
        return code == ExitCode.Success ? code : Failure.Lines(
            $"The server keeps running. Once the cause is removed, 'millrace up' applies {ManifestName} again.", code);
    }
}
