using System.Text.Json;
using Millrace.Integration.Commands;
using Millrace.Shared;
using static Millrace.Integration.Restoring.Bucket;
using static Millrace.Integration.Restoring.Librdkafka;

namespace Millrace.Integration.Restoring;

/// <summary><c>millrace restore</c> of a single node and of one topic, and the ownership of a prefix.</summary>
public sealed class RestoreTests : IDisposable
{
    private readonly Bucket _bucket = new();

    public void Dispose() => _bucket.Dispose();

    /// <summary>At the default interval, only a start takes a restore point, and only that causes further uploads.
    /// </summary>
    [Fact]
    public async Task ARestoreShowsWholeTransactionsAndReplacesTheFormerCluster()
    {
        Assert.Contains("has no backup", await _bucket.RestoreAsync("new", code: 2));
        await using var old = await _bucket.StartAsync("old", "log.retention.ms=-1");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run($"topic create debits credits plain gate {Tiered}");
        await _bucket.BackedUpAsync(() => old.Errors, DateTimeOffset.MinValue);
        await cli.Run("topic create local");
        await cli.Feed("lost\n", "produce local");
        await cli.Feed("secret\n", "user set ann");
        using var whole = Transactional(old.Bootstrap, "whole");
        using var halved = Transactional(old.Bootstrap, "halved");
        await whole.CommitAsync("first", "debits", "credits");
        halved.BeginTransaction();
        await halved.SendAsync("half", "debits");
        await whole.CommitAsync("second", "debits", "credits");
        using var gate = Transactional(old.Bootstrap, "gate");
        gate.BeginTransaction();
        await gate.SendAsync("open", "gate");
        await cli.Feed("delays the point\n", "produce gate");
        using (var billing = Consumer(old.Bootstrap, "billing"))
            billing.Commit([new("credits", 0, 2), new("local", 0, 1)]);
        await cli.Feed("before\n", "produce plain");
        await old.Kill();
        var restarted = DateTimeOffset.UtcNow;
        await old.StartAgain();
        await UploadedAsync(old.Bootstrap, "plain", 1);
        await cli.Feed("after\n", "produce plain");
        await UploadedAsync(old.Bootstrap, "plain", 2); // so the point is taken, and waits for the open transactions

        // An open transaction keeps the second half out of the store, while the first is there with its commit marker.
        whole.BeginTransaction();
        await whole.SendAsync("open", "credits");
        await halved.SendAsync("half", "credits");
        halved.CommitTransaction(Librdkafka.Timeout);

        // A commit's records can be uploaded before its marker is flushed. The gate keeps uploads going until then.
        await UploadedAsync(old.Bootstrap, "debits", 6);
        gate.CommitTransaction(Librdkafka.Timeout);
        await _bucket.BackedUpAsync(() => old.Errors, restarted);
        var formerProducer = await ProducerIdAsync(cli);
        await old.Process.Freeze();
        Assert.Contains("not an empty directory", await _bucket.RestoreAsync("old", code: 2));
        var report = await _bucket.RestoreAsync("new");
        Assert.Contains("Group billing is moved back from offset 1 to 0 of local-0", report);
        Assert.Contains("Offsets 2 to 5 of debits-0 are set aside", report);

        old.Process.Thaw();
        await cli.Run("topic delete debits");
        await Poll.Until(() => old.Errors.Contains("remote_storage_not_owned"), () => old.Errors);
        await using var restored = await _bucket.StartAsync("new");
        cli = new CommandLine(restored.Bootstrap);
        using var successor = Transactional(restored.Bootstrap, "whole");
        await successor.CommitAsync("third", "debits", "credits");
        await Poll.Until(() => Values(restored.Bootstrap, "debits").Contains("third"), () => restored.Errors);
        var debits = Read(restored.Bootstrap, "debits");
        Assert.Equal(["first", "second", "third"], debits.Select(record => record.Message.Value));
        Assert.Equal(["first", "second"], Values(restored.Bootstrap, "credits").Except(["third"]));
        Assert.Equal(["before", "after"], Values(restored.Bootstrap, "plain"));
        Assert.True(debits[2].LeaderEpoch > debits[1].LeaderEpoch + 1000);
        Assert.True(await ProducerIdAsync(cli) > formerProducer + 1000);
        Assert.Equal(2, Committed(restored.Bootstrap, "billing", "credits"));
        Assert.Equal(0, Committed(restored.Bootstrap, "billing", "local"));
        Assert.Contains("ann", await cli.Run("user list"));
        Assert.Matches(@"retention\.ms +-1", await cli.Run("config get topic/debits"));
        Assert.Equal(["half", "second"], await SetAsideAsync(report, restored, "debits"));
    }

    [Fact(Explicit = true)]
    public async Task OnlyOneClusterAndOneCopyOfItWrites()
    {
        await using var original = await _bucket.Often().StartAsync("original");
        await FillAsync(original, "a\n");
        Assert.Contains("is running", await _bucket.RestoreAsync("new", code: 2));
        Assert.False(Directory.Exists(_bucket.PathOf("new")));
        Assert.Equal(0, await original.Terminate());
        await using (var copying = ChildProcess.Start("cp", "-a", original.Data, _bucket.PathOf("copy")))
            Assert.Equal(0, await copying.Exit(TestContext.Current.CancellationToken));

        var objects = _bucket.Objects();
        await using var copy = await _bucket.StartAsync("copy");
        await new CommandLine(copy.Bootstrap).Feed("b\n", "produce orders");
        await Poll.Until(() => copy.Errors.Contains("--adopt"), () => copy.Errors);
        await using (var storeless = await MillraceServer.StartIn(_bucket.PathOf("stranger")))
            Assert.Equal(0, await storeless.Terminate());
        await using (var stranger = await _bucket.StartAsync("stranger"))
            await Poll.Until(() => stranger.Errors.Contains("its own prefix"), () => stranger.Errors);
        Assert.Equal(0, await copy.Terminate());
        Assert.Equal(objects, _bucket.Objects());

        await _bucket.RunAsync(2, "--adopt", "--data", _bucket.PathOf("stranger"));
        await _bucket.RunAsync(0, "--adopt", "--data", copy.Data);
        await original.StartAgain();
        await Poll.Until(() => original.Errors.Contains("another copy"), () => original.Errors);
        await copy.StartAgain();
        await UploadedAsync(copy.Bootstrap, "orders", 2);
    }

    [Fact(Explicit = true)]
    public async Task AnEncryptedBackupNeedsItsKeyAndItsObjectsAndSurvivesAnInterruption()
    {
        await _bucket.Often().AddMasterKeyAsync();
        await using (var open = await _bucket.StartAsync("old", "log.encryption.enable=true"))
        {
            var schema = _bucket.PathOf("order.avsc");
            File.WriteAllText(schema, """{"type":"record","name":"confidential","fields":[]}""");
            await InProcess.Run("", "schema", "register", "orders-value", schema, "--http", open.Http);
        }

        string[] authorizer =
        [
            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users=User:ANONYMOUS",
        ];
        await using var old = await _bucket.StartAsync("old", [.. authorizer, "log.encryption.enable=true"]);
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run("acl create --allow User:confidential --operation read --topic orders");
        await FillAsync(old, "confidential\n");
        await FillAsync(old, "later\n");
        Assert.Equal(0, await old.Terminate());
        Assert.All(_bucket.Objects(), file => Assert.DoesNotMatch("confidential|\"Snapshot\"", File.ReadAllText(file)));

        var withoutKey = await InProcess.Try("", "restore", _bucket.Url, "--data", _bucket.PathOf("new"));
        Assert.Contains("Set encryption.master.key.file", withoutKey.Errors);
        File.Delete(_bucket.Objects().Last(file => file.EndsWith(".log", StringComparison.Ordinal)));
        Assert.Matches("orders-0: offsets 1 to 1 .* missing.*--allow-missing", await _bucket.RestoreAsync("new", 1));
        string[] arguments = ["--data", $"{_bucket.PathOf("new")},{_bucket.PathOf("second")}", "--allow-missing"];
        var roots = _bucket.Objects("cluster/root");
        await using (var interrupted = MillraceServer.Run(_bucket.Command(arguments)))
        {
            await Poll.Often(() => _bucket.Objects("cluster/root").Except(roots).Any(), () => interrupted.Errors);
            await interrupted.Kill();
        }

        await using (var early = MillraceServer.In(_bucket.PathOf("new")))
        {
            Assert.False(await early.TryStartAgain());
            Assert.Contains("has not finished", early.Errors);
        }

        Assert.Contains("The store lacks records of orders", await _bucket.RunAsync(0, arguments));
        await using var restored = await _bucket.StartAsync(arguments[1]);
        Assert.Equal(["confidential"], Values(restored.Bootstrap, "orders"));
        Assert.Contains("confidential", await InProcess.Run("", "schema", "get", "--id", "1", "--http", restored.Http));
        Assert.DoesNotContain("confidential", File.ReadAllText(_bucket.PathOf($"new/_schemas-0/{0:D20}.log")));
        await restored.Kill();
        await using var secured = await _bucket.StartAsync(arguments[1], authorizer);
        Assert.Contains("User:confidential", await new CommandLine(secured.Bootstrap).Run("acl list"));
    }

    [Fact(Explicit = true)]
    public async Task ATopicIsCopiedIntoARunningClusterWithAnotherKey()
    {
        using var staging = new Bucket().Often();
        string[] keys = [await staging.AddMasterKeyAsync(), await _bucket.Often().AddMasterKeyAsync()];
        await using var source = await _bucket.StartAsync("source");
        await using var target = await staging.StartAsync("target");
        await new CommandLine(source.Bootstrap).Run($"topic create orders {Tiered} -c encryption.enable=true");
        using var producer = Transactional(source.Bootstrap, "shop");
        await producer.CommitAsync("old", "orders");
        await _bucket.BackedUpAsync(() => source.Errors);

        string[] arguments = ["--topic", "orders", "--bootstrap", target.Bootstrap];
        Assert.Contains("--into", await _bucket.RunAsync(2, arguments));
        arguments = [.. arguments, "--into", staging.Url];
        Assert.Contains("running cluster's master key", await _bucket.RunAsync(2, arguments));
        File.WriteAllText(keys[1], string.Concat(keys.Select(File.ReadAllText)));
        await _bucket.RunAsync(0, arguments);
        Assert.Contains("--as", await _bucket.RunAsync(2, arguments));
        await _bucket.RunAsync(0, [.. arguments, "--as", "again"]);

        // Both clusters give their first producer the same id, whose first batch must not count as a duplicate.
        using var other = Transactional(target.Bootstrap, "shop");
        await other.CommitAsync("new", "orders");
        await UploadedAsync(target.Bootstrap, "orders", 4);
        Assert.Equal(["old", "new"], Values(target.Bootstrap, "orders"));
        Assert.Equal(["old"], Values(target.Bootstrap, "again"));
        await FillAsync(source, "the source still uploads\n");
    }

    [Fact(Explicit = true)]
    public async Task TransactionsWithoutARestorePointAreSetAsideOnlyOnRequest()
    {
        await _bucket.AddMasterKeyAsync();
        await using var old = await _bucket.Often().StartAsync("old");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run("topic create history -c encryption.enable=true");
        await FillAsync(old, "a\n");
        using var producer = Transactional(old.Bootstrap, "shop");
        await producer.CommitAsync("committed", "history");
        producer.BeginTransaction();
        await producer.SendAsync("open", "orders");
        await cli.Feed("delays every later point\n", "produce orders");
        await cli.Run("config set topic/history remote.storage.enable=true");
        await UploadedAsync(old.Bootstrap, "history", 2);
        await Poll.Until(
            async () => (await InProcess.Try("", _bucket.Command("--dry-run"))).Errors.Contains("no restore point"),
            () => old.Errors);
        await old.Kill();

        var objects = _bucket.Objects();
        Assert.Contains("offsets 0 to 1 may be incomplete", await _bucket.RestoreAsync("new", code: 1));
        Assert.Equal(objects, _bucket.Objects());
        await _bucket.RunAsync(0, "--data", _bucket.PathOf("first"), "--allow-missing", "--set", "node.id=7");
        var report = await _bucket.RunAsync(0, "--data", _bucket.PathOf("new"), "--allow-missing");
        Assert.Contains("Offsets 0 to 1 of history-0 are set aside", report);
        await using var restored = await _bucket.StartAsync("new");
        Assert.Empty(Values(restored.Bootstrap, "history"));
        Assert.Equal(["a"], Values(restored.Bootstrap, "orders"));

        // The restored cluster removes the orphans: every segment but that of "a".
        await Poll.Until(
            () => _bucket.Objects("topics").Count(file => Path.GetExtension(file) == ".log") == 1,
            () => restored.Errors);
        Assert.Equal(["committed"], await SetAsideAsync(report, restored, "history"));
    }

    [Fact(Explicit = true)]
    public async Task TheSegmentsOfALostManifestAreSetAside()
    {
        await using var old = await _bucket.Often().StartAsync("old");
        await FillAsync(old, "acknowledged\n");
        Assert.Equal(0, await old.Terminate());
        foreach (var manifest in _bucket.Objects().Where(file => file.Contains("/manifest/")))
            File.Delete(manifest);

        var report = await _bucket.RunAsync(0, "--data", _bucket.PathOf("new"), "--allow-missing");

        Assert.Contains("Offsets from 0 of orders-0 are set aside", report);
        Assert.Contains(_bucket.Objects("discarded"), file => File.ReadAllText(file).Contains("acknowledged"));
    }

    [Fact(Explicit = true)]
    public async Task AShareGroupContinuesAfterACleanShutdown()
    {
        await using var old = await _bucket.StartAsync("old");
        var cli = new CommandLine(old.Bootstrap);
        await cli.Run($"topic create orders {Tiered}");
        await cli.Run("config set group/workers share.auto.offset.reset=earliest");
        await cli.Feed("done\n", "produce orders");
        Assert.Equal("done", await TakeAsync(old));
        await cli.Feed("waiting\n", "produce orders");
        Assert.Equal(0, await old.Terminate());

        Assert.DoesNotContain("Waiting", await _bucket.RestoreAsync("new"));
        await using var restored = await _bucket.StartAsync("new");
        Assert.Equal("waiting", await TakeAsync(restored));

        static async Task<string> TakeAsync(MillraceServer server)
        {
            var command = Java.Command("org.apache.kafka.tools.consumer.ConsoleShareConsumer", "--max-messages", "1",
                "--bootstrap-server", server.Bootstrap, "--group", "workers", "--topic", "orders");
            await using var consumer = ChildProcess.Start("env", command);
            using var deadline = ChildProcess.Deadline();
            return (await consumer.Output.ReadToEndAsync(deadline.Token)).Trim();
        }
    }

    private static async Task<long> ProducerIdAsync(CommandLine cli) =>
        JsonElement.Parse(await cli.Run("transaction list -o json")).EnumerateArray()
            .Max(transaction => transaction.GetProperty("producer_id").GetInt64());

    /// <summary>Reads what a restore has set aside, in the way that its output describes.</summary>
    private async Task<string[]> SetAsideAsync(string report, MillraceServer server, string topic)
    {
        var url = report.Split(' ').First(word => word.StartsWith($"{_bucket.Url}/", StringComparison.Ordinal));
        var command = _bucket.Command();
        command[1] = url;
        Assert.Contains("No errors", await InProcess.Run("", "log", "verify", url));
        Assert.Contains("--topic", (await InProcess.Try("", [.. command, "--dry-run"])).Errors);
        await InProcess.Run(
            "", [.. command, "--topic", topic, "--as", "rest", "--into", _bucket.Url, "--bootstrap", server.Bootstrap]);
        return Values(server.Bootstrap, "rest");
    }

    private async Task FillAsync(MillraceServer server, string lines)
    {
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run($"topic create orders --if-not-exists {Tiered}");
        await cli.Feed(lines, "produce orders");
        await _bucket.BackedUpAsync(() => server.Errors);
    }
}
