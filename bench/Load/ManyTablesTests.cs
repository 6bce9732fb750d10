using System.Diagnostics;
using System.Globalization;
using Millrace.Shared;

namespace Millrace.Load;

/// <summary>How the time to capture a database grows with the number of its tables; <c>./dev cdc tables</c>.</summary>
public sealed class ManyTablesTests
{
    private const int RowsPerTable = 10;
    private const int TablesPerTransaction = 250;

    [Fact]
    public async Task TenTimesTheTables()
    {
        var (few, many) = (await CaptureAsync(500), await CaptureAsync(5000));
        SpeedTable.Report(string.Create(CultureInfo.InvariantCulture,
            $"500 tables: {few.TotalSeconds:0.0} s, 5,000 tables: {many.TotalSeconds:0.0} s, ratio {many / few:0.0}"));
    }

    /// <summary>From the moment that the broker is up until all rows are committed and the connector streams.</summary>
    private static async Task<TimeSpan> CaptureAsync(int tables)
    {
        await using var database = await SpeedTable.StartAsync();
        await database.RunAsync("DROP TABLE r");
        foreach (var some in Enumerable.Range(0, tables).Chunk(TablesPerTransaction))
            await database.RunAsync(string.Concat(some.Select(n => $"CREATE TABLE t{n} (id int PRIMARY KEY, v text); "
                + $"INSERT INTO t{n} SELECT g, 'row' FROM generate_series(1, {RowsPerTable}) g;")));
        var file = database.Connector("tables");
        await using var server = await MillraceServer.Start("--connector", file);
        var clock = Stopwatch.StartNew();
        await Poll.Until(() => Task.FromResult(server.Errors.Contains("streaming from", StringComparison.Ordinal)),
            () => server.Errors, TimeSpan.FromMinutes(10));
        var elapsed = clock.Elapsed;
        Assert.Contains($"{tables} tables: {tables * RowsPerTable} rows", server.Errors, StringComparison.Ordinal);
        File.Delete(file);
        return elapsed;
    }
}
