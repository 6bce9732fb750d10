using System.Text.Json;
using Millrace.Base.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Demo;

namespace Millrace.Commands.Background;

/// <summary>
/// The files through which <c>up</c> and <c>down</c> find a server. They are in its directory with the metadata, and
/// none is a folder, because Kafka refuses a folder that is no partition.
/// </summary>
internal sealed class BackgroundFiles(ServerSettings settings)
{
    private const string StateName = "up.json";

    public string Folder { get; } = Path.GetFullPath(DataDirectories.MetadataPath(settings.Broker));

    public string Log => Path.Combine(Folder, "up.log");

    /// <summary>The one process that writes the state holds this file.</summary>
    public string Lock => Path.Combine(Folder, "up.lock");

    /// <summary>Requests a clean shutdown on Windows, which has no signal for that.</summary>
    public string StopRequest => Path.Combine(Folder, "up.stop");

    public string Sample => Path.Combine(Folder, "up.sample");

    public long LogLength => File.Exists(Log) ? new FileInfo(Log).Length : 0;

    /// <summary>The state of the last server, which may have ended; null if there is none or it is damaged.</summary>
    public BackgroundState? ReadState()
    {
        try
        {
            var state = JsonSerializer.Deserialize<BackgroundState>(
                BusyFiles.Retry(() => File.ReadAllText(Path.Combine(Folder, StateName))));
            return state?.Process is null ? null : state;
        }
        catch (Exception absent) when (absent is FileNotFoundException or DirectoryNotFoundException or JsonException)
        {
            return null;
        }
    }

    public void WriteState(BackgroundState state) =>
        DataDirectory.WriteDurably(Folder, StateName, JsonSerializer.Serialize(state));

    /// <summary>The end of what was logged after a position.</summary>
    public string LogAfter(long position)
    {
        const int MaxLines = 20;
        return File.Exists(Log) ? ChildProcess.EndOf(Log, position, MaxLines) : "";
    }
}
