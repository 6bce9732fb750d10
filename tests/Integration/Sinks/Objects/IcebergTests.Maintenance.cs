using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;

namespace Millrace.Integration.Sinks.Objects;

public sealed partial class IcebergTests
{
    private const string AtOnce = "iceberg.control.commit.interval-ms=0";

    /// <summary>Follows the script that defines rows().</summary>
    private const string ReadMaintained = """
        import pyarrow.fs
        table = catalog.load_table('db.compacted')
        tagged = table.scan(snapshot_id=table.refs()['first'].snapshot_id).to_arrow().to_pylist()
        manifests = {m for s in table.snapshots() for m in s.manifests(table.io)}
        reached = {e.data_file.file_path for m in manifests for e in m.fetch_manifest_entry(table.io)}
        folder = table.io.new_input(table.location() + '/data')
        stored = {'s3://' + f.path for f in folder._filesystem.get_file_info(pyarrow.fs.FileSelector(folder._path))}
        keyed = catalog.load_table('db.keyed')
        entries = {(e.status.value, e.data_file.file_path): e.data_file for s in keyed.snapshots()
            for m in s.manifests(keyed.io) for e in m.fetch_manifest_entry(keyed.io, discard_deleted=False)}
        show([{'truncated': sum(file.record_count for (status, _), file in entries.items() if status == 2),
            'bounded': {True} == {f.lower_bounds[2147483546] == f.upper_bounds[2147483546]
                for f in entries.values() if f.content == 1},
            'rows': sorted(row['n'] for row in rows('db.compacted')), 'tagged': sorted(row['n'] for row in tagged),
            'snapshots': len(table.snapshots()), 'manifests': len(table.current_snapshot().manifests(table.io)),
            'files': len(list(table.scan().plan_files())), 'orphans': sorted(stored ^ reached),
            'merged': rows('db.merged'),
            'merged_files': len(list(catalog.load_table('db.merged').scan().plan_files()))}])
        """;

    /// <summary>Prints the median seconds of pyiceberg's read of the table and of a fresh one.
    /// MILLRACE_COMMITS sets another number of commits.</summary>
    [Fact(Explicit = true)]
    public async Task ATableOfAThousandCommitsIsReadBesideAFreshOne()
    {
        await using var server = await PrivateSeaweed.StartAsync();
        var commits =
            int.TryParse(Environment.GetEnvironmentVariable("MILLRACE_COMMITS"), out var given) ? given : 1000;
        string[] records = [.. Enumerable.Range(0, commits).Select(n => Upsert(n % 100, n))];
        await Sink(server, "iceberg.tables=db.fresh", Upserts).RunAsync(0, records);
        var sink = Sink(server, "iceberg.tables=db.old", Upserts, AtOnce);
        await using (var task = (await sink.OpenAsync()).Task)
            await CommitEachAsync(sink, task, 0, records);

        var results = await server.PythonAsync("""
            import statistics, time
            def read(name):
                start = time.process_time()
                table = catalog.load_table(name)
                loaded = time.process_time()
                rows = sorted(row['n'] for row in table.scan().to_arrow().to_pylist())
                return rows, loaded - start, time.process_time() - loaded
            runs = [[read(name) for name in ('db.old', 'db.fresh')] for _ in range(9)]
            show([runs[0][0][0]])
            show([[statistics.median(run[i][part] for run in runs) for part in (1, 2)] for i in (0, 1)])
            old = catalog.load_table('db.old')
            show([[len(old.snapshots()), len(old.metadata.snapshot_log), len(old.metadata.metadata_log),
                len(old.current_snapshot().manifests(old.io))]])
            """);
        TestContext.Current.TestOutputHelper!.WriteLine(
            $"CPU seconds to load and to scan: {results[1].ToJsonString()}, fresh {results[2].ToJsonString()}. "
            + $"Snapshots, entries of their log and of the metadata log, manifests: {results[3].ToJsonString()}");
        Assert.InRange((int)results[3][0]!, 100, 112);
        Assert.Empty(sink.Notices);
        Assert.Equal(Enumerable.Range(commits - 100, 100), results[0].AsArray().Select(n => (int)n!));
    }

    /// <summary>pyiceberg compacts by overwriting a table with its rows, here while the task has pending ones.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task UpsertsFindTheRowsThatAnotherEngineHasRewritten()
    {
        await using var server = await PrivateSeaweed.StartAsync();
        var sink = Sink(server, "iceberg.tables=db.t", Upserts, AtOnce);
        await using var task = (await sink.OpenAsync()).Task;
        await CommitEachAsync(sink, task, 0, [Upsert(1, 1), Upsert(2, 2), Upsert(3, 3), Upsert(1, 4)]);
        await sink.WriteAsync(task, 4, Upsert(2, 5));

        await server.PythonAsync("""
            table = catalog.load_table('db.t')
            table.overwrite(table.scan().to_arrow())
            """);
        await CommitEachAsync(sink, task, 5,
            [Keyed("""{"id":3}""", ""), .. Enumerable.Range(6, 8).Select(n => Upsert(4, n))]);

        var rows = await server.PythonAsync("show(catalog.load_table('db.t').scan().to_arrow().to_pylist())");
        Assert.Equal(["""{"id":1,"n":4}""", """{"id":2,"n":5}""", """{"id":4,"n":13}"""],
            rows.Select(row => row.ToJsonString()).Order(StringComparer.Ordinal));
        Assert.Empty(sink.Notices);
    }

    /// <summary>A new table gets a retention. One without any, as those of release 0.2.0, gets a hint.</summary>
    private static async Task NameRetentionAsync(PrivateSeaweed server)
    {
        var sink = Sink(server, "iceberg.tables=db.released", Upserts, AtOnce);
        await sink.RunAsync(0, Upsert(0, 0));
        var metadata = (await server.CallAsync("db/tables/released"))["metadata"]!;
        Assert.Equal("100", (string?)metadata["properties"]!["history.expire.min-snapshots-to-keep"]);
        Assert.Empty(await sink.PreflightAsync());

        await server.CallAsync("db/tables/released", """
            {"requirements":[],"updates":[{"action":"remove-properties",
            "removals":["history.expire.min-snapshots-to-keep","history.expire.max-snapshot-age-ms"]}]}
            """);
        Assert.Equal("snapshots_kept", Assert.Single(await sink.PreflightAsync()).Name);
    }

    /// <summary>Tables of small commits keep their rows, and have few files, manifests and snapshots.</summary>
    private static async Task MaintainAsync(PrivateSeaweed server)
    {
        var keyed = Sink(server, "iceberg.tables=db.compacted", Upserts, AtOnce,
            "iceberg.tables.auto-create-props.history.expire.max-snapshot-age-ms=0",
            "iceberg.tables.auto-create-props.history.expire.min-snapshots-to-keep=2");
        await using (var task = (await keyed.OpenAsync()).Task)
        {
            await CommitEachAsync(keyed, task, 0, [Upsert(0, 0), Upsert(1, 1)]);
            var first = (await server.CallAsync("db/tables/compacted"))["metadata"]!["current-snapshot-id"];
            await server.CallAsync("db/tables/compacted", $$"""
                {"requirements":[],"updates":[
                {"action":"set-snapshot-ref","ref-name":"first","type":"tag","snapshot-id":{{first}} }]}
                """);
            await CommitEachAsync(keyed, task, 2,
                [.. Enumerable.Range(2, 16).Select(n => Upsert(n % 5, n)), Keyed("""{"id":3}""", "")]);
        }
        var typed = Sink(server, "iceberg.tables=db.merged", WithSchemas, AtOnce,
            "iceberg.tables.default-partition-by=day(local)");
        await using (var task = (await typed.OpenAsync()).Task)
            await CommitEachAsync(typed, task, 0, [.. AllTypes.Records, .. AllTypes.Records, .. AllTypes.Records]);
        Assert.Empty(keyed.Notices.Concat(typed.Notices));
    }

    private static void AssertMaintained(JsonNode found)
    {
        Assert.Equal(1, (int)found["truncated"]!);
        Assert.True((bool)found["bounded"]!);
        Assert.Equal("[14,15,16,17]", found["rows"]!.ToJsonString());
        Assert.Equal("[0,1]", found["tagged"]!.ToJsonString());
        Assert.Equal("[]", found["orphans"]!.ToJsonString());
        Assert.InRange((int)found["snapshots"]!, 3, 14);
        Assert.InRange((int)found["manifests"]!, 1, 5);
        Assert.InRange((int)found["files"]!, 1, 3);
        Assert.InRange((int)found["merged_files"]!, 2, 3);
        var copies = found["merged"]!.AsArray().OfType<JsonNode>().CountBy(row => row.ToJsonString()).ToList();
        Assert.Equal([3, 3], copies.Select(copy => copy.Value));
        AllTypes.AreIn(copies.Select(copy => JsonNode.Parse(copy.Key)!), """[["k",7]]""");
    }

    private static string Upsert(int id, int n) => Keyed($$"""{"id":{{id}}}""", $$"""{"id":{{id}},"n":{{n}}}""");

    private static async Task CommitEachAsync(DirectSink sink, ISinkTask task, long from, string[] records)
    {
        foreach (var (i, record) in records.Index())
        {
            await sink.WriteAsync(task, from + i, record);
            await task.FlushAsync(isFinal: false, Cancellation);
        }
    }
}
