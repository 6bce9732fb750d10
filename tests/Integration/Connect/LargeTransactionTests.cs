using System.Diagnostics;
using System.Globalization;
using Millrace.Integration.Faults;
using Millrace.Shared;

namespace Millrace.Integration.Connect;

/// <summary>
/// A transaction larger than memory should hold: it waits on disk for its commit, and its rollback leaves nothing.
/// MILLRACE_CDC_ROWS sets how many rows it has.
/// </summary>
public sealed class LargeTransactionTests
{
    private const long MaxMemory = 512L << 20;

    private static readonly int Rows = int.TryParse(
        Environment.GetEnvironmentVariable("MILLRACE_CDC_ROWS"), CultureInfo.InvariantCulture, out var rows)
        ? rows
        : 100_000;

    [Fact]
    public async Task WaitsOnDiskAndComesWhole()
    {
        PrivatePostgres.Require();
        await using var postgres = await PrivatePostgres.StartAsync("logical_decoding_work_mem=1MB max_wal_size=8GB");
        await postgres.SqlAsync("postgres", "CREATE TABLE large (id int PRIMARY KEY, v text); "
            + "CREATE TABLE small (id int PRIMARY KEY)");
        var file = Path.GetTempFileName();
        var properties = ConnectorUnderTest.Properties(postgres, "postgres", "large");
        properties["name"] = properties["topic.prefix"] = "large";
        properties["key.converter.schemas.enable"] = properties["value.converter.schemas.enable"] = "false";
        File.WriteAllLines(file, properties.Select(property => $"{property.Key}={property.Value}"));
        await using var server = await MillraceServer.Start("--connector", file);
        await Poll.Until(() => server.Errors.Contains("streaming from", StringComparison.Ordinal), () => server.Errors);
        foreach (var end in new[] { "ROLLBACK", "COMMIT" })
            await postgres.PsqlAsync("postgres", $"BEGIN; INSERT INTO large SELECT g, repeat('x', 160) FROM "
                + $"generate_series(1, {Rows}) g; {end}; INSERT INTO small VALUES ({end.Length});");
        await postgres.ConfirmedAsync("large", () => server.Errors, waitTimeout: TimeSpan.FromMinutes(3));
        using var process = Process.GetProcessById(server.Process.Id);
        FaultRun.Report($"{Rows} rows in one transaction: peak {process.PeakWorkingSet64 >> 20} MB");
        Assert.True(process.PeakWorkingSet64 < MaxMemory, $"{process.PeakWorkingSet64 >> 20} MB");
        await CommitMarkers.AwaitAsync(server.Bootstrap, "large.public.large", "large.public.small");
        Assert.Equal(Rows, TopicReader.Count(server.Bootstrap, "large.public.large"));
        Assert.Equal(2, TopicReader.Count(server.Bootstrap, "large.public.small"));
        File.Delete(file);
    }
}
