using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks;
using Millrace.Integration.Sinks.Jdbc;

namespace Millrace.Integration.Exactness;

/// <summary>
/// Every column type at its extremes, NULL and unchanged, in every mode, through every converter into real targets. The
/// source's own driver gives the expected value. MILLRACE_SEED chooses the sample of the short form.
/// </summary>
public sealed class ValueTableTests(Servers servers, ITestOutputHelper output)
{
    private const int SampleSize = 8;
    private const string Schemaless = "schemaless";

    /// <summary>The only mode whose times and decimals can be read without a schema.</summary>
    private const string TextMode = "isostring string";
    private const string AllTargets =
        "copy,postgres,mysql,redis,mongodb,search,parquet,avro,json,iceberg,bigquery,snowflake,sql";

    private static readonly Dictionary<string, string> Converters = new()
    {
        ["json"] = "org.apache.kafka.connect.json.JsonConverter",
        ["avro"] = "io.confluent.connect.avro.AvroConverter",
        ["protobuf"] = "io.confluent.connect.protobuf.ProtobufConverter",
        ["json-schema"] = "io.confluent.connect.json.JsonSchemaConverter",
        [Schemaless] = "org.apache.kafka.connect.json.JsonConverter",
    };

    /// <summary>Pairs of time.precision.mode and decimal.handling.mode, which concern different types.</summary>
    private static readonly string[] Modes =
    [
        "adaptive_time_microseconds precise", TextMode, "microseconds double", "nanoseconds precise",
        "connect string",
    ];

    private static readonly string[] PostgresModes = ["adaptive precise", "structured string", .. Modes];

    /// <summary>The second capture.mode sends partial updates.</summary>
    private static readonly string[] MongoModes = ["change_streams_update_full", "change_streams"];

    private static IEnumerable<Row> Table =>
        from product in (string[])["postgres", "mysql", "mongodb"]
        from mode in ModesOf(product)
        from converter in Converters.Keys
        where converter != Schemaless || mode == TextMode
        select new Row(product, mode, converter, CasesOf(product, mode));

    [Fact]
    public async Task TheCasesHaveEveryTypeOfPostgres()
    {
        servers.Require();
        await using var catalog = new PostgresTarget(servers.Postgres, Delivery.Keyed, owns: false);

        Assert.Empty((await catalog.LinesAsync(PostgresColumns.Catalog))
            .Except(PostgresColumns.All.Select(column => column.Type.Split('(')[0].Trim('"'))));
    }

    [Fact]
    public Task PostgresIsCopiedWithoutARefusal() => RunAsync([(Table.First(), "copy")]);

    [Fact]
    public Task ASampleIsEqualOrRefused()
    {
        var random = new Random(
            int.Parse(Environment.GetEnvironmentVariable("MILLRACE_SEED") ?? "1", CultureInfo.InvariantCulture));
        var sample = Table.Where(row => row.Converter != Schemaless).GroupBy(row => row.Product)
            .Select(rows => random.GetItems([.. rows], 1)[0])
            .Select(row => row with { Cases = [.. row.Cases.OrderBy(_ => random.Next()).Take(SampleSize)] });
        return RunAsync([.. sample.Select(row => (row, "postgres,redis,parquet,sql"))]);
    }

    // Each converter has a test of its own, because one converter takes the time of a whole area.
    [Fact(Explicit = true)]
    public Task EveryCellOfJsonIsEqualOrRefused() => RunAllAsync("json", Schemaless);

    [Fact(Explicit = true)]
    public Task EveryCellOfAvroIsEqualOrRefused() => RunAllAsync("avro");

    [Fact(Explicit = true)]
    public Task EveryCellOfProtobufIsEqualOrRefused() => RunAllAsync("protobuf");

    [Fact(Explicit = true)]
    public Task EveryCellOfJsonSchemaIsEqualOrRefused() => RunAllAsync("json-schema");

    private static string[] ModesOf(string product) =>
        product switch { "mysql" => Modes, "mongodb" => MongoModes, _ => PostgresModes };

    /// <summary>The first mode has all types, and each other one those whose events it changes.</summary>
    private static List<ColumnCase> CasesOf(string product, string mode) =>
    [
        .. from column in product switch
           {
               "mysql" => MySqlColumns.All,
               "mongodb" => MongoColumns.All,
               _ => PostgresColumns.All,
           }
           let dependsOnMode = product == "mongodb" || column.Family is Family.Time or Family.Interval or Family.Decimal
           where (dependsOnMode || mode == ModesOf(product)[0]) && !AsksForLoss(mode, column)
           select column,
    ];

    private static string[] PropertiesOf(string mode) => mode.Split(' ') is [var time, var decimals]
        ? [$"time.precision.mode={time}", $"decimal.handling.mode={decimals}"] : [$"capture.mode={mode}"];

    /// <summary>Two modes ask for a loss: doubles in place of decimals, and milliseconds.</summary>
    private static bool AsksForLoss(string mode, ColumnCase column) =>
        (column.Family == Family.Decimal && mode.EndsWith("double", StringComparison.Ordinal))
        || (column.Family == Family.Time && mode.StartsWith("connect", StringComparison.Ordinal)
            && column.Type.TrimEnd('[', ']') is "time" or "timestamp" or "time(6)" or "datetime(6)");

    /// <summary>MILLRACE_TARGETS selects targets, and MILLRACE_ROWS, a regular expression, rows of the table.</summary>
    private Task RunAllAsync(params string[] converters)
    {
        var selected = Environment.GetEnvironmentVariable("MILLRACE_ROWS") ?? "";
        var targets = Environment.GetEnvironmentVariable("MILLRACE_TARGETS") ?? AllTargets;
        var rows = Table.Where(row => converters.Contains(row.Converter) && Regex.IsMatch($"{row}", selected));
        return RunAsync([.. rows.Select(row => (row, targets))]);
    }

    private async Task RunAsync(List<(Row Row, string Targets)> rows)
    {
        servers.Require();
        Assert.NotEmpty(rows);
        await using var shared = new ValueServers(servers.Postgres);
        var faults = new List<string>();
        foreach (var (row, targets) in rows)
        {
            await foreach (var counts in CompareAsync(shared, row, targets.Split(',')))
            {
                output.WriteLine(string.Join('\n', counts.Faults.Prepend($"{row}, {counts}")));
                faults.AddRange(counts.Faults.Select(fault => $"{row}, {fault}"));
            }
        }
        Assert.True(faults.Count == 0, string.Join('\n', faults));
    }

    private static async IAsyncEnumerable<CellCounts> CompareAsync(ValueServers shared, Row row, string[] names)
    {
        var name = "v" + Guid.NewGuid().ToString("N")[..8];
        using var run = new ValueRun(await shared.MillraceAsync(), await shared.SourceAsync(row.Product, name),
            row.Cases, name, Converters[row.Converter], PropertiesOf(row.Mode))
        {
            HasSchemas = row.Converter != Schemaless,
        };
        await run.CaptureAsync();
        var targets = new List<ValueTarget>();

        // Without a schema, only a target that has the types already can know them.
        foreach (var target in names.Where(target => run.HasSchemas ? target != "sql" : target == "copy"))
        {
            targets.Add(await shared.TargetAsync(target, row.Product, name, row.Cases));
            await run.StartAsync(targets[^1]);
        }
        if (names.Contains("sql") && run.HasSchemas)
            yield return await run.CompareSqlAsync(shared.SqlPort, row.Converter);
        foreach (var target in targets)
            yield return await run.CompareAsync(target);
        await run.StopAsync();
    }

    private sealed record Row(string Product, string Mode, string Converter, IReadOnlyList<ColumnCase> Cases)
    {
        public override string ToString() => $"{Product} {Mode} {Converter}";
    }
}
