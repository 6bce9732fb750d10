using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>Measures what a schema of 1,000 nearly empty tables costs a pipeline of plain owners.</summary>
internal sealed class LargeSchemaPart(
    Report report, PrivatePostgres source, PrivatePostgres target, MillraceServer server)
{
    private const int Tables = 1000, FewTables = 10, IndexesPerTable = 6;
    private const string Name = "large", Owner = "app", Title = "1,000 tables and 6,000 indexes";

    /// <summary>Every watch of the catalog has had its turn within this time.</summary>
    private static readonly TimeSpan WatchRound = TimeSpan.FromSeconds(12);

    /// <summary>The steady comparison works in rare turns, which a short measurement would miss.</summary>
    private static readonly TimeSpan IdleTime = TimeSpan.FromSeconds(100);

    public static async Task RunAsync(Report report, Func<LargeSchemaPart, Task> measure)
    {
        await using var source = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var target = await PrivatePostgres.StartAsync(SourceDatabase.Settings);
        await using var server = await MillraceServer.Start();
        await Replica.RunAsync(source, "postgres", $"CREATE ROLE {Owner} LOGIN REPLICATION");
        await Replica.RunAsync(target, "postgres",
            $"CREATE ROLE {Owner} LOGIN; GRANT SET ON PARAMETER session_replication_role TO {Owner}");
        await measure(new LargeSchemaPart(report, source, target, server));
    }

    public async Task MeasureStartAndIdleAsync()
    {
        await MeasureStartAsync("start", work => work);
        await Task.Delay(2 * WatchRound);
        var postgres = ProcessTree.Of(source);
        var before = postgres.CpuSeconds;
        await Task.Delay(IdleTime);
        var share = Spread.Of([100 * (postgres.CpuSeconds - before) / IdleTime.TotalSeconds]);
        report.Add(new Row($"{Title}, idle, % of a core in the source", share, null) { ValueAtMost = 1 });
        await AddColumnAsync(Name, table: 1);
        var memory = Spread.Of([new ProcessMeter(server.Process.Id).PeakMegabytes]);
        report.Add(new Row($"{Title}, peak memory, MB", memory, null) { ValueAtMost = 400 });
    }

    public Task MeasureSlowStartAsync() =>
        MeasureStartAsync("start with a fifth of a core", work => ProcessTree.LimitAsync(0.2, work));

    public async Task MeasureMigrationAsync()
    {
        (string Name, ProcessTree Tree)[] meters =
        [
            ("CPU s of Millrace", new ProcessTree(server.Process.Id)),
            ("CPU s of the source", ProcessTree.Of(source)), ("CPU s of the target", ProcessTree.Of(target)),
        ];
        var results = new List<Results>();
        foreach (var tables in (int[])[Tables, FewTables])
        {
            var (name, pipeline) = ($"tables{tables}", NewPipeline("--compare", "off"));
            await CreateAsync(name, tables);
            await pipeline.CopyAsync(name, "");
            await AddColumnAsync(name, table: 1);
            await Task.Delay(WatchRound);
            var figures = new List<Figure>();
            for (var round = 0; round < Math.Min(Plan.Rounds, FewTables - 1); round++)
            {
                var before = Array.ConvertAll(meters, meter => meter.Tree.CpuSeconds);
                await Task.WhenAll(AddColumnAsync(name, table: round + 2), Task.Delay(WatchRound));
                figures.AddRange(meters.Zip(before, (it, was) => new Figure(it.Name, it.Tree.CpuSeconds - was)));
            }
            results.Add(new Results(figures));
            await pipeline.DeleteAsync(name);
        }
        foreach (var (figure, _) in meters)
            report.Add(Row.Of($"an added column, 1,000 tables beside 10, {figure}", results, figure));
    }

    /// <summary>Three of ten tables have a trigger with its function, and one of fifty has a view.</summary>
    private static IEnumerable<string> StatementsOf(int n)
    {
        yield return $"""
            CREATE TABLE t{n} (id bigserial PRIMARY KEY, parent bigint REFERENCES t{Math.Max(1, n / 2)},
                token uuid NOT NULL UNIQUE DEFAULT gen_random_uuid(), name varchar(255) NOT NULL, note text,
                state smallint NOT NULL DEFAULT 0, total numeric(12, 2), details jsonb,
                created_at timestamptz NOT NULL DEFAULT now(), updated_at timestamptz);
            CREATE INDEX ON t{n} (parent); CREATE INDEX ON t{n} (lower(name));
            CREATE INDEX ON t{n} (state, created_at); CREATE INDEX ON t{n} (updated_at) WHERE state = 1;
            INSERT INTO t{n} (name) VALUES ('a'), ('b'), ('c')
            """;
        if (n % 10 < 3)
            yield return $"""
                CREATE FUNCTION touch{n}() RETURNS trigger LANGUAGE plpgsql
                    AS 'BEGIN NEW.updated_at = now(); RETURN NEW; END';
                CREATE TRIGGER touch BEFORE UPDATE ON t{n} FOR EACH ROW EXECUTE FUNCTION touch{n}()
                """;
        if (n % 50 == 2)
            yield return $"CREATE VIEW v{n} AS SELECT id, name FROM t{n} WHERE state = 0";
    }

    private Pipeline NewPipeline(params string[] options) => new(source, target, server)
    {
        Options = [Pipeline.NoTopics, .. options],
        SourceUser = Owner,
        TargetUser = Owner,
    };

    private async Task CreateAsync(string name, int tables)
    {
        await source.CreateDatabaseAsync(name, $"OWNER {Owner}");
        await target.CreateDatabaseAsync(name, $"OWNER {Owner}");
        foreach (var statements in Enumerable.Range(1, tables).SelectMany(StatementsOf).Chunk(100))
            await Replica.RunAsync(source, name, $"SET ROLE {Owner}; {string.Join(";\n", statements)}");
        await Replica.RunAsync(source, name, "VACUUM ANALYZE");
    }

    private async Task MeasureStartAsync(string label, Func<Task, Task> limit)
    {
        const string Dumped = "dumped";
        await CreateAsync(Name, Tables);
        await target.CreateDatabaseAsync(Dumped, $"OWNER {Owner}");
        var theirs = await SecondsAsync(Dumped, () => DumpAsync(Dumped));
        var ours = await SecondsAsync(Name, () => NewPipeline().CopyAsync(Name, ""));
        report.Add(new Row($"{Title}, {label}, beside pg_dump and psql, s", ours, theirs) { AtMost = 2.5 });

        async Task<Spread> SecondsAsync(string database, Func<Task> copy)
        {
            await Replica.RunAsync(source, "postgres", "CHECKPOINT");
            await Replica.RunAsync(target, "postgres", "CHECKPOINT");
            return Spread.Of([await SourceDatabase.SecondsOfAsync(() => limit(CompleteAsync()))]);

            async Task CompleteAsync()
            {
                await copy();
                await Replica.UntilAsync(target, database, "to_regclass('v2') IS NOT NULL");
                Assert.Equal(Tables * IndexesPerTable, await target.ScalarAsync<int>(
                    database, "SELECT count(*)::int FROM pg_indexes WHERE tablename ~ '^t[0-9]+$'"));
            }
        }
    }

    private async Task DumpAsync(string database)
    {
        await using var dump = ChildProcess.Start("bash", "-o", "pipefail", "-c",
            """ "$0/pg_dump" "$1" | "$0/psql" -Xq -v ON_ERROR_STOP=1 -o /dev/null "$2" """, PrivatePostgres.Binaries()!,
            Replica.UrlOf(source.Port, Name, Owner), Replica.UrlOf(target.Port, database, Owner));
        Assert.True(await dump.Exit(CancellationToken.None) == 0, dump.Errors);
    }

    private async Task AddColumnAsync(string name, int table)
    {
        await Replica.RunAsync(source, name, $"ALTER TABLE t{table} ADD gift boolean DEFAULT false");
        await Replica.RunAsync(source, name, $"INSERT INTO t{table} (name) VALUES ('d')");
        await Replica.UntilAsync(target, name, $"count(*) = 4 FROM t{table}");
    }
}
