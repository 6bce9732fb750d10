using System.Diagnostics;
using System.Net.Sockets;
using System.Text.Json;
using Millrace.Base.Io;

namespace Millrace.Demo.Playgrounds;

internal enum PlaygroundRequest
{
    Describe,
    StopApplication,
    WriteToSource,
    WriteToTarget,
    Stop,

    /// <summary>Stops a sample, and keeps its databases.</summary>
    Suspend,
}

internal sealed record PlaygroundResponse(string[] Lines, bool IsRefusal = false)
{
    /// <summary>The directory of the databases, in a response to <see cref="PlaygroundRequest.Describe"/>.</summary>
    public string? Folder { get; init; }

    /// <summary>The same for PostgreSQL's programs.</summary>
    public string? Programs { get; init; }
}

/// <summary>
/// How commands reach the user's one playground: a Unix socket in a private directory. A request is one byte, and its
/// response is JSON. No process id is stored, so files that a crash leaves behind do no harm.
/// </summary>
internal static class PlaygroundControl
{
    /// <summary>The host's last line of output, once the socket takes requests.</summary>
    public const string Ready = "ready";

    private static readonly string Folder = Path.Combine(
        Environment.GetEnvironmentVariable("XDG_STATE_HOME") is { } state && Path.IsPathFullyQualified(state) ? state
            : $"{Environment.GetFolderPath(Environment.SpecialFolder.UserProfile)}/.local/state",
        "millrace");

    public static string SocketFile => Path.Combine(Folder, "playground");

    public static string LockFile => $"{SocketFile}.lock";

    /// <summary>Has the reason why the last playground has failed.</summary>
    public static string FailureFile => $"{SocketFile}.failure";

    /// <summary>Starts a host that outlives this process and its terminal, and returns whether it is ready.</summary>
    /// <param name="report">Receives the host's progress and errors.</param>
    public static async Task<bool> LaunchAsync(
        IEnumerable<string> arguments, Action<string> report, CancellationToken cancelled)
    {
        var start = BackgroundProcess.StartInfo(arguments, log: null);
        start.WorkingDirectory = "/";

        // These are the settings of the user's real server, such as its bucket.
        foreach (var name in start.Environment.Keys.Where(key => key.Split('_')[0] is "MILLRACE" or "KAFKA").ToList())
            start.Environment.Remove(name);
        using var host = Process.Start(start)!;
        if (start.RedirectStandardError)
        {
            host.ErrorDataReceived += (_, line) => ReportError(line.Data);
            host.BeginErrorReadLine();
        }

        while (await host.StandardOutput.ReadLineAsync(cancelled) is { } line)
        {
            if (line == Ready)
                return true;
            report(line);
        }

        await host.WaitForExitAsync(cancelled); // and for the rest of its errors
        return false;

        void ReportError(string? line)
        {
            if (line is not null)
                report(line);
        }
    }

    /// <summary>Returns null if no playground runs.</summary>
    public static async Task<PlaygroundResponse?> SendAsync(PlaygroundRequest request, CancellationToken cancelled)
    {
        var address = CreateAddress();
        using var socket = NewSocket();
        try
        {
            await socket.ConnectAsync(address, cancelled);
            await using var stream = new NetworkStream(socket);
            stream.WriteByte((byte)request);
            return await JsonSerializer.DeserializeAsync<PlaygroundResponse>(stream, cancellationToken: cancelled);
        }
        catch (Exception ended) when (ended is SocketException or IOException or JsonException)
        {
            return null;
        }
    }

    public static Socket NewSocket() => new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    /// <summary>Creates the socket's directory, and returns the socket's address.</summary>
    public static UnixDomainSocketEndPoint CreateAddress()
    {
        try
        {
            PrivateFiles.CreateDirectory(Folder);
            return new(SocketFile);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentOutOfRangeException)
        {
            throw new DemoException($"Cannot create the socket {SocketFile}. Set XDG_STATE_HOME to a directory "
                + "with a short path that you can write.");
        }
    }
}
