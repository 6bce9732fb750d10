using System.CommandLine;
using Millrace.Commands.Server;

namespace Millrace.Commands.Background;

/// <summary><c>millrace down</c>: stops what <c>up</c> has started, and says what that costs the databases.</summary>
internal static class DownCommand
{
    public static Command Create()
    {
        var options = new ServerOptions();
        var command = new DocumentedCommand("down",
            "Stop the server of 'millrace up', and name the slots that then retain WAL. Its data stays.",
            "millrace down", "millrace down --data ./data");
        options.AddDirectoriesTo(command);
        command.SetAction((result, _) => Failure.RunAsync(() => RunAsync(new BackgroundFiles(options.Read(result)))));
        return command;
    }

    private static async Task<int> RunAsync(BackgroundFiles files)
    {
        var wasRunning = files.ReadState()?.Process.IsRunning() == true;
        var code = await StopServerAsync(files);
        var state = files.ReadState();
        if (state?.Process.IsRunning() == true)
            return code;
        var sample = new BackgroundSample(files);
        if (sample.Exists)
        {
            Console.WriteLine(await sample.StopAsync(keeps: state is { HasConnectors: true }) is { } folder
                ? $"The sample is stopped. Its databases stay in {folder}, because the server still has a pipeline, "
                    + "a source or a connector."
                : "The sample is stopped, and its databases are deleted.");
        }

        if (state is { Slots.Count: > 0 })
            WriteSlots(state.Slots, wasRunning);
        return code;
    }

    private static async Task<int> StopServerAsync(BackgroundFiles files)
    {
        var (state, logged) = (files.ReadState(), files.LogLength);
        if (state?.Process.IsRunning() != true)
        {
            Console.WriteLine($"No server of 'millrace up' runs in {files.Folder}." + state switch
            {
                null => " For another directory, give --data.",
                { ExitCode: null } => $" The last one has ended without a clean shutdown; its log is {files.Log}.",
                _ => "",
            });
            return ExitCode.Success;
        }

        var process = state.Process;
        if (OperatingSystem.IsWindows())
            await File.WriteAllTextAsync(files.StopRequest, "");
        else if (!process.TryTerminate() && process.IsRunning())
            return Failure.Lines($"Cannot stop process {process.Id}. Run this as its user.", ExitCode.NotAllowed);
        await BackgroundWait.UntilAsync(() => !process.IsRunning(), "stopping", files);
        if (files.ReadState() is not { ExitCode: ExitCode.Success })
        {
            return Failure.Lines(
                $"{files.LogAfter(logged)}\nThe server has stopped, but not cleanly. Its log is {files.Log}.".Trim(),
                ExitCode.Failure);
        }

        Console.WriteLine($"The server is stopped. Its data stays in {files.Folder}.");
        return ExitCode.Success;
    }

    private static void WriteSlots(IReadOnlyList<RetainedSlot> slots, bool areCurrent)
    {
        Console.WriteLine(areCurrent
            ? "PostgreSQL now retains WAL for these replication slots, which can fill its disk:"
            : "The last server had these replication slots. Until one reads them, PostgreSQL retains their WAL:");
        foreach (var slot in slots)
            Console.WriteLine($"  {slot.Name} in {slot.Database}, of connector {slot.Connector}");
        Console.WriteLine("To continue, run 'millrace up' soon. To end for good, run it and delete what "
            + "'millrace status' lists, which drops the slots.");
        Console.WriteLine("If this server will never run again, drop each slot in its database:");
        foreach (var slot in slots)
            Console.WriteLine($"  SELECT pg_drop_replication_slot('{slot.Name}');");
    }
}
