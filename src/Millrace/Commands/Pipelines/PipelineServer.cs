using System.CommandLine;
using Millrace.Base.Io;
using Millrace.Commands.Answers;
using Millrace.Commands.Cdc;
using Millrace.Commands.ConnectApi;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Logging;
using Millrace.Pipelines.Definitions;

namespace Millrace.Commands.Pipelines;

/// <summary>
/// The server that a command about pipelines calls. With --data it is the one that another command runs on that
/// directory, or else one that runs in this process until the command ends.
/// </summary>
internal sealed class PipelineServer
{
    private const string AddressFile = "replicate.http";
    private const string LockFile = "replicate.lock";
    private const string PathsFile = "replicate.files";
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

    /// <summary>Like <see cref="RunAsync"/>, for a command that creates no data directory.</summary>
    public Task<int> RunOnExistingAsync(
        ParseResult result, PipelineRequest? request, Func<PipelineCall, Task<int>> action)
    {
        var data = result.GetValue(Data);
        return data is null || File.Exists(Path.Combine(data, AddressFile)) ? RunAsync(result, data, request, action)
            : Task.FromResult(Failure.Usage($"--data {data}: 'millrace replicate' has not run in this directory."));
    }

    /// <param name="data">The data directory; null for the server at --http.</param>
    /// <param name="request">Names the files of passwords that an embedded server may read from now on.</param>
    public Task<int> RunAsync(
        ParseResult result, string? data, PipelineRequest? request, Func<PipelineCall, Task<int>> action) =>
        Failure.RunAsync(async () =>
        {
            if (data is null)
                return await CallAsync(result, null, null, action);
            if (result.GetValue<string?>("--http") is not null)
                throw new UsageException("Give --data or --http, not both.");
            PrivateFiles.CreateDirectory(data);
            var address = Path.Combine(data, AddressFile);
            await using var owner = TryLock(Path.Combine(data, LockFile));
            if (owner is null)
                return await CallAsync(result, await File.ReadAllTextAsync(address), null, action);
            await File.WriteAllTextAsync(address, ""); // After a crash it has a port that another server may have now.
            await using var log = new StreamWriter(Path.Combine(data, LogFile), append: true) { AutoFlush = true };
            Log.Output = TextWriter.Synchronized(log);
            try
            {
                return ServerCommand.Embed(data, AllowPasswordFiles(data, request), async server =>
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

    /// <summary>Returns the files of passwords that commands have named for a directory.</summary>
    private static string[] AllowPasswordFiles(string data, PipelineRequest? request)
    {
        var list = Path.Combine(data, PathsFile);
        var known = File.Exists(list) ? File.ReadAllLines(list) : [];
        string?[] given = [request?.SourcePasswordFile, request?.TargetPasswordFile];
        var added = given.OfType<string>().Except(known).Where(CanBeReadAgain).ToList();
        if (added.Count > 0)
            File.AppendAllLines(list, added);
        return [.. known, .. added];

        // A pipe has no length, a descriptor ends with this process, and a comma would divide the setting's path.
        static bool CanBeReadAgain(string path) => !path.AsSpan().ContainsAny(",\n")
            && path.Split('/') is not (["", "dev", "fd" or "stdin", ..] or ["", "proc", ..])
            && new FileInfo(path) is { Exists: true, Length: > 0 };
    }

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
        ParseResult result, string? http, EmbeddedServer? server, Func<PipelineCall, Task<int>> action)
    {
        if (http is "")
            throw new IOException("Another command is starting or stopping the server of this directory. Try again.");
        using var client = ServerHttp.Client(result, http);
        client.Timeout = Timeout.InfiniteTimeSpan; // verify takes as long as the data needs
        var stopped = server?.Stopped ?? CancellationToken.None;
        try
        {
            var answer = new Answer(result.GetValue(_output), Console.Out);
            return await action(new(new RestCall(result, client, answer, stopped), result.GetValue(Data), server));
        }
        catch (RefusedException refused)
        {
            var message = PipelineCall.Runnable(refused.Message, refused.Commands, result.GetValue(Data));
            return Failure.Lines(message, refused.Code);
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
