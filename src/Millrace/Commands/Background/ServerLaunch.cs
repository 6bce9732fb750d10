using System.Diagnostics;
using Millrace.Base.Config;
using Millrace.Base.Io;
using Millrace.Broker.Io.Disk;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Demo;
using Millrace.Demo.Playgrounds;

namespace Millrace.Commands.Background;

/// <summary>Finds or starts the <see cref="BackgroundHost"/> of a data directory, and describes it.</summary>
internal sealed class ServerLaunch(ServerSettings settings)
{
    private const string DefaultsOption = "--compatibility";

    private long _loggedBefore;
    private int _exitCode;

    public BackgroundFiles Files { get; } = new(settings);

    /// <summary>Returns the server that runs, once it serves; null if there is none, or once it has stopped.</summary>
    public async Task<BackgroundState?> FindAsync()
    {
        var state = Running();
        var activity = state?.Phase == BackgroundPhase.Starting ? "starting" : "stopping";
        await BackgroundWait.UntilAsync(
            () => (state = Running()) is null or { Phase: BackgroundPhase.Serving }, activity, Files);
        return state;
    }

    /// <summary>The given settings that a running server lacks.</summary>
    public List<string> ChangedSettings(BackgroundState running) =>
    [
        .. from given in settings.Given
           where given.Key switch
           {
               Compatibility.Setting => !RememberedDefaults.IsOriginOf(given)
                   && settings.Broker.Compatibility.Column.Name != running.Defaults,
               _ when given.Key == LogDirConfigs.Directories => false,
               _ => given.Shown
                   != (running.Settings.GetValueOrDefault(given.ShownKey) ?? BrokerConfigs.Find(given.Key)?.Default),
           }
           select given.ShownKey,
    ];

    /// <summary>
    /// Stores the defaults before the server formats the directory, so that no crash leaves a new one without them.
    /// Of an existing directory, only the command's own option changes them.
    /// </summary>
    public void PrepareDirectory()
    {
        var isNew = !DataDirectories.AllPaths(settings.Broker[LogDirConfigs.Directories], settings.Broker)
            .Any(path => File.Exists(Path.Combine(path, DataDirectory.MetaPropertiesName)));
        var given = settings.Given.FirstOrDefault(it => it.Key == Compatibility.Setting);
        var defaults = given is null ? Compatibility.Newest : settings.Broker.Compatibility;
        try
        {
            PrivateFiles.CreateDirectory(Files.Folder); // It has the databases' passwords and rows.
            File.Open(Files.Log, FileMode.Append, FileAccess.Write, FileShare.ReadWrite).Dispose();
            if (isNew || given?.Origin == DefaultsOption)
                RememberedDefaults.Write(Files.Folder, defaults);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new UsageException(
                $"The data directory {Files.Folder} can't be used: {failure.Message} Give another one with --data.");
        }
    }

    /// <summary>Returns the server once it serves; null if it has ended before.</summary>
    /// <param name="programs">The directory of the sample's pg_dump, which is as new as its PostgreSQL.</param>
    public async Task<BackgroundState?> StartAsync(IEnumerable<string> arguments, string? programs)
    {
        _loggedBefore = Files.LogLength;
        var start = BackgroundProcess.StartInfo(arguments, Files.Log);
        if (programs is not null)
            start.Environment["PATH"] = $"{programs}{Path.PathSeparator}{Environment.GetEnvironmentVariable("PATH")}";
        using var log = start.StandardOutputHandle;
        using var host = Process.Start(start)!;
        await BackgroundWait.UntilAsync(
            () => host.HasExited || Running() is { Phase: BackgroundPhase.Serving }, "starting", Files);
        _exitCode = host.HasExited ? host.ExitCode : ExitCode.Failure;
        return await FindAsync(); // Of two commands at once, each gets the one server that has started.
    }

    /// <summary>Says why the server has not started, and returns the exit code.</summary>
    public int ReportFailure() => Failure.Lines(
        $"{Files.LogAfter(_loggedBefore)}\nThe server has not started. Its log is {Files.Log}.".Trim(),
        _exitCode == ExitCode.Usage ? ExitCode.Usage : ExitCode.Failure);

    public IEnumerable<string> Describe(BackgroundState server)
    {
        yield return $"console  {server.HttpUrl}/ui";
        yield return $"Kafka    {server.Kafka}";
        yield return $"SQL      {server.Sql ?? "off; --sql HOST:PORT opens it"}";
        yield return $"data     {Files.Folder}, with the defaults of {server.Defaults}";
        yield return $"log      {Files.Log}";
        var usual = PlaygroundPorts.Default;
        var variables = new List<string>();
        if (server.Kafka != $"127.0.0.1:{usual.Kafka}")
            variables.Add($"MILLRACE_BOOTSTRAP={server.Kafka}");
        if (server.HttpUrl != $"http://127.0.0.1:{usual.Http}")
            variables.Add($"MILLRACE_HTTP_URL={server.HttpUrl}");
        if (server.Sql is not null && server.Sql != $"127.0.0.1:{usual.Sql}")
            variables.Add($"MILLRACE_SQL_ADDRESS={server.Sql}");
        if (variables.Count > 0)
            yield return $"Other commands need: {Assignments(variables)}";
    }

    /// <summary>What the log says about the settings.</summary>
    /// <param name="applied">The settings with the defaults that a new directory has got.</param>
    public static IEnumerable<string> Warnings(BackgroundState server, ServerSettings applied) =>
        applied.Notices.Concat(SecurityProfile.Warnings(applied))
            .Concat(server.Sql is null && applied.SqlPort is { } wanted ? [SqlPortReader.Busy(wanted.Address)] : []);

    /// <summary>The command that sets variables, each given as NAME=VALUE, in this system's usual shell.</summary>
    private static string Assignments(List<string> variables) => OperatingSystem.IsWindows()
        ? string.Join("; ", variables.Select(it => it.Split('=', 2)).Select(it => $"$env:{it[0]}='{it[1]}'"))
        : $"export {string.Join(' ', variables)}";

    private BackgroundState? Running() => Files.ReadState() is { } state && state.Process.IsRunning() ? state : null;
}
