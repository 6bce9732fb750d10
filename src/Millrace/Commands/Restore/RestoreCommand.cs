using System.CommandLine;
using System.Globalization;
using Millrace.Backups.Owning;
using Millrace.Backups.Restoring;
using Millrace.Backups.Stored;
using Millrace.Broker.Io.Disk;
using Millrace.Commands.Answers;
using Millrace.Commands.Server;
using Millrace.Configuration;
using Millrace.Core.Configs;
using Millrace.Core.Tiering;
using Millrace.Restoring;
using Millrace.Tiering;

namespace Millrace.Commands.Restore;

/// <summary><c>millrace restore</c>: a node, or one topic, from tiered storage.</summary>
internal sealed class RestoreCommand
{
    private readonly ServerOptions _server = new();

    private readonly Argument<string> _url = new("url")
    {
        Description = "The remote.log.storage.url of the cluster to restore.",
    };

    private readonly Option<string?> _brokers = new("--brokers")
    {
        Description = "The ids of all brokers of the new cluster; by default the voters.",
        HelpName = "ID,...",
    };

    private readonly Option<string?> _topic = new("--topic")
    {
        Description = "Copies only this topic, which may be a deleted one, into the running cluster of --bootstrap.",
        HelpName = "TOPIC",
    };

    private readonly Option<string?> _as = new("--as")
    {
        Description = "With --topic: its new name.",
        HelpName = "NAME",
    };

    private readonly Option<string?> _into = new("--into")
    {
        Description = "With --topic: the running cluster's store; by default that of --config, or else the same.",
        HelpName = "URL",
    };

    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Checks the backup and shows what it would restore. Its cluster may be running.",
    };

    private readonly Option<bool> _allowMissing = new("--allow-missing")
    {
        Description = "Restores although objects or a recent restore point are missing, without those records.",
    };

    private readonly Option<bool> _stopConnectors = new("--stop-connectors")
    {
        Description = "Restores the stored connectors as stopped. Only a rehearsal stops those from files too.",
    };

    private readonly Option<bool> _rehearse = new("--rehearse")
    {
        Description = "Keeps all connectors away from their databases; the default for a copy of a running cluster.",
    };

    private readonly Option<bool> _startConnectors = new("--start-connectors")
    {
        Description = "Runs the connectors, and lets sinks repair their targets, although the prefix is a copy.",
    };

    private readonly Option<PointChoice?> _point = new("--point")
    {
        Description = "If the newest restore point leaves out partitions: uses it, or the last complete (default).",
        HelpName = "partial|complete",
    };

    private readonly Option<bool> _adopt = new("--adopt")
    {
        Description = "Restores nothing, but lets a moved or copied data directory write to its cluster's store.",
    };

    public static Command Create()
    {
        var it = new RestoreCommand();
        var command = new ClusterCommand("restore", "Make a node's data directory, or one topic, from tiered storage.",
            "millrace restore s3://logs/prod --data ./data",
            "millrace restore s3://logs/prod --config server.properties",
            "millrace restore s3://logs/prod --topic orders --into s3://logs/staging")
        {
            it._url, it._brokers, it._topic, it._as, it._into, it._dryRun, it._allowMissing, it._point, it._adopt,
            it._stopConnectors, it._startConnectors, it._rehearse,
        };
        it._server.AddDirectoriesTo(command);
        return command.Runs(run => ExplainAsync(async () =>
        {
            await it.RunAsync(run);
            return ExitCode.Success;
        }));
    }

    /// <summary>Runs a command on a backup, and turns its failures into those that the user is shown.</summary>
    public static async Task<int> ExplainAsync(Func<Task<int>> command)
    {
        try
        {
            return await command();
        }
        catch (Exception wrong) when (wrong is DataDirectoryException or RefusedException)
        {
            throw new UsageException(wrong.Message);
        }
        catch (RemoteStoreException failure)
        {
            throw new IOException($"{failure.Message.TrimEnd('.')}. Check the URL, the store and the credentials, "
                + "and run the command again.");
        }
    }

    public static RemoteLocation Locate(string url)
    {
        try
        {
            return RemoteLocation.Parse(url);
        }
        catch (FormatException wrong)
        {
            throw new UsageException($"The store's URL: {wrong.Message}.");
        }
    }

    /// <summary>Messages show a store's URL without its query, which has the endpoint and the keys.</summary>
    private static string Completed(string url, string? configured) =>
        configured is not null && !url.Contains('?') && Locate(configured).Url == Locate(url).Url ? configured : url;

    private async Task RunAsync(ClusterRun run)
    {
        RefuseWithoutEffect(run);
        var settings = _server.Read(run.Arguments);
        var keys = settings.Broker.MasterKeys = MasterKeySource.Read(settings.Broker);
        var configured = settings.Broker[RemoteStoreConfigs.Url] is { Length: > 0 } url ? url : null;
        ConnectorChoice? connectors = run.Get(_rehearse) ? ConnectorChoice.Rehearse
            : run.Get(_stopConnectors) ? ConnectorChoice.Stop
            : run.Get(_startConnectors) ? ConnectorChoice.Start
            : null;
        var options = new RestoreOptions(run.Get(_dryRun), run.Get(_allowMissing), connectors);
        var location = Locate(Completed(run.Get(_url), configured));
        using var remote = location.Open();
        var store = new BackupStore(new RemoteObjects(remote), keys)
        {
            Place = location.Place,
            HasAlias = location.IsSameDirectory,
        };
        if (run.Get(_topic) is { } topic)
        {
            using var into = Locate(run.Get(_into) ?? configured ?? run.Get(_url)).Open();
            var restore = new TopicRestore(store, new(new RemoteObjects(into), keys), run.Cluster.Router, options);
            Show(run, await restore.RunAsync(topic, run.Get(_as), run.Cancelled), next: null);
        }
        else if (configured is not null && Locate(configured).Url != remote.Url && !options.IsDryRun)
        {
            throw new UsageException($"{RemoteStoreConfigs.Url} is {Locate(configured).Url}, but the node's history "
                + $"stays in {remote.Url}. Give the same URL in both places.");
        }
        else if (run.Get(_adopt))
        {
            var directory = DataDirectories.MetadataPath(settings.Broker);
            run.Answer.Did("adopted", await Takeover.AdoptAsync(store, directory, Console.Error.WriteLine));
        }
        else
        {
            using var directory = new RestoredDirectory(settings);
            var restore = new ClusterRestore(store, directory, options)
            {
                Brokers = BrokersOf(run),
                Point = run.Get(_point),
                OpenFolder = remote.Below,
                OpenPlace = place => location.Beside(place)?.Open(),
                StoredAt = remote.StoredAtAsync,
                Services = ServiceTables.Restore,
                Progress = Console.Error.WriteLine,
            };
            var report = await restore.RunAsync();
            var start = settings.Cluster is null ? "Start the server" : "Restore the other nodes too. Then start all";
            Show(run, report, $"Restored as cluster {report.ClusterId}. {start} with "
                + $"{TieringConfigs.SystemEnable}=true and {RemoteStoreConfigs.Url}={remote.Url}.");
        }
    }

    private void RefuseWithoutEffect(ClusterRun run)
    {
        Option[] ofCluster = [_brokers, _point, _stopConnectors, _startConnectors, _rehearse];
        if (run.Get(_adopt))
            Refuse("with --adopt", [_topic, _dryRun, _allowMissing, .. ofCluster]);
        if (run.Get(_rehearse))
            Refuse("with --rehearse", _startConnectors);
        if (run.Get(_stopConnectors))
            Refuse("with --stop-connectors", _startConnectors);
        if (run.Get(_topic) is null)
            Refuse("without --topic", _as, _into);
        else
            Refuse("with --topic", [.. ofCluster, _server.Data]);

        void Refuse(string when, params Option[] options)
        {
            if (Array.Find(options, option => run.Arguments.GetResult(option) is { Implicit: false }) is { } given)
                throw new UsageException($"{given.Name} has no effect {when}: leave it out.");
        }
    }

    private int[] BrokersOf(ClusterRun run) =>
    [
        .. (run.Get(_brokers)?.Split(',') ?? []).Select(text =>
            int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id) ? id
                : throw new UsageException($"--brokers {run.Get(_brokers)}: give node ids, such as 1,2,3.")),
    ];

    private void Show(ClusterRun run, RestoreReport report, string? next) => run.Answer.Show(report, output =>
    {
        Write(output, report);
        if ((run.Get(_dryRun) ? "Nothing was changed, because this is a dry run." : next) is { } last)
            output.WriteLine(last);
        var hasShownUrl = report.SetAsideUrl is not null || (next is not null && !run.Get(_dryRun));
        if (hasShownUrl && run.Get(_url).Contains('?', StringComparison.Ordinal))
            output.WriteLine("Add your URL's query to each URL above. It is not shown, because it can hold secrets.");
    });

    public static void Write(TextWriter output, RestoreReport report)
    {
        new Answer(AnswerForm.Table, output).Show(report.Topics);
        if (report.EmptyTopics.Count > 0)
            output.WriteLine($"These topics were not tiered, and are empty: {string.Join(", ", report.EmptyTopics)}.");
        foreach (var (group, topic, partition, from, to) in report.Moved)
            output.WriteLine($"Group {group} is moved back from offset {from} to {to} of {topic}-{partition}.");
        foreach (var (topic, partition, from, to) in report.SetAside)
        {
            output.WriteLine(to is null
                ? $"Offsets from {from} of {topic}-{partition} are set aside, as .log files without a manifest."
                : $"Offsets {from} to {to} of {topic}-{partition} are set aside.");
        }

        if (report.SetAsideUrl is { } url)
        {
            output.WriteLine($"Their transactions may be incomplete. They stay in {url} until you delete that folder. "
                + $"To read them, run 'millrace restore {url} --topic TOPIC --as NAME --into URL'.");
        }

        report.Notes.ForEach(output.WriteLine);
    }
}
