using Millrace.Bench.Compare;
using Millrace.Load.Nexmark;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the CPU time of Nexmark's q16, whose distinct values arrive at random places of its state. All events give
/// it five times as much state as memory, and a tenth of them fit.
/// </summary>
internal static class SqlStatePart
{
    private const int Query = 16;
    private const string Cpu = "CPU s", State = "MB of state", Memory = "MB resident";
    private const string All = "all", Tenth = "tenth";

    /// <summary>An event adds a little more than five times this to the state.</summary>
    private const long BudgetBytesPerEvent = 8;

    public static async Task RunAsync(Report report)
    {
        var events = 3 * Plan.Rows;
        var budget = events * BudgetBytesPerEvent;
        var port = FreePort.Next();
        await using var server = MillraceServer.At(
            $"127.0.0.1:{FreePort.Next()}", "--sql", $"127.0.0.1:{port}", "--set", $"sql.query.memory.bytes={budget}");

        // The compiler's thread must stay, so that its time can be left out.
        server.Environment = ["DOTNET_TC_BackgroundWorkerTimeoutMs=7FFFFFFF"];
        await server.StartAgain();
        var meter = new ProcessMeter(server.Process.Id, ".NET Tiered");
        using var topics = new NexmarkTopics(server.Bootstrap);
        await topics.FillAsync(Tenth, new NexmarkEvents(events / 10).Generate());
        await topics.FillAsync(All, new NexmarkEvents(events).Generate());
        await using var sql = NpgsqlDataSource.Create($"Host=127.0.0.1;Port={port};Database=millrace;Username=bench;"
            + "Timeout=120;Command Timeout=0;GSS Encryption Mode=Disable");
        await MeasureAsync(sql, meter, All);
        await MeasureAsync(sql, meter, Tenth);

        var results = report.Alternate([All, Tenth], input => MeasureAsync(sql, meter, input).Result);
        var budgets = results[0][State].Min * 1e6 / budget;
        Assert.True(budgets >= 5, $"The state is only {budgets:0.0} times the memory budget.");
        const string title = "SQL: CPU for ten times the input, with state at five times the memory budget, s";
        report.Add(Row.Of(title, results, Cpu) with { AtMost = 13 });
        report.Note($"Nexmark's q16 over {events:N0} events has {results[0][State].Median:0} MB of state.");
    }

    private static async Task<Figure[]> MeasureAsync(NpgsqlDataSource sql, ProcessMeter meter, string input)
    {
        var cancellation = TestContext.Current.CancellationToken;
        await ExecuteAsync(NexmarkQueries.Definitions(input));
        meter.ResetPeak();
        var before = meter.CpuSeconds;
        await ExecuteAsync($"CREATE MATERIALIZED VIEW v{Guid.NewGuid():N} AS {NexmarkQueries.All[Query]}");
        Figure[] figures =
            [new(Cpu, meter.CpuSeconds - before), new(Memory, meter.PeakMegabytes), new(State, await StateAsync())];
        await ExecuteAsync(string.Concat(NexmarkEvents.Relations.Append("bid_arrival").Select(
            name => $"DROP {(name == "label" ? "TABLE" : "STREAM")} {name} CASCADE;")));
        return figures;

        async Task ExecuteAsync(string statements)
        {
            await using var command = sql.CreateCommand(statements);
            await command.ExecuteNonQueryAsync(cancellation);
        }

        async Task<double> StateAsync()
        {
            await using var command = sql.CreateCommand("SHOW QUERIES");
            await using var reader = await command.ExecuteReaderAsync(cancellation);
            Assert.True(await reader.ReadAsync(cancellation));
            return (long)reader["state_bytes"] / 1e6;
        }
    }
}
