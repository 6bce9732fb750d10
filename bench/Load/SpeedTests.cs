using System.Diagnostics;
using System.Globalization;
using Millrace.Shared;

namespace Millrace.Load;

/// <summary>
/// How fast changes come into the topic, beside what <c>pg_recvlogical</c> drains of the same slot content to
/// /dev/null. Runs where MILLRACE_CDC_ROWS says how many rows; <c>./dev cdc speed</c>.
/// </summary>
public sealed class SpeedTests
{
    private static readonly int Rows = SpeedTable.RowsOr(1_000_000);

    /// <summary>"kept": updates of a table whose last rows are kept.</summary>
    [Theory]
    [InlineData("batched", 1000)]
    [InlineData("single", 1)]
    [InlineData("kept", 1000)]
    public async Task RowsPerSecond(string name, int rowsPerTransaction)
    {
        var rows = Rows / (rowsPerTransaction == 1 ? 5 : 1);
        await using var table = await SpeedTable.StartAsync();
        var postgres = table.Postgres;
        var kept = name == "kept";
        if (kept)
            await table.FillAsync(0, rows, rows);
        var file = kept
            ? table.Connector(name, ("row.state.include.list", "public.r"),
                ("row.state.directory", Directory.CreateTempSubdirectory("rows-").FullName))
            : table.Connector(name);
        await using var server = await MillraceServer.Start("--connector", file);
        await Streaming(server);
        await server.Terminate();
        await table.RunAsync($"SELECT pg_copy_logical_replication_slot('{name}', 'drain')");
        await (kept ? table.UpdateAsync(rows, rowsPerTransaction) : table.FillAsync(0, rows, rowsPerTransaction));
        var end = await postgres.EndAsync();

        var clock = Stopwatch.StartNew();
        await postgres.DrainAsync("drain", end, "dbz_publication");
        var drain = clock.Elapsed;
        await server.StartAgain();
        await Streaming(server);
        clock.Restart();
        var cpu = Cpu(server);
        await postgres.ConfirmedAsync(name, () => server.Errors, end, TimeSpan.FromMinutes(3));
        var ours = clock.Elapsed;
        SpeedTable.Report(string.Create(CultureInfo.InvariantCulture, $"{name}: pg_recvlogical "
            + $"{rows / drain.TotalSeconds:0} rows/s, millrace {rows / ours.TotalSeconds:0} rows/s, "
            + $"ratio {drain / ours:0.00}, {(Cpu(server) - cpu) / rows * 1e6:0.0} CPU-s per million, "
            + $"peak {Memory(server)} MB"));
        File.Delete(file);
    }

    /// <summary>Beside COPY to /dev/null with as many readers: one. Of more rows, for the start counts too.</summary>
    [Fact]
    public async Task Snapshot()
    {
        var rows = 10 * Rows;
        await using var table = await SpeedTable.StartAsync();
        var postgres = table.Postgres;
        await table.FillAsync(0, rows, rows);
        await table.RunAsync("VACUUM FREEZE ANALYZE r");
        await postgres.CopyAsync("r");
        var clock = Stopwatch.StartNew();
        await postgres.CopyAsync("r");
        var copy = clock.Elapsed;
        var file = table.Connector("snapshot");
        await using var server = await MillraceServer.Start("--connector", file);
        var cpu = Cpu(server);
        clock.Restart();
        await Poll.Often(
            () => Task.FromResult(server.Errors.Contains($": {rows} rows", StringComparison.Ordinal)),
            () => server.Errors, TimeSpan.FromMinutes(3));
        var ours = clock.Elapsed;
        SpeedTable.Report(string.Create(CultureInfo.InvariantCulture,
            $"snapshot: COPY {rows / copy.TotalSeconds:0} rows/s, millrace {rows / ours.TotalSeconds:0} rows/s, "
            + $"ratio {copy / ours:0.00}, {(Cpu(server) - cpu) / rows * 1e6:0.0} CPU-s per million, "
            + $"peak {Memory(server)} MB"));
        File.Delete(file);
    }

    [Fact]
    public async Task CommitToConsumer()
    {
        await using var table = await SpeedTable.StartAsync();
        var floor = await table.CommitToWalsenderAsync();
        var file = table.Connector("latency");
        await using var server = await MillraceServer.Start("--connector", file);
        await Streaming(server);
        var (rate, p50, p99) = await table.CommitToConsumerAsync(server.Bootstrap, "latency.public.r", 0);
        SpeedTable.Report(string.Create(CultureInfo.InvariantCulture,
            $"commit to consumer at {rate:0} transactions/s: p50 {p50:0.0} ms, p99 {p99:0.0} ms; "
            + $"walsender at {floor.PerSecond:0}: p50 {floor.P50:0.0} ms, p99 {floor.P99:0.0} ms; "
            + $"above that: p50 {p50 - floor.P50:0.0} ms, p99 {p99 - floor.P99:0.0} ms"));
        File.Delete(file);
    }

    /// <summary>A slot begins beyond what the snapshot has yet to read: that must be over first.</summary>
    private static Task Streaming(MillraceServer server) => Poll.Often(
        () => server.Errors.Contains("streaming from", StringComparison.Ordinal), () => server.Errors);

    private static double Cpu(MillraceServer server)
    {
        using var process = Process.GetProcessById(server.Process.Id);
        return process.TotalProcessorTime.TotalSeconds;
    }

    private static long Memory(MillraceServer server)
    {
        using var process = Process.GetProcessById(server.Process.Id);
        return process.PeakWorkingSet64 >> 20;
    }
}
