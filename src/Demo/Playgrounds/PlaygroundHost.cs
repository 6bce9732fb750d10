using System.Net.Sockets;
using System.Text.Json;
using static Millrace.Demo.Playgrounds.PlaygroundControl;

namespace Millrace.Demo.Playgrounds;

/// <summary>The background process that owns the playground, and serves requests one at a time.</summary>
internal static class PlaygroundHost
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(500);

    public static async Task RunAsync(PlaygroundPorts ports, string? programs, CancellationToken cancelled)
    {
        var address = CreateAddress();
        await using var owner = TryLock();
        if (owner is null)
        {
            Console.WriteLine("The playground is running already. To start a new one, stop it first.");
            Console.WriteLine(Ready);
            return;
        }

        File.Delete(SocketFile);
        File.Delete(FailureFile);
        using var listener = NewSocket();
        listener.Bind(address);
        listener.Listen();
        ports.ThrowIfBusy();
        Socket? stopper;
        try
        {
            using var playground = new Playground(ports);
            await playground.StartAsync(programs, Console.WriteLine, cancelled);
            Console.WriteLine(Ready);
            stopper = await ServeAsync(listener, playground, cancelled);
        }
        catch (DemoException failure)
        {
            await File.WriteAllTextAsync(FailureFile, failure.Message, cancelled);
            throw;
        }

        // The response comes last, so that the next command can start a new playground.
        listener.Close();
        owner.Close();
        if (stopper is not null)
            Respond(stopper, new(["The playground is stopped, and its data is deleted."]));
    }

    /// <summary>Returns the client that requests the stop, or null if the socket is deleted and none can.</summary>
    private static async Task<Socket?> ServeAsync(Socket listener, Playground playground, CancellationToken cancelled)
    {
        while (File.Exists(SocketFile))
        {
            cancelled.ThrowIfCancellationRequested();
            await playground.RestartCrashedAsync(cancelled);
            if (!listener.Poll(WatchInterval, SelectMode.SelectRead))
                continue;
            var client = await listener.AcceptAsync(cancelled);
            await using var stream = new NetworkStream(client);
            var request = (PlaygroundRequest)stream.ReadByte();
            if (request == PlaygroundRequest.Stop)
                return client;
            Respond(client, await ExecuteAsync(playground, request, cancelled));
        }

        return null;
    }

    private static async Task<PlaygroundResponse> ExecuteAsync(
        Playground playground, PlaygroundRequest request, CancellationToken cancelled)
    {
        try
        {
            await (request switch
            {
                PlaygroundRequest.StopApplication => playground.StopApplicationAsync(),
                PlaygroundRequest.WriteToSource => playground.MoveApplicationAsync(Playground.Source, cancelled),
                PlaygroundRequest.WriteToTarget => playground.MoveApplicationAsync(Playground.Target, cancelled),
                _ => Task.CompletedTask,
            });
            return new(
                request == PlaygroundRequest.Describe ? [.. playground.Describe()] : [playground.ApplicationState]);
        }
        catch (DemoException refusal)
        {
            return new([refusal.Message], IsRefusal: true);
        }
    }

    /// <summary>Ignores errors, because the user may have interrupted the command.</summary>
    private static void Respond(Socket client, PlaygroundResponse response)
    {
        client.Send(JsonSerializer.SerializeToUtf8Bytes(response), SocketFlags.None, out _);
        client.Dispose();
    }

    private static FileStream? TryLock()
    {
        try
        {
            return new FileStream(LockFile, FileMode.OpenOrCreate, FileAccess.Write, FileShare.None);
        }
        catch (IOException) when (File.Exists(LockFile))
        {
            return null;
        }
    }
}
