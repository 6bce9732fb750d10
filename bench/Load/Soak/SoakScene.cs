using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Load.Table;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Load.Soak;

/// <summary>
/// A database of constant size with a pipeline, a stream, a webhook and a view, under the defaults of 0.7. Each round
/// has steady writes, a migration and a short-lived pipeline. Each cycle of rounds restarts the database and the
/// capture. The server itself is killed only in the first cycle, because a new process would hide a leak.
/// </summary>
[SuppressMessage("Security", "CA2100", Justification = "The benchmark writes the text.")]
internal sealed class SoakScene : IAsyncDisposable
{
    public const int RoundsPerCycle = 4;
    private const int Rows = 2000, WritesPerSecond = 10;
    private const string Name = "soak", Stream = "soak_events", Hook = "soak_hook", Copy = "copy", Brief = "brief";
    private const string Totals = "SELECT shelf, sum(stock) AS stock FROM items GROUP BY shelf";

    public static readonly TimeSpan RoundTime = TimeSpan.FromSeconds(45);

    private readonly int _hookPort = FreePort.Next();
    private readonly SqlPort _sql = new();
    private readonly PrivatePostgres _postgres;
    private readonly MillraceServer _server;
    private readonly WebApplication _receiver;
    private long _requests;

    private SoakScene(PrivatePostgres postgres)
    {
        _postgres = postgres;
        _server = _sql.NewServer(ProcessMeter.KeepsJitThread);
        var builder = WebApplication.CreateEmptyBuilder(new());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, _hookPort));
        _receiver = builder.Build();
        _receiver.Run(_ =>
        {
            Interlocked.Increment(ref _requests);
            return Task.CompletedTask;
        });
    }

    private string Url => Replica.UrlOf(_postgres.Port, Name);

    private ProcessMeter Meter => new(_server.Process.Id);

    public static async Task<SoakScene> StartAsync()
    {
        var scene = new SoakScene(await PrivatePostgres.StartAsync());
        try
        {
            await scene.CreateAsync();
            return scene;
        }
        catch
        {
            await scene.DisposeAsync();
            throw;
        }
    }

    public async Task<RoundCost> RunRoundAsync(int round)
    {
        await RestartAsync(round);
        var before = Meter.CpuSecondsWithoutJit();
        await Task.WhenAll(WriteAsync(), ChangeAsync());
        foreach (var pipeline in (string[])[Name, Stream, Hook])
            await CommandAsync("pipeline", "wait", pipeline);
        return new RoundCost(Meter.CpuSecondsWithoutJit() - before, Meter.Megabytes, InternalTopics());

        async Task ChangeAsync()
        {
            await _postgres.SqlAsync(Name, MigrationOf(round));
            await _postgres.CreateDatabaseAsync(Brief);
            await CommandAsync("replicate", Url, Replica.UrlOf(_postgres.Port, Brief), "--name", $"{Brief}{round}");
            await CommandAsync("pipeline", "delete", $"{Brief}{round}");
            await _postgres.SqlAsync("postgres", $"DROP DATABASE {Brief} WITH (FORCE)");
        }
    }

    /// <summary>The database judges the copy and the view.</summary>
    public async Task CompareAsync()
    {
        const string Digest = "SELECT sum(hashtext(t::text)) FROM items t";
        Assert.Equal(await _postgres.ScalarAsync<long>(Name, Digest), await _postgres.ScalarAsync<long>(Copy, Digest));
        await _sql.RunAsync("FLUSH");
        Assert.Equal(await _postgres.ScalarAsync<decimal>(Name, $"SELECT sum(shelf * stock) FROM ({Totals}) t"),
            await _sql.RunAsync("SELECT sum(shelf * stock) FROM totals"));
        await CommandAsync("verify", Stream);
        Assert.True(Interlocked.Read(ref _requests) > Rows, "the webhook has got no changes");
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _receiver.DisposeAsync();
        await _postgres.DisposeAsync();
    }

    /// <summary>A cycle ends with the columns that it began with. Its third migration needs the rows again.</summary>
    private static string MigrationOf(int round) => (round % RoundsPerCycle) switch
    {
        0 => $"ALTER TABLE items ADD c{round} int DEFAULT 7",
        1 => $"ALTER TABLE items RENAME c{round - 1} TO c{round}",
        2 => $"ALTER TABLE items ALTER c{round - 1} TYPE text",
        _ => $"ALTER TABLE items DROP c{round - 2}",
    };

    private async Task CreateAsync()
    {
        await _receiver.StartAsync();
        await _postgres.CreateDatabaseAsync(Name);
        await _postgres.CreateDatabaseAsync(Copy);
        await _postgres.SqlAsync(Name, $"""
            CREATE TABLE items (id int PRIMARY KEY, shelf int, stock int, name text);
            CREATE TABLE jobs (id bigserial PRIMARY KEY, item int);
            INSERT INTO items SELECT n, n % 20, 0, md5(n::text) FROM generate_series(1, {Rows}) n;
            ANALYZE
            """);
        await _server.StartAgain();
        await CommandAsync("replicate", Url, Replica.UrlOf(_postgres.Port, Copy), "--allow-drops");
        await CommandAsync("stream", Url);
        await CommandAsync("replicate", Url, $"http://:{new string('A', 32)}@127.0.0.1:{_hookPort}/", "--name", Hook);
        await _sql.RunAsync($"CREATE SOURCE shop FROM '{Url}' FOR ALL TABLES");
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW totals AS {Totals}");
    }

    private async Task RestartAsync(int round)
    {
        if (round == 1)
        {
            await _server.Kill();
            await _server.StartAgain();
            await ShortenTombstonesAsync();
        }
        if (round % RoundsPerCycle == 2)
            await CommandAsync("connector", "restart", $"{Name}-source");
        if (round % RoundsPerCycle != 3)
            return;
        await _postgres.SqlAsync(Name, "VACUUM ANALYZE");
        await _postgres.StopAsync();
        await _postgres.BootAsync();
    }

    /// <summary>SQL's changelog keeps the key of a deleted row for a week, for which five minutes stand in.</summary>
    private async Task ShortenTombstonesAsync()
    {
        var partition = Path.GetFileName(Directory.GetDirectories(_server.Data, "*-changelog-0").Single());
        await using var command = MillraceServer.Run(
            "topic", "alter", partition[..^"-0".Length], "-c", "delete.retention.ms=300000", "-b", _server.Bootstrap);
        Assert.True(await command.Exit(CancellationToken.None) == 0, command.Errors);
    }

    /// <summary>Updates five items, and passes a job through the queue, in each transaction.</summary>
    private async Task WriteAsync()
    {
        await using var connection = new NpgsqlConnection(_postgres.ConnectionString(Name));
        await connection.OpenAsync();
        await using var command = new NpgsqlCommand($"""
            UPDATE items SET stock = stock + 1 WHERE id % {Rows / 5} = (SELECT floor(random() * {Rows / 5}));
            INSERT INTO jobs (item) VALUES (1);
            DELETE FROM jobs WHERE id < lastval() - 20
            """, connection);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1.0 / WritesPerSecond));
        for (var i = 0; i < WritesPerSecond * RoundTime.TotalSeconds && await timer.WaitForNextTickAsync(); i++)
            await command.ExecuteNonQueryAsync();
    }

    /// <summary>All logs but those that the user reads, whose retention is the user's choice.</summary>
    private Dictionary<string, double> InternalTopics()
    {
        var segments = new DirectoryInfo(_server.Data).EnumerateFiles("*.log", SearchOption.AllDirectories);
        return segments.Select(file => (Partition: file.Directory?.Name ?? "", Bytes: file.Exists ? file.Length : 0))
            .Where(it => !it.Partition.StartsWith($"{Stream}.", StringComparison.Ordinal)
                && !it.Partition.StartsWith("totals-", StringComparison.Ordinal))
            .GroupBy(it => it.Partition[..Math.Max(0, it.Partition.LastIndexOf('-'))])
            .ToDictionary(topic => topic.Key, topic => topic.Sum(it => it.Bytes) / 1e6);
    }

    private Task CommandAsync(params string[] arguments) => Pipeline.CommandAsync(_server, arguments);
}
