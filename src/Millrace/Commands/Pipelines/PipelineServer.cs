using System.CommandLine;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Logging;

namespace Millrace.Commands.Pipelines;

/// <summary>
/// The server that a command about pipelines calls. With --data it is the one that another command runs on that
/// directory, or else one that runs in this process until the command ends.
/// </summary>
internal sealed class PipelineServer
{
    public const string AddressFile = "replicate.http";
    private const string LockFile = "replicate.lock";
    private const string LogFile = "replicate.log";

    private readonly Option<AnswerForm> _output = Answer.Option();

    public Option<string?> Data { get; } = new("--data", "-d")
    {
        Description = "The data directory of an embedded server, instead of the address of a running one.",
        HelpName = "DIR",
    };

    public void AddTo(Command command)
    {
        ServerHttp.AddTo(command);
        command.Add(Data);
        command.Add(_output);
    }

    /// <param name="result">The command line.</param>
    /// <param name="data">The data directory; null for the server at --http.</param>
    /// <param name="action">Gets the embedded server, if it runs in this process.</param>
    public Task<int> RunAsync(ParseResult result, string? data, Func<RestCall, EmbeddedServer?, Task<int>> action) =>
        Failure.RunAsync(async () =>
        {
            if (data is null)
                return await CallAsync(result, null, null, action);
            if (result.GetValue<string?>("--http") is not null)
                throw new UsageException("Give --data or --http, not both.");
            CreatePrivateDirectory(data);
            var address = Path.Combine(data, AddressFile);
            await using var owner = TryLock(Path.Combine(data, LockFile));
            if (owner is null)
                return await CallAsync(result, await File.ReadAllTextAsync(address), null, action);
            await File.WriteAllTextAsync(address, ""); // After a crash it has a port that another server may have now.
            await using var log = new StreamWriter(Path.Combine(data, LogFile), append: true) { AutoFlush = true };
            Log.Output = TextWriter.Synchronized(log);
            try
            {
                return ServerCommand.Embed(data, async server =>
                {
                    await File.WriteAllTextAsync(address, server.Http);
                    return await CallAsync(result, server.Http, server, action);
                });
            }
            finally
            {
                Log.Output = Console.Error;
                await File.WriteAllTextAsync(address, "");
            }
        });

    /// <summary>The directory has the databases' passwords and rows.</summary>
    private static void CreatePrivateDirectory(string path) => _ = OperatingSystem.IsWindows()
        ? Directory.CreateDirectory(path)
        : Directory.CreateDirectory(path, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);

    private static FileStream? TryLock(string path)
    {
        try
        {
            return new FileStream(path, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException) when (File.Exists(Path.Combine(Path.GetDirectoryName(path)!, AddressFile)))
        {
            return null;
        }
    }

    private async Task<int> CallAsync(
        ParseResult result, string? http, EmbeddedServer? server, Func<RestCall, EmbeddedServer?, Task<int>> action)
    {
        if (http is "")
            throw new IOException("Another command is starting or stopping the server of this directory. Try again.");
        using var client = ServerHttp.Client(result, http);
        client.Timeout = Timeout.InfiniteTimeSpan; // verify takes as long as the data needs
        var stopped = server?.Stopped ?? CancellationToken.None;
        try
        {
            var answer = new Answer(result.GetValue(_output), Console.Out);
            return await action(new RestCall(result, client, answer, stopped), server);
        }
        catch (RefusedException refused)
        {
            return Failure.Lines(refused.Message, refused.Code);
        }
        catch (HttpRequestException away)
        {
            var code = ServerHttp.Unreachable(client, away);
            return http is null ? Failure.Lines("To run without a server, give --data DIR.", code) : code;
        }
        catch (OperationCanceledException) when (stopped.IsCancellationRequested)
        {
            return Failure.Lines("Stopped before the request was finished.", ExitCode.Failure);
        }
    }
}
