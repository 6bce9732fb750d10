using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;

namespace Millrace.Integration.Pipelines;

/// <summary>A source whose only replication slot and WAL sender belong to the capture.</summary>
public sealed class SingleSlotTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    /// <summary>A table without a key shows each transaction that a copy repeats or misses.</summary>
    [Fact]
    public async Task CopiesUnderWritesAreExact()
    {
        var target = await TestDatabase.CreateAsync(await servers.PostgresAsync(), "copy");
        await using var postgres = await PrivatePostgres.StartAsync("max_replication_slots=1 max_wal_senders=1");
        var source = await TestDatabase.CreateAsync(postgres, "shop");
        await source.RunAsync("CREATE ROLE app LOGIN REPLICATION; ALTER DATABASE shop OWNER TO app; "
            + "CREATE TABLE log (id bigint); ALTER TABLE log OWNER TO app, REPLICA IDENTITY FULL");
        await using var pipeline = new TestPipeline(await servers.MillraceAsync(), "shop", source, target);
        pipeline.SourceUrl = source.Url.Replace("postgres@", "app@", StringComparison.Ordinal);

        await UnderWritesAsync(() => pipeline.ReplicateAsync());
        await target.RunAsync("TRUNCATE log");
        await postgres.StopAsync();
        await postgres.BootAsync();
        await UnderWritesAsync(async () =>
        {
            await pipeline.CommandAsync(0, "resync");
            await pipeline.UntilStatusAsync("copied public.log");
        });

        async Task UnderWritesAsync(Func<Task> copy)
        {
            const string Writes = """
                DO $$ BEGIN WHILE NOT pg_try_advisory_lock_shared(1) LOOP
                  INSERT INTO log VALUES (txid_current()); PERFORM pg_sleep(0.001); COMMIT;
                END LOOP; END $$
                """;
            Task writing;
            await using (await postgres.HoldAsync("shop", "SELECT pg_advisory_lock(1)"))
            {
                writing = Task.WhenAll(Enumerable.Range(0, 3).Select(_ => postgres.PsqlAsync("shop", Writes)));
                await copy();
            }
            await writing;
            await pipeline.UntilEqualAsync(withDdl: false);
        }
    }
}
