using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Millrace.Base.Config;
using Millrace.Bench.Wire;
using Millrace.Integration.Connect;
using Millrace.Shared;
using Npgsql;
using Npgsql.Replication;
using Npgsql.Replication.PgOutput;
using Npgsql.Replication.PgOutput.Messages;

namespace Millrace.Load;

/// <summary>Rows of 200 bytes in table r of a PostgreSQL server of its own: what speed is measured with.</summary>
internal sealed class SpeedTable : IAsyncDisposable
{
    /// <summary>What separates the ids of one part of a run from the next one's.</summary>
    public const long Apart = 1_000_000_000;

    private SpeedTable(PrivatePostgres postgres) => Postgres = postgres;

    public PrivatePostgres Postgres { get; }

    /// <summary>MILLRACE_CDC_ROWS, if it is set.</summary>
    public static int RowsOr(int otherwise) =>
        int.TryParse(Environment.GetEnvironmentVariable("MILLRACE_CDC_ROWS"), out var rows) ? rows : otherwise;

    /// <summary>A line of figures.</summary>
    public static void Report(string figures) => TestContext.Current.TestOutputHelper!.WriteLine(figures);

    public static async Task<SpeedTable> StartAsync()
    {
        var postgres = await PrivatePostgres.StartAsync("max_wal_size=8GB");
        await postgres.SqlAsync("postgres",
            "CREATE TABLE r (id bigint PRIMARY KEY, a int, b timestamptz DEFAULT now(), c text)");
        return new SpeedTable(postgres);
    }

    /// <summary>Inserts rows with the ids that follow <paramref name="after"/>.</summary>
    public Task FillAsync(long after, int rows, int rowsPerTransaction) => ChangeAsync(rows, rowsPerTransaction,
        $"INSERT INTO r (id, a, c) SELECT {after} + i * batch + g, g, repeat('x', 160) "
        + "FROM generate_series(1, batch) g");

    public Task UpdateAsync(int rows, int rowsPerTransaction) => ChangeAsync(rows, rowsPerTransaction,
        "UPDATE r SET a = a + 1 WHERE id > i * batch AND id <= (i + 1) * batch");

    public async Task RunAsync(string text)
    {
        await using var sql = new NpgsqlConnection(Postgres.ConnectionString());
        await sql.OpenAsync(TestContext.Current.CancellationToken);
        await using var command = new NpgsqlCommand(text, sql) { CommandTimeout = 0 };
        await command.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>Returns when what was written is on the disk: the latency of others' writes is not ours.</summary>
    public async Task SettleAsync()
    {
        await RunAsync("CHECKPOINT");
        await ChildProcess.Run("", "sync");
    }

    /// <summary>A file with the properties of a connector; the topic is NAME.public.r.</summary>
    public string Connector(string name, params IEnumerable<(string Name, string Value)> settings)
    {
        var properties = new Dictionary<string, string>
        {
            ["name"] = name,
            ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
            ["topic.prefix"] = name,
            ["database.hostname"] = "127.0.0.1",
            ["database.port"] = $"{Postgres.Port}",
            ["database.user"] = "postgres",
            ["database.dbname"] = "postgres",
            ["slot.name"] = name,
            ["status.update.interval.ms"] = "100",
            ["offset.storage.topic"] = $"offsets-{name}",
            ["key.converter.schemas.enable"] = "false",
            ["value.converter.schemas.enable"] = "false",
        };
        foreach (var (setting, value) in settings)
            properties[setting] = value;
        var file = Path.GetTempFileName();
        File.WriteAllLines(file, properties.Select(property => $"{property.Key}={property.Value}"));
        return file;
    }

    /// <summary><see cref="LatenciesAsync"/> to a consumer.</summary>
    /// <param name="bootstrap">The broker.</param>
    /// <param name="topic">Its only partition is read.</param>
    /// <param name="offset">Where to begin; rows with greater ids than these transactions' don't count.</param>
    public Task<(double PerSecond, double P50, double P99)> CommitToConsumerAsync(
        string bootstrap, string topic, long offset) => LatenciesAsync(
            wantsMore => Task.Run(() => Consume(bootstrap, new TopicPartitionOffset(topic, 0, offset), wantsMore)));

    /// <summary>The same in a short run that can be repeated. The topic must get a record without it.</summary>
    public async Task<(double PerSecond, double P50, double P99)> CommitToConsumerAgainAsync(
        string bootstrap, string topic, TimeSpan duration)
    {
        using var cluster = new Cluster(Cluster.Endpoint(HostPort.ParseList(bootstrap)![0]));
        var end = 0L;
        await Poll.Often(
            () => Record.Exception(() => end = cluster.EndOffsets(cluster.FindTopic(topic))[0]) is null && end > 0,
            () => $"{topic} has no record");
        await RunAsync("TRUNCATE r"); // Connectors skip this by default.
        var from = new TopicPartitionOffset(topic, 0, end);
        return await LatenciesAsync(
            wantsMore => Task.Run(() => Consume(bootstrap, from, wantsMore)), duration.TotalSeconds / 12,
            duration.TotalSeconds);
    }

    /// <summary>The floor: the same to a client of the walsender that does nothing. Empties the table.</summary>
    public async Task<(double PerSecond, double P50, double P99)> CommitToWalsenderAsync()
    {
        var cancellation = TestContext.Current.CancellationToken;
        await RunAsync("CREATE PUBLICATION floor FOR TABLE r");
        await using var connection = new LogicalReplicationConnection(Postgres.ConnectionString());
        await connection.Open(cancellation);
        var slot = await connection.CreatePgOutputReplicationSlot(
            "floor", temporarySlot: true, cancellationToken: cancellation);
        var options = new PgOutputReplicationOptions("floor", PgOutputProtocolVersion.V1);
        var figures = await LatenciesAsync(wantsMore => Task.Run(async () =>
        {
            var id = -1L; // Rows come in the order of their ids.
            await foreach (var message in connection.StartReplication(slot, options, cancellation))
            {
                if (message is CommitMessage && !wantsMore(id++))
                    return;
            }
        }));
        await RunAsync("DROP PUBLICATION floor; TRUNCATE r");
        return figures;
    }

    /// <summary>Which row an event is about.</summary>
    public static long Id(byte[] key)
    {
        using var json = JsonDocument.Parse(key);
        return json.RootElement.GetProperty("id").GetInt64();
    }

    public ValueTask DisposeAsync() => Postgres.DisposeAsync();

    /// <summary>Commits 1,000 transactions a second, of one row each: how many a second it were, and the milliseconds
    /// from a commit's answer to a reader. In the warm-up programs are compiled, and the host of a virtual
    /// disk may stall it with what was written before.</summary>
    /// <param name="read">Tells the id of each row that comes, as long as the answer is true.</param>
    private async Task<(double PerSecond, double P50, double P99)> LatenciesAsync(
        Func<Func<long, bool>, Task> read, double warmUpSeconds = 35, double seconds = 30)
    {
        const int PerSecond = 1000;
        var warmUp = (int)(warmUpSeconds * PerSecond);
        var cancellation = TestContext.Current.CancellationToken;
        var committed = new long[warmUp + (int)(seconds * PerSecond)];
        var consumes = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await RunAsync("INSERT INTO r (id) VALUES (-1)");
        var latencies = new List<double>(committed.Length);
        var reading = read(row =>
        {
            if (row < 0)
                consumes.TrySetResult();
            else if (row < committed.Length)
                latencies.Add(Volatile.Read(ref committed[row]) is var then and not 0
                    ? Stopwatch.GetElapsedTime(then).TotalMilliseconds : 0);
            return latencies.Count < committed.Length;
        });
        await await Task.WhenAny(consumes.Task, reading);
        await using var sql = new NpgsqlConnection(Postgres.ConnectionString());
        await sql.OpenAsync(cancellation);
        await using var insert = new NpgsqlCommand("INSERT INTO r (id) VALUES ($1)", sql);
        var id = insert.Parameters.Add(new NpgsqlParameter<long>());
        await insert.PrepareAsync(cancellation);
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(1));
        var begin = Stopwatch.GetTimestamp();
        for (var i = 0; i < committed.Length; i++)
        {
            while (Stopwatch.GetElapsedTime(begin).TotalSeconds * PerSecond < i)
                await pace.WaitForNextTickAsync(cancellation);
            id.Value = (long)i;
            await insert.ExecuteNonQueryAsync(cancellation);
            Volatile.Write(ref committed[i], Stopwatch.GetTimestamp());
        }
        var rate = committed.Length / Stopwatch.GetElapsedTime(begin).TotalSeconds;
        await reading;
        latencies.RemoveRange(0, warmUp);
        latencies.Sort();
        return (rate, latencies[latencies.Count / 2], latencies[latencies.Count * 99 / 100]);
    }

    private async Task ChangeAsync(int rows, int rowsPerTransaction, string change)
    {
        await RunAsync("CREATE OR REPLACE PROCEDURE fill(total int, batch int) LANGUAGE plpgsql AS $$ BEGIN "
            + $"FOR i IN 0 .. total / batch - 1 LOOP {change}; COMMIT; END LOOP; END $$");
        await RunAsync($"CALL fill({rows}, {rowsPerTransaction})");
    }

    private static void Consume(string bootstrap, TopicPartitionOffset from, Func<long, bool> wantsMore)
    {
        using var consumer = new ConsumerBuilder<byte[], byte[]>(new ConsumerConfig
        {
            BootstrapServers = bootstrap,
            GroupId = "latency",
            AutoOffsetReset = AutoOffsetReset.Earliest,
        }).Build();
        consumer.Assign(from);
        while (consumer.Consume(TimeSpan.FromSeconds(30)) is { } record)
        {
            if (!wantsMore(Id(record.Message.Key)))
                return;
        }
        throw new TimeoutException("no more records");
    }
}
