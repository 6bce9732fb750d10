using Millrace.Bench.Compare;
using Millrace.Integration.Connect;
using Millrace.Load.Nexmark;
using Millrace.Protocol.Records;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>
/// Measures the disk space and the memory of <c>millrace replicate --no-topics</c>. Each measurement has a server of
/// its own, and ends with a comparison of the rows.
/// </summary>
internal sealed class JournalPart(PrivatePostgres source, PrivatePostgres target, Report report)
{
    private const int MaxBytes = 300, MaxMegabytes = 350;

    private int _databases;

    private string Name => $"journal{_databases}";

    public static async Task RunAsync(Report report)
    {
        const string Settings = "max_wal_size=8GB max_locks_per_transaction=512";
        await using var source = await PrivatePostgres.StartAsync(Settings);
        await using var target = await PrivatePostgres.StartAsync(Settings);
        var part = new JournalPart(source, target, report);
        var (tables, rows) = (Math.Max(10, Plan.Rows / 500), 5 * Plan.Rows);
        var megabytes = Math.Max(1, Plan.Rows / 5000);
        await part.MeasureAsync("bytes on disk for a transaction of one row", MaxBytes, 1, part.BytesAsync);
        await part.MeasureAsync($"peak memory with {tables} tables, MB", MaxMegabytes, tables, server => part.PeakAsync(
            server, Each(tables, table => $"INSERT INTO {table} VALUES (1, 'a'); UPDATE {table} SET v = 'b'")));
        await part.MeasureAsync($"peak memory with a transaction of {rows} rows, MB", MaxMegabytes, 1, server =>
            part.PeakAsync(server, $"INSERT INTO t0 SELECT n, md5(n::text) FROM generate_series(1, {rows}) n"));
        await part.MeasureAsync($"peak memory with a row of {megabytes} MB, MB", null, 1, server =>
            part.PeakAsync(server, $"INSERT INTO t0 VALUES (1, repeat(md5('a'), {megabytes * 31_250}))"));
    }

    private static string Each(int tables, Func<string, string> sql, string separator = "; ") =>
        string.Join(separator, Enumerable.Range(0, tables).Select(number => sql($"t{number}")));

    private async Task MeasureAsync(string title, int? goal, int tables, Func<MillraceServer, Task<double>> measure)
    {
        _databases++;
        await source.CreateDatabaseAsync(Name);
        await target.CreateDatabaseAsync(Name);
        await Replica.RunAsync(source, Name, Each(
            tables, table => $"CREATE TABLE {table} (id int PRIMARY KEY, v text); INSERT INTO {table} VALUES (0, '')"));
        await using var server = await MillraceServer.Start();
        var pipeline = new Pipeline(source, target, server) { Options = ["--no-topics"] };
        await pipeline.CopyAsync(Name, "");
        var value = await measure(server);

        var digest = $"SELECT sum(hashtext(id || v)) FROM ({Each(tables, it => $"TABLE {it}", " UNION ALL ")}) t";
        Assert.Equal(await source.ScalarAsync<long>(Name, digest), await target.ScalarAsync<long>(Name, digest));
        await pipeline.DeleteAsync(Name);
        report.Add(new Row($"replicate --no-topics, {title}", Spread.Of([value]), null) { ValueAtMost = goal });
    }

    /// <summary>Each transaction has a batch of its own. The marks and checkpoints meanwhile count, too.</summary>
    private async Task<double> BytesAsync(MillraceServer server)
    {
        var transactions = Math.Max(200, Plan.Rows / 250);
        var before = JournalBytes(server);
        for (var id = 1; id <= transactions; id++)
            await ApplyAsync($"INSERT INTO t0 VALUES ({id}, md5('{id}'))", id);
        return (double)(JournalBytes(server) - before) / transactions;
    }

    /// <summary>The peak of the server's whole life, with the initial copy.</summary>
    private async Task<double> PeakAsync(MillraceServer server, string sql)
    {
        await ApplyAsync(sql, id: 1);
        return new ProcessMeter(server.Process.Id).PeakMegabytes;
    }

    private async Task ApplyAsync(string sql, int id)
    {
        await Replica.RunAsync(source, Name, sql);
        await Replica.UntilAsync(target, Name, $"EXISTS (SELECT FROM t0 WHERE id = {id})");
    }

    /// <summary>The batches of the first segment, without the zeros that are written ahead of them.</summary>
    private long JournalBytes(MillraceServer server)
    {
        var folder = Directory.GetDirectories(server.Data, $"{Name}-journal-0", SearchOption.AllDirectories).Single();
        var batches = RecordBatch.Enumerate(File.ReadAllBytes(Path.Combine(folder, "00000000000000000000.log")));
        var bytes = 0L;
        while (batches.MoveNext())
            bytes += batches.Current.SizeInBytes;
        return bytes;
    }
}
