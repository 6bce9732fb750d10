using System.CommandLine;
using Millrace.Base.Config;
using Millrace.Demo;
using Millrace.Demo.Playgrounds;

namespace Millrace.Commands;

/// <summary><c>millrace playground</c>: databases and a server to try the other commands with.</summary>
internal sealed class PlaygroundCommand
{
    public const string HostOption = "--as-host", SampleOption = "--as-sample";

    private readonly Option<string> _ports = new("--ports")
    {
        Description = "The ports on 127.0.0.1.",
        HelpName = "KAFKA,HTTP,SQL,POSTGRES",
        DefaultValueFactory = _ => $"{PlaygroundPorts.Default}",
    };

    private readonly Option<string?> _postgres = new("--postgres")
    {
        Description = "Directory of the PostgreSQL server binaries; found or installed if not given.",
        HelpName = "DIR",
    };

    private readonly Option<string?> _compatibility = new("--compatibility")
    {
        Description = $"The release whose defaults the server has: {Compatibility.Choices}.",
        HelpName = "RELEASE",
    };

    /// <summary>Makes the background process run the sample that this file names, and no server.</summary>
    private readonly Option<string?> _sample = new(SampleOption) { Hidden = true };

    /// <summary>Marks the background process that the command starts.</summary>
    private readonly Option<bool> _isHost = new(HostOption) { Hidden = true };

    public static Command Create() => new PlaygroundCommand().Build();

    private DocumentedCommand Build()
    {
        var command = new DocumentedCommand("playground",
            "Start a sample database with its application, an empty database and a server, in the background.",
            "millrace playground", "millrace playground app stop", "millrace playground stop")
        {
            _ports, _postgres, _compatibility, _sample, _isHost, Application(), Stop(),
        };
        return With(command, StartAsync);
    }

    private static DocumentedCommand Application()
    {
        var where = new Argument<string>("database") { Description = "The database to write to, or stop." }
            .AcceptOnlyFromAmong(SampleShop.Source, SampleShop.Target, "stop");
        var command = new DocumentedCommand("app", "Stop the playground's application, or point it at a database.",
            "millrace playground app stop", "millrace playground app copy") { where };
        return With(command, (result, cancelled) => SendAsync(result.GetValue(where) switch
        {
            SampleShop.Source => PlaygroundRequest.WriteToSource,
            SampleShop.Target => PlaygroundRequest.WriteToTarget,
            _ => PlaygroundRequest.StopApplication,
        }, cancelled));
    }

    private static DocumentedCommand Stop() => With(
        new("stop", "Stop the playground, and delete its databases and topics.", "millrace playground stop"),
        (_, cancelled) => SendAsync(PlaygroundRequest.Stop, cancelled));

    private async Task<int> StartAsync(ParseResult result, CancellationToken cancelled)
    {
        if (PlaygroundPorts.Parse(result.GetRequiredValue(_ports)) is not { } ports)
            return Failure.Usage($"--ports: give four different ports, such as {PlaygroundPorts.Default}.");
        var programs = result.GetValue(_postgres);
        if (programs is not null && !PostgresPrograms.IsServer(programs))
            return Failure.Usage($"--postgres {programs}: no initdb and postgres there.");
        var release = result.GetValue(_compatibility);
        if (release is not null && Compatibility.Find(release) is null)
            return Failure.Usage($"--compatibility {release}: must be {Compatibility.Choices}.");
        if (result.GetValue(_isHost))
        {
            await PlaygroundHost.RunAsync(new(ports, programs, release, result.GetValue(_sample)), cancelled);
            return ExitCode.Success;
        }

        List<string> host = ["playground", _isHost.Name, _ports.Name, $"{ports}"];
        if (programs is not null)
            host.AddRange(_postgres.Name, Path.GetFullPath(programs));
        if (release is not null)
            host.AddRange(_compatibility.Name, release);
        return await PlaygroundControl.LaunchAsync(host, Console.Error.WriteLine, cancelled)
            ? await SendAsync(PlaygroundRequest.Describe, cancelled)
            : ExitCode.Failure;
    }

    private static async Task<int> SendAsync(PlaygroundRequest request, CancellationToken cancelled)
    {
        if (await PlaygroundControl.SendAsync(request, cancelled) is { } response)
        {
            Array.ForEach(response.Lines, (response.IsRefusal ? Console.Error : Console.Out).WriteLine);
            return response.IsRefusal ? ExitCode.Failure : ExitCode.Success;
        }

        if (File.Exists(PlaygroundControl.FailureFile))
            Console.Error.WriteLine($"The last playground has failed; {PlaygroundControl.FailureFile} says why.");
        return Failure.Lines("No playground is running. 'millrace playground' starts one.",
            request == PlaygroundRequest.Stop ? ExitCode.Success : ExitCode.Unreachable);
    }

    private static DocumentedCommand With(
        DocumentedCommand command, Func<ParseResult, CancellationToken, Task<int>> action)
    {
        command.SetAction((result, _) => Failure.RunAsync(async () =>
        {
            using var stop = new StopSignal();
            try
            {
                return await action(result, stop.Token);
            }
            catch (DemoException failure)
            {
                return Failure.Lines(failure.Message, ExitCode.Failure);
            }
            catch (OperationCanceledException) when (stop.Token.IsCancellationRequested)
            {
                return Failure.Lines("Interrupted. 'millrace playground stop' removes what runs.", ExitCode.Failure);
            }
        }));
        return command;
    }
}
