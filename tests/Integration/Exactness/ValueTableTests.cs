using System.Globalization;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Exactness;

/// <summary>
/// Every column type at its extremes, NULL and unchanged, in every mode, through every converter into real targets. The
/// source's own driver gives the expected value. MILLRACE_SEED chooses the sample of the short form.
/// </summary>
public sealed class ValueTableTests(Servers servers)
{
    private const int SampleSize = 12;
    private const string AllTargets =
        "copy,postgres,mysql,redis,mongodb,search,parquet,avro,json,iceberg,bigquery,snowflake";

    private static readonly Dictionary<string, string> Converters = new()
    {
        ["json"] = "org.apache.kafka.connect.json.JsonConverter",
        ["avro"] = "io.confluent.connect.avro.AvroConverter",
        ["protobuf"] = "io.confluent.connect.protobuf.ProtobufConverter",
        ["json-schema"] = "io.confluent.connect.json.JsonSchemaConverter",
    };

    /// <summary>Pairs of time.precision.mode and decimal.handling.mode, which concern different types.</summary>
    private static readonly string[] Modes =
    [
        "adaptive_time_microseconds precise", "isostring string", "microseconds double", "nanoseconds precise",
        "connect string",
    ];

    private static readonly string[] PostgresModes = ["adaptive precise", "structured string", .. Modes];

    public static IEnumerable<TheoryDataRow<string, string, string>> Table =>
        from product in (string[])["postgres", "mysql"]
        from mode in product == "mysql" ? Modes : PostgresModes
        from converter in Converters.Keys
        select new TheoryDataRow<string, string, string>(product, mode, converter);

    [Fact]
    public async Task TheCasesHaveEveryTypeOfPostgres()
    {
        servers.Require();
        await using var catalog = new PostgresTarget(servers.Postgres, Delivery.Keyed, owns: false);

        Assert.Empty((await catalog.LinesAsync(PostgresColumns.Catalog))
            .Except(PostgresColumns.All.Select(column => column.Type.Split('(')[0].Trim('"'))));
    }

    [Fact]
    public Task PostgresIsCopiedToPostgresWithoutARefusal() =>
        RunAsync("postgres", PostgresModes[0], "json", PostgresColumns.All, ["copy"]);

    [Theory]
    [InlineData("postgres")]
    [InlineData("mysql")]
    public Task ASampleIsEqualOrRefused(string product)
    {
        var random = new Random(
            int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture));
        var (_, mode, converter) = random.GetItems([.. Table.Where(row => row.Data.Item1 == product)], 1)[0].Data;
        var cases = CasesOf(product).OrderBy(_ => random.Next()).Take(SampleSize).ToList();
        return RunAsync(product, mode, converter, cases, ["postgres", "redis", "parquet"]);
    }

    /// <summary>MILLRACE_TARGETS selects some of the targets.</summary>
    [Theory(Explicit = true)]
    [MemberData(nameof(Table))]
    public Task EveryCellIsEqualOrRefused(string product, string mode, string converter) => RunAsync(
        product, mode, converter, CasesOf(product),
        (Environment.GetEnvironmentVariable("MILLRACE_TARGETS") ?? AllTargets).Split(','));

    private static IReadOnlyList<ColumnCase> CasesOf(string product) =>
        product == "mysql" ? MySqlColumns.All : PostgresColumns.All;

    /// <summary>Two modes ask for a loss: doubles in place of decimals, and milliseconds.</summary>
    private static bool AsksForLoss(string mode, ColumnCase column) =>
        (column.Family == Family.Decimal && mode.EndsWith("double", StringComparison.Ordinal))
        || (column.Family == Family.Time && mode.StartsWith("connect", StringComparison.Ordinal)
            && column.Type.TrimEnd('[', ']') is "time" or "timestamp" or "time(6)" or "datetime(6)");

    private async Task RunAsync(
        string product, string mode, string converter, IReadOnlyList<ColumnCase> all, string[] targets)
    {
        servers.Require();
        var name = "v" + Guid.NewGuid().ToString("N")[..8];
        var cases = all.Where(column => !AsksForLoss(mode, column)).ToList();
        await using var mysql = product == "mysql" || targets.Contains("mysql")
            ? await PrivateMySql.StartWithBinlogAsync("mysql") : null;
        await using var lake = new LakeTargets();
        await using var server = await MillraceServer.Start("--set", lake.Setting);
        ValueSource source = product == "mysql"
            ? new MySqlSource(mysql!, name) : new PostgresSource(servers.Postgres, name);
        using var run = new ValueRun(server, source, cases, name, Converters[converter],
            [$"time.precision.mode={mode.Split(' ')[0]}", $"decimal.handling.mode={mode.Split(' ')[1]}"]);
        await run.CaptureAsync();

        var faults = new List<string>();
        foreach (var target in targets.Where(target => target != "copy" || product == "postgres"))
        {
            await using StoreTarget? store = target switch
            {
                "redis" => await StoreTarget.StartAsync(new RedisTarget()),
                "mongodb" => await StoreTarget.StartAsync(new MongoTarget()),
                "search" => await StoreTarget.StartAsync(new SearchTarget()),
                _ => null,
            };
            faults.AddRange(await run.CompareAsync(store switch
            {
                RedisTarget redis => ValueTargets.Redis(redis),
                MongoTarget mongo => ValueTargets.Mongo(mongo),
                SearchTarget search => ValueTargets.Search(search),
                _ when LakeTargets.Has(target) => await lake.OpenAsync(target),
                _ when target == "mysql" => await ValueTargets.MySqlAsync(mysql!, $"{name}_mysql"),
                _ when target == "copy" =>
                    await ValueTargets.PostgresCopyAsync(servers.Postgres, $"{name}_copy", cases),
                _ => await ValueTargets.PostgresAsync(servers.Postgres, $"{name}_created"),
            }));
        }

        await run.StopAsync();
        Assert.True(faults.Count == 0, $"{product}, {mode}, {converter}:\n{string.Join('\n', faults)}");
    }
}
