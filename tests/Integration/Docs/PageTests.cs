using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <summary>The pages are true: each command is run as it stands there, with real servers.</summary>
public sealed partial class PageTests
{
    private const string Kafka = "127.0.0.1:9092";
    private const string Http = "127.0.0.1:8083";

    /// <summary>The options that give a server the defaults that it has after <c>millrace up</c>.</summary>
    private const string AsAfterUp = "--compatibility 0.7";

    private const string PackWhatIsBuilt = "dotnet pack --no-build -p:BuildProjectReferences=false";

    /// <summary>What a page takes for granted that is about the connector shop.</summary>
    private const string Shop = """
        export PGHOST=127.0.0.1 PGPORT=5432 PGUSER=postgres PGDATABASE=shop
        cat > shop.properties <<'END'
        name=shop
        topic.prefix=shop
        database.hostname=127.0.0.1
        database.port=5432
        database.user=postgres
        database.dbname=shop
        table.include.list=public.orders
        slot.name=shop
        publication.name=shop
        END
        """;

    /// <summary>A method here follows each page that has commands, and every block says what it is.</summary>
    [Fact]
    public void EachIsFollowed()
    {
        foreach (var page in Page.All)
        {
            var blocks = Page.Read(page).ToList();
            Assert.DoesNotContain(blocks, block => block.Language.Length == 0 && block.File is null);
            var test = string.Concat(page.ToLowerInvariant().Split('-', '/')
                .Select(word => char.ToUpperInvariant(word[0]) + word[1..]));
            if (blocks.Exists(block => block.IsCommand))
                Assert.True(GetType().GetMethod(test) is not null, $"{page} has commands that no test {test} runs");
        }
    }

    /// <summary>Redis is a child of the reader's shell, and ends with it.</summary>
    [Fact]
    public Task StartCache() => FollowWithPostgres("start/cache",
        replacements: new() { ["6379"] = $"{FreePort.Next()}" }, server: AsAfterUp, before: $"""
            {LocalServers}
            export PATH=$PATH:{TestServers.Require("redis", "bin")}
            redis-server --bind 127.0.0.1 --port 6379 --save '' > redis.log &
            until redis-cli -p 6379 PING > /dev/null 2>&1; do kill -0 $!; done
            """);

    [Fact]
    public Task StartWarehouse() => FollowWithClickHouse("start/warehouse");

    [Fact]
    public Task StartAnalytics() => FollowWithClickHouse("start/analytics");

    [Fact]
    public Task StartMigrations() => FollowWithPostgres("start/migrations", before: LocalServers, server: AsAfterUp);

    [Fact]
    public Task StartFromListenNotify() => FollowWithPostgres("start/from-listen-notify");

    /// <summary>A broker takes the place of the Kafka cluster. Debezium has read one order and left its slot.</summary>
    [Fact]
    public async Task StartFromDebezium()
    {
        await using var cluster = await MillraceServer.Start();
        await FollowWithPostgres("start/from-debezium", async postgres =>
        {
            await postgres.SqlAsync("postgres", "CREATE DATABASE shop");
            await postgres.SqlAsync("shop", "CREATE TABLE orders (id int PRIMARY KEY, item text)");
            await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (1, 'tea')");
            await postgres.SqlAsync("shop", "CREATE PUBLICATION dbz_publication FOR TABLE orders");
            await postgres.SqlAsync("shop", "SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')");
            await postgres.SqlAsync("shop", "INSERT INTO orders VALUES (2, 'milk')");
        }, new() { [Kafka] = cluster.Bootstrap });
    }

    [Fact]
    public Task StartFromKafka() =>
        FollowWithLogs("start/from-kafka", data => new() { ["/var/lib/kafka/data"] = data }, []);

    /// <summary>The package is made of what is built already; other packages are here too, but for that one.</summary>
    [Fact]
    public Task ReferenceTesting() => Follow("reference/testing",
        new() { ["dotnet pack"] = PackWhatIsBuilt, ["~/millrace"] = Checkout.Root }, PrivatePackages());

    [Fact]
    public Task CdcPostgresSetup() => FollowWithPostgres("cdc/postgres/setup", MakeShop,
        before: "export PGHOST=127.0.0.1 PGPORT=5432 PGUSER=postgres PGDATABASE=shop");

    [Fact]
    public Task CdcSnapshots() =>
        FollowWithPostgres("cdc/snapshots", MakeShop, before: Shop, server: "--connector shop.properties");

    [Fact]
    public Task ReferenceTransforms() => FollowWithPostgres("reference/transforms", MakeShop, before: Shop);

    [Fact]
    public Task SchemasRegistry() =>
        Follow("schemas/registry", [], "export MILLRACE_HTTP_URL=127.0.0.1:8083", server: "");

    [Fact]
    public Task ReferenceCli() => Follow("reference/cli", [], server: "");

    [Fact]
    public Task ReferenceConfiguration() => Follow("reference/configuration", [], server: "");

    [Fact]
    public Task ReferenceRestApi() => FollowWithPostgres("reference/rest-api", MakeShop, server: "");

    /// <summary>With the package for this machine, as it is published, under systemd.</summary>
    [Fact(Explicit = true)]
    public async Task OperateInstall()
    {
        await using var system = await BootedSystem.StartAsync();
        var package = system.Upload(InstalledTests.Packages("millrace_*_amd64.deb").MaxBy(File.GetLastWriteTimeUtc)!);
        await using var reader = new Reader(new() { ["kafka.example.org"] = "127.0.0.1" }, system.Shell());
        await reader.Run($"""
            rm -rf /var/lib/millrace
            DEBIAN_FRONTEND=noninteractive apt-get install -y {package}
            systemctl start millrace
            millrace topic create orders
            """);
        await reader.Follow("operate/install");

        // It is started again after a crash, with what it had.
        await reader.Run("""
            millrace topic create kept
            kill -9 $(systemctl show -p MainPID --value millrace)
            """);
        await reader.Run("millrace topic list -o name", "kept");
    }

    [Fact]
    public Task OperateTieredStorage() => Follow("operate/tiered-storage", []);

    /// <summary>Three bits of the logs are not as they were written.</summary>
    [Fact]
    public Task OperateLog() => FollowWithLogs("operate/log", data => new()
    {
        ["verify data"] = "verify " + data,
        ["dump data"] = "dump " + data,
    }, new()
    {
        ["rolled-0/00000000000000000000.index"] = 12,
        ["rolled-0/00000000000000000000.log"] = 3909 + 100,
        ["transactions-rolled-0/00000000000000000031.txnindex"] = 8,
    });

    /// <summary>A single workload, and no more of it than shows that the command works.</summary>
    [Fact(Explicit = true)]
    public async Task ReferencePerformance()
    {
        var (jars, plugin) = (Peers.Require("jars", "kafka"), Peers.Require("jars", "debezium-postgres"));
        await Follow("reference/performance", new()
        {
            ["--warm-up 1 --seconds 2"] = "--warm-up 0 --seconds 3 --limit-seconds 0 --rows produce-100B-16K",
            [" DIR"] = " " + Path.GetTempPath(),
        }, $"""
            mkdir -p kafka && ln -sfn {jars} kafka/libs
            {Checkout.File("bench", "make-peers")} kafka {plugin} peers
            export KAFKA_PEERS=$PWD/peers
            """);
    }

    /// <summary>Keeps the package that a page makes out of the user's cache of packages.</summary>
    private static string PrivatePackages()
    {
        var packages = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget", "packages");
        return $"""
            export NUGET_PACKAGES=$PWD/restored RestoreFallbackFolders={packages}
            export UseSharedCompilation=false RunAnalyzers=false MSBUILDDISABLENODEREUSE=1 DOTNET_NOLOGO=1
            """;
    }

    private static async Task MakeShop(PrivatePostgres postgres)
    {
        await postgres.SqlAsync("postgres", "CREATE DATABASE shop");
        foreach (var table in new[] { "orders", "customers", "invoices" })
            await postgres.SqlAsync("shop",
                $"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES (1)");
    }

    private static async Task FollowWithPostgres(string page, Func<PrivatePostgres, Task>? prepare = null,
        Dictionary<string, string>? replacements = null, string before = "", string? server = null)
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.LeaseAsync();
        if (prepare is not null)
            await prepare(postgres);
        await Follow(page, new(replacements ?? []) { ["5432"] = $"{postgres.Port}" }, before, server);
    }

    private static async Task FollowWithClickHouse(string page)
    {
        await using var clickHouse = await StoreTarget.StartAsync(new ClickHouseTarget());
        await FollowWithPostgres(page,
            replacements: new() { ["8123"] = $"{clickHouse.Port}" }, before: LocalServers, server: AsAfterUp);
    }

    /// <param name="page">Its name.</param>
    /// <param name="replacements">What is replaced, given a data directory that Kafka wrote.</param>
    /// <param name="damage">Where a bit of a file of it is another one.</param>
    private static async Task FollowWithLogs(
        string page, Func<string, Dictionary<string, string>> replacements, Dictionary<string, int> damage)
    {
        var data = Directory.CreateTempSubdirectory("kafka-");
        foreach (var (path, bytes) in KafkaArchive.Of(KafkaArchive.Stopped).Logs)
        {
            var file = Path.Combine(data.FullName, path);
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            byte[] written = [.. bytes];
            if (damage.TryGetValue(path, out var at))
                written[at] ^= 1;
            await File.WriteAllBytesAsync(file, written, TestContext.Current.CancellationToken);
        }

        await Follow(page, replacements(data.FullName), "echo of no log > notes.txt");
        data.Delete(recursive: true);
    }

    /// <summary>Follows a page whose <c>millrace</c> serves, and finds a server, where nobody else does.</summary>
    /// <param name="page">Its name.</param>
    /// <param name="replacements">What stands in the page, and what is meant here.</param>
    /// <param name="before">What its reader has done already.</param>
    /// <param name="server">The options of the server that runs already; null if none does.</param>
    private static async Task Follow(
        string page, Dictionary<string, string> replacements, string before = "", string? server = null)
    {
        await using var reader = await NewReaderAsync(replacements, before);
        if (server is not null)
            await reader.Run($"millrace server --data served {server} 2> served.log &", "ready ...");
        await reader.Follow(page);
    }

    private static async Task<Reader> NewReaderAsync(Dictionary<string, string> replacements, string before)
    {
        var (kafka, http) = ($"127.0.0.1:{FreePort.Next()}", $"127.0.0.1:{FreePort.Next()}");
        replacements.TryAdd(Kafka, kafka);
        replacements.TryAdd(Http, http);
        var reader = new Reader(replacements);
        await reader.Run($$"""
            cat > millrace <<'END'
            #!/bin/sh
            case "$*" in
              *--kafka*) ;;
              server*) set -- "$@" --kafka {{kafka}} --http {{http}} ;;
              cdc\ p[or]* | cdc\ verify*) ;;
              cdc*) set -- "$@" --http {{http}} ;;
            esac
            exec {{MillraceServer.Program}} "$@"
            END
            chmod +x millrace
            export PATH=$PWD:$PATH MILLRACE_BOOTSTRAP={{replacements[Kafka]}}
            {{before}}
            """);
        return reader;
    }
}
