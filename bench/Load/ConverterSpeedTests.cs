using System.Diagnostics;
using System.Globalization;
using Millrace.Shared;

namespace Millrace.Load;

/// <summary>
/// Change data capture in Avro beside JSON, with and without its schemas: one server reads the same rows with each
/// converter in turn. MILLRACE_CDC_ROWS says how many; <c>./dev cdc converters</c>.
/// </summary>
public sealed class ConverterSpeedTests
{
    private const int Rounds = 3;
    private static readonly int Rows = SpeedTable.RowsOr(300_000);

    private static readonly (string Name, string Converter, string Schemas)[] Formats =
    [
        ("avro", "io.confluent.connect.avro.AvroConverter", "false"), ("json", "json", "true"),
        ("plain_json", "json", "false"),
    ];

    [Fact]
    public async Task AvroBesideJson()
    {
        await using var table = await SpeedTable.StartAsync();
        var files = Formats.Select(format => table.Connector(format.Name,
            ("key.converter", format.Converter), ("key.converter.schemas.enable", format.Schemas),
            ("value.converter", format.Converter), ("value.converter.schemas.enable", format.Schemas))).ToList();
        await using var server =
            await MillraceServer.Start([.. files.SelectMany(file => new[] { "--connector", file })]);
        using var http = SecuredHttp.Client($"http://{server.Http}");
        using var process = Process.GetProcessById(server.Process.Id);
        await Poll.Often(() => server.Errors.Split("streaming from").Length > Formats.Length, () => server.Errors);

        // The first round warms the server up. The others count with their median.
        var runs = new List<(string Name, double Rate, double Cpu)>();
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (name, _, _) in Formats)
                await http.Send($"PUT /connectors/{name}/stop");
            await Poll.Often(async () => await table.Postgres.ScalarAsync<long>(
                "postgres", "SELECT count(*) FROM pg_replication_slots WHERE active") == 0, () => server.Errors);
            await table.FillAsync(round * SpeedTable.Apart, Rows, 1000);
            var end = await table.Postgres.EndAsync();
            foreach (var (name, _, _) in Formats.Skip(round).Concat(Formats.Take(round)))
            {
                await table.SettleAsync();
                var (clock, cpu) = (Stopwatch.StartNew(), Cpu());
                await http.Send($"PUT /connectors/{name}/resume");
                await table.Postgres.ConfirmedAsync(name, () => server.Errors, end, TimeSpan.FromMinutes(3));
                if (round > 0)
                    runs.Add((name, Rows / clock.Elapsed.TotalSeconds, (Cpu() - cpu) / Rows * 1e6));
            }
        }
        foreach (var (name, _, _) in Formats)
            SpeedTable.Report(string.Create(CultureInfo.InvariantCulture, $"{name}: {Median(name, run => run.Rate):0} "
                + $"rows/s, {Median(name, run => run.Cpu):0.0} CPU-s per million; Avro's rate is "
                + $"{Median("avro", run => run.Rate) / Median(name, run => run.Rate):0.00} of it"));
        files.ForEach(File.Delete);

        double Median(string name, Func<(string Name, double Rate, double Cpu), double> figure) =>
            runs.Where(run => run.Name == name).Select(figure).Order().ElementAt(Rounds / 2);

        double Cpu()
        {
            process.Refresh();
            return process.TotalProcessorTime.TotalSeconds;
        }
    }
}
