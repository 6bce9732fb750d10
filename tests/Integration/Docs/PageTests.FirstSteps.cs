using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <content>The README's first steps and the pages that they link to, which all begin with <c>up</c>.</content>
public sealed partial class PageTests
{
    private const string QuickStart = "start/quick-start";

    /// <summary>Prints what a page has left in the server or in PostgreSQL, apart from the sample itself.</summary>
    private const string Leftovers = """
        echo "left:" $(millrace status -o name; millrace connector list -o name; millrace group list -o name
          millrace topic list -o name | grep -v '^millrace-[a-z-]*$\|^connect-offsets$'
          psql -XAt postgresql://shop:millrace@127.0.0.1:5544/shop -c "SELECT slot_name FROM pg_replication_slots
            UNION ALL SELECT pubname FROM pg_publication UNION ALL SELECT datname FROM pg_database
            WHERE NOT datistemplate AND datname NOT IN ('postgres', 'shop', 'copy')") | tee left.txt
        """;

    /// <summary>The demo takes less time than it would by itself; what runs this test is not run by it.</summary>
    [Fact]
    public Task Readme() =>
        FollowWithUp("README", new() { ["./test "] = "true ", ["./millrace demo "] = "./millrace demo --seconds 10 " });

    [Fact]
    public async Task StartQuickStart()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        await FollowWithUp(QuickStart, new() { ["5432"] = $"{postgres.Port}" });
    }

    [Fact]
    public Task StartLiveView() => FollowWithUp("start/live-view", []);

    [Fact]
    public Task StartReplicate() => FollowWithUp("start/replicate", []);

    [Fact]
    public Task StartCutover() => FollowWithUp("start/cutover", []);

    [Fact]
    public Task StartService() => FollowWithUp("start/service", ForServices());

    [Fact]
    public Task SinksWebhooks() => FollowWithUp("sinks/webhooks", ForServices());

    [Fact]
    public void TheFirstStepsNeedSixVerbsAndNoOption()
    {
        var commands = Regex.Matches(FirstSteps(), @"^\./millrace (\w+)(.*)$", RegexOptions.Multiline);
        Assert.Equal(["down", "pipeline", "replicate", "sql", "status", "stream", "up", "verify"],
            commands.Select(command => command.Groups[1].Value).Distinct().Order());
        Assert.Equal(["./millrace up --sample"], commands.Select(it => it.Value).Where(it => it.Contains(" -")));
    }

    /// <summary>
    /// No page gets to run <c>down</c>, which would replace the sample's databases. The quick start takes the sample's
    /// PostgreSQL as its own, and is followed by the live view, to which it links.
    /// </summary>
    [Fact]
    public async Task TheFirstStepsAndTheirPagesShareOneInstallation()
    {
        var linked = Regex.Matches(FirstSteps(), @"\]\(docs/([\w/-]+)\.md").Select(link => link.Groups[1].Value)
            .Where(page => Page.Read(page).Any(block => block.IsCommand)).ToList();
        Assert.Contains(QuickStart, linked);
        await using var reader = await NewReaderWithUpAsync(new(ForServices())
        {
            ["./test "] = "true ",
            ["./millrace demo "] = "true ",
            ["./millrace down\n"] = "",
            ["millrace down\n"] = "",
            ["PGUSER=postgres PGPASSWORD=secret"] = "PGUSER=shop PGPASSWORD=millrace",
            ["5432"] = "5544",
        });
        string[] pages = ["README", .. linked.Except([QuickStart]), QuickStart, "start/live-view"];
        foreach (var page in pages)
        {
            await reader.Follow(page);
            await reader.Run($"{Leftovers}\ntest \"$(cat left.txt)\" = left: # after {page}");
        }

        await reader.Run("millrace down --data millrace-data", "The sample is stopped, and its databases are deleted.");
    }

    private static string FirstSteps() =>
        File.ReadAllText(Checkout.File("README.md")).Split("\n## ").Single(section => section.StartsWith(
            "First steps", StringComparison.Ordinal));

    private static Dictionary<string, string> ForServices()
    {
        var port = FreePort.Next();
        return new() { ["npm install kafkajs"] = LinkNodeModules(), ["(8099"] = $"({port}", [":8099"] = $":{port}" };
    }

    private static async Task FollowWithUp(string page, Dictionary<string, string> replacements)
    {
        await using var reader = await NewReaderWithUpAsync(replacements);
        await reader.Follow(page);
    }

    /// <summary>The server and the sample end at the latest with the reader's directory.</summary>
    private static Task<Reader> NewReaderWithUpAsync(Dictionary<string, string> replacements)
    {
        PrivatePostgres.Require();
        const string Ports = $"--kafka {Kafka} --http {Http} --sql 127.0.0.1:9432";
        return NewReaderAsync(new(replacements)
        {
            ["millrace up\n"] = $"millrace up {Ports}\n",
            ["millrace up --sample\n"] = $"millrace up --sample --sample-port 5544 {Ports}\n",
            ["5544"] = $"{FreePort.Next()}",
            ["9432"] = $"{FreePort.Next()}",
        }, $"export XDG_STATE_HOME=$PWD/state MILLRACE_HTTP_URL={Http} MILLRACE_SQL_ADDRESS=127.0.0.1:9432");
    }
}
