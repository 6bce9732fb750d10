using System.Net.Sockets;
using System.Text.Json;
using static Millrace.Demo.Playgrounds.PlaygroundControl;

namespace Millrace.Demo.Playgrounds;

/// <summary>The background process that owns the playground, and serves requests one at a time.</summary>
internal static class PlaygroundHost
{
    private static readonly TimeSpan WatchInterval = TimeSpan.FromMilliseconds(500);

    public static async Task RunAsync(PlaygroundOptions options, CancellationToken cancelled)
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
        Socket? stopper;
        var playground = new Playground(options);
        try
        {
            await playground.StartAsync(Console.WriteLine, cancelled);
            Console.WriteLine(Ready);
            stopper = await ServeAsync(listener, playground, cancelled);
        }
        catch (DemoException failure)
        {
            await File.WriteAllTextAsync(FailureFile, failure.Message, cancelled);
            throw;
        }
        finally
        {
            playground.Dispose();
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
        while (File.Exists(SocketFile) && !playground.IsOrphaned)
        {
            cancelled.ThrowIfCancellationRequested();
            await playground.RestartCrashedAsync(cancelled);
            if (!listener.Poll(WatchInterval, SelectMode.SelectRead))
                continue;
            var client = await listener.AcceptAsync(cancelled);
            await using var stream = new NetworkStream(client);
            var request = (PlaygroundRequest)stream.ReadByte();
            if (request == PlaygroundRequest.Stop)
                playground.Discard();
            if (request is PlaygroundRequest.Stop or PlaygroundRequest.Suspend)
                return client;
            Respond(client, await ExecuteAsync(playground, request, cancelled));
        }

        if (playground.IsOrphaned)
            playground.Discard();
        return null;
    }

    private static async Task<PlaygroundResponse> ExecuteAsync(
        Playground playground, PlaygroundRequest request, CancellationToken cancelled)
    {
        var shop = playground.Shop;
        try
        {
            await (request switch
            {
                PlaygroundRequest.StopApplication => shop.StopApplicationAsync(),
                PlaygroundRequest.WriteToSource => shop.MoveApplicationAsync(SampleShop.Source, cancelled),
                PlaygroundRequest.WriteToTarget => shop.MoveApplicationAsync(SampleShop.Target, cancelled),
                _ => Task.CompletedTask,
            });
            return request == PlaygroundRequest.Describe
                ? new([.. playground.Describe()]) { Folder = playground.Folder, Programs = shop.Programs }
                : new([shop.ApplicationState]);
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
