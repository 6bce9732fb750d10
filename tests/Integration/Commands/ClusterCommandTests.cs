using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using Confluent.Kafka;
using Millrace.Integration.Admin;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary>What operators type, against Millrace and Apache Kafka alike.</summary>
[Collection(nameof(Clusters))]
public sealed class ClusterCommandTests(Clusters clusters)
{
    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public static TheoryData<string> Kinds => [Clusters.Millrace, Clusters.Kafka];

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task TopicsAndTheirSettings(string kind)
    {
        var cli = await On(kind);
        await cli.Run("topic create orders -p 2 -c retention.ms=60000");
        await cli.Run("topic alter orders --partitions 3 --delete retention.ms -c segment.bytes=2000000");
        await cli.Run("config set topic/orders max.message.bytes=5000");

        Assert.Contains("orders\n", await cli.Run("topic list -o name"), StringComparison.Ordinal);
        using var topic = JsonDocument.Parse(await cli.Run("topic describe orders -o json"));
        Assert.Equal(3, topic.RootElement.GetProperty("partitions").GetArrayLength());
        Assert.Equal("2000000", topic.RootElement.GetProperty("settings").GetProperty("segment.bytes").GetString());
        Assert.Contains("value: \"5000\"", await cli.Run("config get topic/orders max.message.bytes -o yaml"),
            StringComparison.Ordinal);
        await cli.Run("config delete topic/orders max.message.bytes");
        Assert.DoesNotContain("max.message.bytes", await cli.Run("config get topic/orders"), StringComparison.Ordinal);

        var (code, _, errors) = await cli.Try("", "topic delete orders --yes");
        Assert.Equal((2, "There is no option --yes. If it is a name, write -- before it."), (code, errors.Trim()));
        Assert.Equal("deleted orders\n", await cli.Run("topic delete orders"));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task WhatIsReadCanBeProducedAgain(string kind)
    {
        var cli = await On(kind);
        await cli.Run("topic create source copy -p 1");
        await cli.Feed("a:{\"total\":5}\nb:{\"total\":50}\nc:gone\n", "produce source -k : --null gone -H from=shop");
        const string Record = """{"key":{"base64":"AP8="},"value":"ö","timestamp":1700000000000}""";
        using var produced = JsonDocument.Parse(await cli.Feed(Record, "produce source -i json -o json"));
        Assert.Equal(1, produced.RootElement.GetProperty("records").GetInt64());

        var read = await cli.Run("consume source --exit -o json");
        await cli.Feed(read, "produce copy -i json");
        Assert.Equal(read, (await cli.Run("consume copy --exit -o json"))
            .Replace("\"copy\"", "\"source\"", StringComparison.Ordinal));

        Assert.Equal("a\t{\"total\":5}\n", await cli.Run("consume source --exit -n 1"));
        Assert.Equal("a\nb\n", await cli.Run("consume source --exit -n 2 -o name"));
        Assert.Equal("0@1 b from=shop\n", await cli.Run(
            "consume source --exit --filter {0} -f {1}", "value.total > 40", @"%p@%o %k %h\n"));
        Assert.Equal("2\n3\n", await cli.Run("consume source --exit --from -2 -f {0}", @"%o\n"));
        Assert.Equal("0\n1\n2\n", await cli.Run(
            "consume source --exit --from @1700000000001 --until 3 -f {0}", @"%o\n"));
        Assert.Equal("0\n1\n2\n", await cli.Run("consume source --exit --from 1h --until 3 -f {0}", @"%o\n"));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task AGroupReadsAndIsReset(string kind)
    {
        var cli = await On(kind);
        await cli.Run("topic create visits -p 1");
        await cli.Feed("1\n2\n3\n", "produce visits");
        Assert.Equal("1\n2\n", await cli.Run("consume visits --group visitors --from beginning -n 2"));
        Assert.Equal("3\n", await cli.Run("consume visits --group visitors -n 1"));

        await cli.Run("group reset-offsets visitors --to-earliest");
        Assert.Equal(0, await Lag(cli));
        await cli.Run("group reset-offsets visitors --topic visits:0 --shift-by -2 --execute");
        Assert.Equal(2, await Lag(cli));
        await cli.Run($"group reset-offsets visitors --shift-by {long.MaxValue} --execute");
        Assert.Equal(0, await Lag(cli));
        await cli.Run("group reset-offsets visitors --to-earliest --dry-run");
        Assert.Equal(0, await Lag(cli));
        Assert.Contains("visitors", await cli.Run("group list"), StringComparison.Ordinal);
        Assert.Contains("visits", await cli.Run("group describe visitors"), StringComparison.Ordinal);

        await cli.Run("group delete-offsets visitors --topic visits");
        Assert.Equal("deleted visitors\n", await cli.Run("group delete visitors"));
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task RecordsAreTrimmedWhenToldTo(string kind)
    {
        var cli = await On(kind);
        await cli.Run("topic create old -p 1");
        await cli.Feed("1\n2\n3\n", "produce old");
        await cli.Run("topic trim old --before 2");
        Assert.Equal("1\n2\n3\n", await cli.Run("consume old --exit"));
        await cli.Run("topic trim old --before 2 --execute");
        Assert.Equal("3\n", await cli.Run("consume old --exit"));
        using var verified = JsonDocument.Parse(await cli.Run("topic verify old -o json"));
        Assert.Equal(0, verified.RootElement.GetProperty("damaged").GetArrayLength());
        Assert.Contains("\"damaged\": []", await cli.Run("verify topic old -o json"), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task UsersAndQuotas(string kind)
    {
        var cli = await On(kind);
        var (_, _, told) = await cli.Try("secret\n", "user set ann");
        Assert.Equal(kind == Clusters.Millrace, told.Contains("No listener requires", StringComparison.Ordinal));
        Assert.Contains("ann", await cli.Run("user list"), StringComparison.Ordinal);
        await cli.Run("user delete ann");
        await cli.Run("quota set --user ann producer_byte_rate=1048576");
        Assert.Contains("1048576", await cli.Run("quota list"), StringComparison.Ordinal);
        await cli.Run("quota delete --user ann producer_byte_rate");
        Assert.DoesNotContain("1048576", await cli.Run("quota list"), StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task AnOpenTransactionIsShownAndEnded(string kind)
    {
        var cli = await On(kind);
        await cli.Run("topic create paid -p 1");
        using var producer = new ProducerBuilder<Null, string>(
            new ProducerConfig { BootstrapServers = cli.Bootstrap, TransactionalId = "billing-1" }).Build();
        producer.InitTransactions(TimeSpan.FromSeconds(20));
        producer.BeginTransaction();
        await producer.ProduceAsync("paid", new Message<Null, string> { Value = "19.90" }, Cancellation);

        Assert.Contains("billing-1\n", await cli.Run("transaction list -o name"), StringComparison.Ordinal);
        using var transaction = JsonDocument.Parse(await cli.Run("transaction describe billing-1 -o json"));
        Assert.Equal("paid-0", transaction.RootElement.GetProperty("partitions")[0].GetString());
        await cli.Run("transaction find-hanging --open-for 0s"); // its coordinator knows it
        await cli.Run("transaction abort paid 0 --start-offset 0");
        using var producers = JsonDocument.Parse(await cli.Run("transaction producers paid 0 -o json"));
        Assert.Equal(JsonValueKind.Null, producers.RootElement[0].GetProperty("start_offset").ValueKind);
    }

    [Fact]
    public async Task AccessIsGivenAndTaken()
    {
        var cli = await On(Clusters.Kafka);
        await cli.Run("acl create --allow User:ann --operation read --operation describe-configs --topic orders");
        await cli.Run("acl delete --principal User:ann --operation read");
        Assert.Contains("read", await cli.Run("acl list --topic orders"), StringComparison.Ordinal);
        await cli.Run("acl delete --principal User:ann --execute");
        Assert.DoesNotContain("ann", await cli.Run("acl list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task ConsumeGoesOnWhenTheBrokerIsBack()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Feed("one\n", "produce t");
        await using var reader = MillraceServer.Run(
            "consume", "t", "--from-beginning", "--bootstrap", server.Bootstrap);
        Assert.Equal("one", await reader.Output.ReadLineAsync(Cancellation));
        await server.Kill();
        await server.StartAgain();
        await cli.Feed("two\n", "produce t");
        using var deadline = ChildProcess.Deadline();
        Assert.Equal("two", await reader.Output.ReadLineAsync(deadline.Token));
    }

    [Fact]
    public async Task AGroupRemembersNothingThatCouldNotBeWritten()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Feed("1\n2\n", "produce t");

        var said = await ChildProcess.Run("", "sh", "-c",
            $"{MillraceServer.Program} consume t -b {server.Bootstrap} --group g --exit 2>&1 >/dev/full; echo $?");

        Assert.Matches("^No space left[^\n]*\n1\n$", said);
        Assert.Equal("1\n2\n", await cli.Run("consume t --group g --exit"));
    }

    /// <summary>Offsets that a group committed are of the topic that is gone.</summary>
    [Fact]
    public async Task ATopicThatIsMadeAgainBeginsAnewForGroups()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Feed("1\n2\n3\n", "produce again");
        await cli.Run("consume again --group readers --from beginning --exit");
        await cli.Run("topic delete again");
        await cli.Run("topic create again");
        await cli.Feed("4\n5\n6\n7\n", "produce again");
        Assert.Equal("4\n5\n6\n7\n", await cli.Run("consume again --group readers --from beginning --exit"));
    }

    [Fact]
    public async Task OnATerminalABenchmarkTellsHowFarItIs()
    {
        await using var server = await MillraceServer.Start();
        var shown = await ChildProcess.Run("", "script", "-qec", $"{MillraceServer.Program} bench e2e --bootstrap "
            + $"{server.Bootstrap} --warm-up 0 --seconds 1 --limit-seconds 0", "/dev/null");
        Assert.Matches(@"\rSending and fetching: \d s of 1 s", shown);
    }

    [Fact]
    public async Task ADeletedKeyIsMeant()
    {
        var cli = await On(Clusters.Millrace);
        var (code, _, errors) = await cli.Try("""{"key":"42","vaule":"x"}""", "produce typos -i json");
        Assert.Equal(2, code);
        Assert.Contains("vaule", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task AProfileNamesTheCluster()
    {
        var home = Directory.CreateTempSubdirectory("profiles-");
        try
        {
            var profiles = home.CreateSubdirectory("millrace").FullName;
            var server = $"bootstrap.servers={await clusters.Bootstrap(Clusters.Millrace)}";
            await File.WriteAllTextAsync(Path.Combine(profiles, "staging.properties"), server, Cancellation);
            string[] command = [$"XDG_CONFIG_HOME={home.FullName}", MillraceServer.Program, "cluster", "describe"];
            Assert.Contains("127.0.0.1", await ChildProcess.Run("", "env", [.. command, "--profile", "staging"]),
                StringComparison.Ordinal);
            await using var other = ChildProcess.Start("env", [.. command, "--profile", "nosuch"]);
            Assert.Equal(2, await other.Exit(Cancellation));
            Assert.Contains("There are: staging.", other.Errors, StringComparison.Ordinal);

            File.Delete(Path.Combine(profiles, "staging.properties"));
            await using var none = ChildProcess.Start("env", [.. command, "--profile", "nosuch"]);
            Assert.Equal(2, await none.Exit(Cancellation));
            Assert.EndsWith("does not exist.", none.Errors.TrimEnd(), StringComparison.Ordinal);
        }
        finally
        {
            home.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData(1, "acl list", "no authorizer")]
    [InlineData(2, "topic alter none", "Nothing to change")]
    [InlineData(2, "consume none --from yesterday", "--from yesterday: give beginning, end")]
    [InlineData(2, "consume none --client-config /nosuch", "/nosuch")]
    [InlineData(2, "group reset-offsets none --to-latest --dry-run --execute", "not both")]
    [InlineData(3, "topic list -X security.protocol=SSL", "set security.protocol=PLAINTEXT")]
    [InlineData(5, "topic describe none", "none: there is no such topic")]
    [InlineData(5, "group describe none", "none: there is no such group")]
    [InlineData(6, "topic create twice twice", "already", "created twice\n")]
    public async Task AFailureIsOneLineAndAnExitCode(int code, string command, string said, string done = "")
    {
        var failed = await (await On(Clusters.Millrace)).Try("", command);
        Assert.Contains(said, failed.Errors, StringComparison.Ordinal);
        Assert.Equal((code, done), (failed.Code, failed.Output));
        Assert.Single(failed.Errors.TrimEnd().Split('\n'));
    }

    [Theory]
    [InlineData("wrong", "rejected user guest")]
    [InlineData("secret", "authoriz")]
    public async Task WhoMayNotIsToldWithExitCode4(string password, string said)
    {
        var (code, _, errors) = await new CommandLine(await clusters.BootstrapWithLogin()).Try("",
            "topic create forbidden -X security.protocol=SASL_PLAINTEXT -X sasl.username=guest -X {0}",
            $"sasl.password={password}");
        Assert.Equal(4, code);
        Assert.Contains(said, errors, StringComparison.OrdinalIgnoreCase);
    }

    [Theory]
    [InlineData("INT", 130)]
    [InlineData("TERM", 143)]
    public async Task ASignalIsInTheExitCode(string signal, int code)
    {
        var cli = await On(Clusters.Millrace);
        await cli.Feed("one\n", "produce endless");
        await using var reader = MillraceServer.Run("consume", "endless", "--from", "-1", "--bootstrap", cli.Bootstrap);
        using var deadline = ChildProcess.Deadline();
        Assert.Equal("one", await reader.Output.ReadLineAsync(deadline.Token));
        await ChildProcess.Run("", "kill", $"-{signal}", $"{reader.Id}");
        Assert.Equal(code, await reader.Exit(deadline.Token));
    }

    [Fact]
    public async Task APortOfAnotherProtocolIsNamed()
    {
        await using var server = await MillraceServer.Start();
        var (code, _, errors) = await new CommandLine(server.Http).Try("", "topic list");
        Assert.Equal((3, $"Cannot reach a broker at {server.Http}: that port speaks HTTP; use the Kafka port, "
            + "usually 9092.\n"), (code, errors));

        using var files = new CertificateFiles();
        using var certificate = X509Certificate2.CreateFromPemFile(files.Broker);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var listening = Task.Run(async () =>
        {
            using var client = await listener.AcceptTcpClientAsync(Cancellation);
            await using var tls = new SslStream(client.GetStream());
            await Assert.ThrowsAnyAsync<Exception>(() => tls.AuthenticateAsServerAsync(certificate));
        }, Cancellation);
        (code, _, errors) = await new CommandLine($"{listener.LocalEndpoint}").Try("", "topic list");
        Assert.Equal(3, code);
        Assert.Contains("requires TLS, set security.protocol=SSL", errors, StringComparison.Ordinal);
        await listening;
    }

    private async Task<CommandLine> On(string kind) => new(await clusters.Bootstrap(kind));

    private static async Task<long> Lag(CommandLine cli)
    {
        using var lag = JsonDocument.Parse(await cli.Run("group lag visitors -o json"));
        return lag.RootElement[0].GetProperty("lag").GetInt64();
    }
}
