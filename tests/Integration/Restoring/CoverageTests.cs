using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Shared;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Restoring;

/// <summary>What is in a backup, how an operator learns that, and the starts that would ignore it.</summary>
public sealed class CoverageTests : IDisposable
{
    private readonly Bucket _bucket = new Bucket().Often();

    public void Dispose() => _bucket.Dispose();

    [Fact]
    public async Task TheDoctorsFixesCoverEveryTopicAndADeletedOneOutlivesARestore()
    {
        await _bucket.AddMasterKeyAsync();
        await using var old = await _bucket.StartAsync("data", "log.encryption.enable=true");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run("topic create early");
        await cli.Feed("early\n", "produce early");
        var findings = await BackupFindingsAsync(cli);
        Assert.Equal(["new_topics_not_in_backup", "topics_not_in_backup"], findings.Keys);
        await ChildProcess.Run("", "env", [.. cli.Environment, "sh", "-ec", string.Join('\n', findings.Values)]);
        await cli.Run("topic create scratch -c remote.storage.enable=false");
        using (var producer = Transactional(old.Bootstrap, "shop"))
            await producer.CommitAsync("deleted", "orders"); // creates the topic
        Assert.Equal(["topics_excluded_from_backup"], (await BackupFindingsAsync(cli)).Keys);

        await Bucket.UploadedAsync(old.Bootstrap, "orders", 2);
        var id = JsonNode.Parse(await cli.Run("topic describe orders -o json"))!["id"];
        await cli.Run("topic delete orders");
        await _bucket.BackedUpAsync(() => old.Errors);
        await Poll.Until(async () => (await _bucket.VerifyAsync(0)).Contains($"--topic={id}"), () => old.Errors);
        await _bucket.RunAsync(0, "--topic", "orders", "--bootstrap", old.Bootstrap);
        await cli.Feed("later\n", "produce orders");
        await _bucket.BackedUpAsync(() => old.Errors);
        await old.Kill();
        await DamageFailsTheVerificationAsync();

        Directory.Delete(old.Data, recursive: true);
        Assert.False(await old.TryStartAgain());
        Assert.Contains($"'millrace restore {_bucket.Url} --data {old.Data}'", old.Errors);
        await _bucket.RestoreAsync("data");
        await using var restored = await _bucket.StartAsync("data");
        cli = new CommandLine(restored.Bootstrap);
        await _bucket.RunAsync(0, $"--topic={id}", "--as", "former", "--bootstrap", restored.Bootstrap);
        await cli.Run("config set broker remote.log.deleted.retention.ms=0");
        await Poll.Until(
            async () => !(await _bucket.RunAsync(0, "--dry-run")).Contains("was deleted"), () => restored.Errors);
        Assert.Equal(["early"], Values(restored.Bootstrap, "early"));
        Assert.Equal(["deleted", "later"], Values(restored.Bootstrap, "orders"));
        Assert.Equal(["deleted"], Values(restored.Bootstrap, "former"));
        Assert.Matches(@"encryption\.enable +true", await cli.Run("config get topic/former"));
        Assert.Equal(["topics_excluded_from_backup"], (await BackupFindingsAsync(cli)).Keys);
    }

    [Fact(Explicit = true)]
    public async Task ANewNodeWaitsForItsStoreAndLaterStartsOnlyWithOne()
    {
        Directory.Delete(_bucket.PathOf("store"));
        await using var server = _bucket.Server("data", "log.remote.storage.enable=true");
        var starting = server.StartAgain();
        await Poll.Until(() => server.Errors.Contains("Waiting for the store"), () => server.Errors);
        Directory.CreateDirectory(_bucket.PathOf("store"));
        await starting;
        await new CommandLine(server.Bootstrap).Run("topic create orders");
        await new CommandLine(server.Bootstrap).Feed("local\n", "produce orders");
        await server.Kill();

        await using var storeless = MillraceServer.In(server.Data);
        Assert.False(await storeless.TryStartAgain());
        Assert.Contains("Topic orders is tiered, and this node has no store", storeless.Errors);
        using var empty = new Bucket();
        await using (var remedied = await empty.StartAsync(server.Data))
        {
            var remedy = storeless.Errors.Split("'millrace ")[^1].Split('\'')[0];
            await new CommandLine(remedied.Bootstrap).Run(remedy.Replace("NAME", "orders"));
        }

        await storeless.StartAgain();
        Assert.Equal(["local"], Values(storeless.Bootstrap, "orders"));
    }

    [Fact(Explicit = true)]
    public async Task EmptyNodesFormNoClusterOnABackup()
    {
        await using var lost = await _bucket.StartAsync("lost", "log.remote.storage.enable=true");
        await new CommandLine(lost.Bootstrap).Run("topic create orders");
        await new CommandLine(lost.Bootstrap).Feed("kept\n", "produce orders");
        await _bucket.BackedUpAsync(() => lost.Errors);
        await lost.Kill();

        await using var cluster = new MillraceCluster([.. _bucket.Settings]);
        var starts = cluster.Nodes.ConvertAll(node => node.TryStart());
        Assert.False(await await Task.WhenAny(starts));
        Assert.Contains($"empty their directories, and run 'millrace restore {_bucket.Url}", cluster.Errors);
        await Task.WhenAll(cluster.Nodes.Where(node => node.IsRunning).Select(node => node.Terminate()));
        Assert.DoesNotContain(true, await Task.WhenAll(starts));

        // The first node stays empty, as a replaced one is, and joins.
        cluster.Nodes.ForEach(node => node.Wipe());
        foreach (var node in cluster.Nodes[1..])
            await _bucket.RunAsync(0, "--config", await node.WriteSettings());
        await cluster.StartAll();
        Assert.Equal(["kept"], Values(cluster.Bootstrap, "orders"));
    }

    /// <summary>The fixes by the names of their findings.</summary>
    private static async Task<Dictionary<string, string>> BackupFindingsAsync(CommandLine cli) =>
        JsonNode.Parse((await cli.Try("", "doctor -o json")).Output)!.AsArray()
            .Select(finding => (Name: $"{finding!["name"]}", Fix: $"{finding["cure"]}"))
            .Where(finding => finding.Name.EndsWith("_backup", StringComparison.Ordinal)).ToDictionary();

    private async Task DamageFailsTheVerificationAsync()
    {
        var objects = _bucket.Objects();
        var segments = objects.Where(it => Path.GetExtension(it) == ".log").ToDictionary(it => it, File.ReadAllBytes);
        foreach (var (file, bytes) in segments)
            File.WriteAllBytes(file, [.. bytes[..^1], (byte)~bytes[^1]]);
        Assert.Matches("early-0: The offsets 0 to 0 .* is corrupt", await _bucket.VerifyAsync(1));
        foreach (var (file, bytes) in segments)
            File.WriteAllBytes(file, bytes);

        Directory.Move(_bucket.PathOf("store/topics"), _bucket.PathOf("topics"));
        Assert.Matches("early-0: offsets 0 to 0 .* no manifest", await _bucket.VerifyAsync(1));
        Directory.Move(_bucket.PathOf("topics"), _bucket.PathOf("store/topics"));
        Assert.Contains("are empty: scratch.", await _bucket.VerifyAsync(0));
        Assert.Equal(objects, _bucket.Objects());
    }
}
