using System.CommandLine;
using Millrace.Backups.Restoring;
using Millrace.Backups.Stored;
using Millrace.Broker.Io.Disk;
using Millrace.Commands.Answers;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Tiering;
using Millrace.Restoring;

namespace Millrace.Commands.Restore;

/// <summary><c>millrace backup verify</c>: whether a restore would work, from the store alone.</summary>
internal static class BackupVerifyCommand
{
    public static Command Create()
    {
        var (server, output) = (new ServerOptions(), Answer.Option(AnswerForm.Table, AnswerForm.Json, AnswerForm.Yaml));
        var url = new Argument<string?>("url")
        {
            Description = "The cluster's remote.log.storage.url; by default that of --config.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new DocumentedCommand("verify",
            "Plan a restore and read all of its records from the store. Nothing is changed, and the cluster may run. "
                + "The exit code is 1 if the restore would fail.",
            "millrace backup verify s3://logs/prod", "millrace backup verify --config server.properties -o json")
        {
            url, output,
        };
        server.AddSettingsTo(command);
        command.SetAction((given, cancellation) => Failure.RunAsync(() => RestoreCommand.ExplainAsync(async () =>
        {
            var verdict = await VerifyAsync(given.GetValue(url), server.Read(given)).WaitAsync(cancellation);
            new Answer(given.GetValue(output), Console.Out).Show(verdict, text => Write(text, verdict));
            return verdict.Restorable ? ExitCode.Success : ExitCode.Failure;
        })));
        return command;
    }

    private static async Task<BackupVerdict> VerifyAsync(string? url, ServerSettings settings)
    {
        if ((url ??= settings.Broker[RemoteStoreConfigs.Url]).Length == 0)
            throw new UsageException("Give the store's URL, or the server's settings with --config.");
        var location = RestoreCommand.Locate(url);
        using var remote = location.Open();
        var store = new BackupStore(new RemoteObjects(remote), MasterKeySource.Read(settings.Broker))
        {
            Place = location.Place,
            HasAlias = location.IsSameDirectory,
        };

        // Any backup fits a single node, so the plan needs no list of brokers.
        using var directory = new RestoredDirectory(ServerSettings.Of([], [], new SettingsReport()));
        var dryRun = new ClusterRestore(store, directory, new RestoreOptions(IsDryRun: true, AllowsMissing: false))
        {
            OpenFolder = remote.Below,
            StoredAt = remote.StoredAtAsync,
            Services = ServiceTables.Restore,
            Progress = Console.Error.WriteLine,
        };
        using var line = new ProgressLine();
        return await new BackupVerifier(store, dryRun).RunAsync(summary =>
        {
            if (line.IsDue)
                line.Show($"{summary.Bytes / 1e6:N1} MB: {summary.Folder}");
        });
    }

    private static void Write(TextWriter output, BackupVerdict verdict)
    {
        if (verdict.Restore is { } report)
        {
            output.WriteLine("After a restore:");
            RestoreCommand.Write(output, report);
        }

        verdict.Problems.ForEach(output.WriteLine);
        output.WriteLine(verdict.Restorable
            ? $"A restore would work. {verdict.Bytes / 1e6:N1} MB of records were read and are intact."
            : "A restore would fail, or lack records.");
    }
}
