using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Runtime;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Integration.Connect;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>
/// What only SQL Server has, against <see cref="FakeSqlServer"/>. The fake can fail at a chosen statement, so the
/// core's snapshots and signal table are tested here too.
/// </summary>
public sealed class SqlServerSourceTests(Servers servers) : IAsyncDisposable
{
    private readonly FakeSqlServer _server = new();

    private FakeDatabase Shop => _server.Shop;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task EventsHaveDebeziumsFieldsAndWholeOldRows()
    {
        Shop.Create("t", "id bigint", "v nvarchar 20", "big nvarchar -1", "legacy text 16");
        Shop.Enable("t");
        await using var rig = Rig();
        await rig.StartAsync();
        Shop.Commit(t => t.Put("t", 1L, "a", "large", "old"));
        var commit = Lsn.Parse(Shop.Commit(t => t.Put("t", 1L, "b")));
        Shop.Commit(t => t.Put("t", 1L, "b", "larger", "new"));
        Shop.Commit(t => t.Delete("t", 1L));

        var events = await EventsAsync(rig, "t", 5);
        Assert.Equal(
            [
                "c  1,a,large,old", "u 1,a,large,old 1,b,large,old",
                "u 1,b,large,__debezium_unavailable_value 1,b,larger,new",
                "d 1,b,larger,__debezium_unavailable_value ",
            ],
            events.Select(Summary));
        var source = events[1]["source"]!.AsObject();
        source.Remove("version");
        Assert.Equal($$"""
            {"connector":"sqlserver","name":"{{rig.Name}}","ts_ms":1767323045006,"snapshot":"false","db":"shop",
            "sequence":null,"ts_us":1767323045006000,"ts_ns":1767323045006000000,"schema":"dbo","table":"t",
            "change_lsn":"{{new Lsn(commit.Value - 0xFFFFF)}}","commit_lsn":"{{commit}}","event_serial_no":2}
            """.ReplaceLineEndings(""), source.ToJsonString());
    }

    /// <summary>In the order of __$seqval, the second row's delete would remove the first row's new key.</summary>
    [Fact]
    public async Task ShiftedKeysFollowTheOrderOfCommands()
    {
        await _server.CreateAsync("t");
        await _server.ApplyAsync([new("t", 1, "one"), new("t", 2, "two")]);
        await using var rig = Rig("tombstones.on.delete=false");
        await rig.StartAsync();
        Shop.Commit(t => t.Move("t", (1, 2), (2, 3)));

        Assert.Equal(["d 1,one  1", "d 2,two  1", "c  2,one 2", "c  3,two 2"], (await EventsAsync(rig, "t", 6)).Skip(2)
            .Select(change => $"{Summary(change)} {change["source"]!["event_serial_no"]}"));
    }

    [Fact]
    public async Task EachChangeComesFromTheCaptureInstanceOfItsTime()
    {
        Shop.Create("t", "id bigint", "v nvarchar 20");
        Shop.Enable("t", "first");
        await using var rig = Rig();
        await rig.StartAsync();
        await rig.StopAsync();
        Shop.Commit(t => t.Put("t", 1L, "a"));
        Shop.AddColumn("t", "n bigint");
        Shop.Commit(t => t.Put("t", 2L, "b", 7L));
        Assert.Contains("lacks n", Assert.Single(await rig.PreflightAsync()).Problem, StringComparison.Ordinal);
        Shop.Enable("t", "second");
        Shop.Commit(t => t.Put("t", 3L, "c", 8L));
        await rig.StartAsync();
        await EventsAsync(rig, "t", 3);
        Shop.Disable("first");
        Shop.Commit(t => t.Put("t", 4L, "d", 9L));

        Assert.Equal(["c  1,a", "c  2,b", "c  3,c,8", "c  4,d,9"], (await EventsAsync(rig, "t", 4)).Select(Summary));
        Assert.Empty(rig.Status.Gaps);
    }

    [Fact]
    public async Task AStoppedJobAndUncapturedColumnsAreWrongUntilTheyAreRepaired()
    {
        Shop.Create("t", "id bigint", "v nvarchar 20");
        Shop.Enable("t", "first");
        await using var rig = Rig();
        await rig.StartAsync();
        Shop.AgeSeconds = 3600;
        await UntilWrongAsync("capture_job");
        Shop.AgeSeconds = 0;
        await UntilWrongAsync();

        Shop.AddColumn("t", "n bigint");
        Shop.Commit(t => t.Put("t", 1L, "a", 7L));
        await UntilWrongAsync("columns_not_captured:shop.dbo.t");
        Shop.Enable("t", "second");
        await rig.UntilAsync(() => rig.Status.Findings.Any(it => it.Cure.Contains("cdc snapshot")));
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
        await UntilWrongAsync();
        Assert.Equal(["c  1,a", "r  1,a,7"], (await EventsAsync(rig, "t", 2)).Select(Summary));

        Shop.Tables["t"].Computed.Add("total");
        Assert.Equal("column_left_out:shop.dbo.t", Assert.Single(await rig.PreflightAsync(), it => it.IsWrong).Id);

        Task UntilWrongAsync(params string[] names) =>
            rig.UntilAsync(() => rig.Status.Findings.Where(it => it.IsWrong).Select(it => it.Id).SequenceEqual(names));
    }

    [Fact]
    public async Task InstanceDisabledTooEarlyIsAGapOfItsTable()
    {
        await _server.CreateAsync("other");
        Shop.Create("t", "id bigint", "v nvarchar 20");
        Shop.Enable("t", "first");
        await using var rig = Rig();
        await rig.StartAsync();
        await rig.StopAsync();
        await _server.ApplyAsync([new("t", 1, "lost"), new("other", 1, "kept")]);
        Shop.Enable("t", "second");
        Shop.Disable("first");
        Assert.Equal("capture_instance_dropped", Assert.Single(await rig.PreflightAsync()).Name);

        rig.Set("gap.policy=resync");
        await rig.StartAsync();
        await rig.VerifiedAsync();
        Assert.Equal(["r  1,lost"], (await EventsAsync(rig, "t", 1)).Select(Summary));
        Assert.Equal(["c  1,kept"], (await EventsAsync(rig, "other", 1)).Select(Summary));
        Assert.Equal(1, rig.Status.Gaps["capture_instance_dropped"]);
    }

    [Fact]
    public async Task CleanupBetweenTwoPagesPublishesNoPartOfATransaction()
    {
        await _server.CreateAsync("t");
        await using var rig = Rig();
        await rig.StartAsync();
        var pages = 0;
        _server.Intercept = sql =>
        {
            if (sql.Contains("__$update_mask", StringComparison.Ordinal) && ++pages == 2)
                _server.LoseLogAsync(rig.Name).Wait(Cancellation);
            return null;
        };
        await _server.ApplyAsync([.. Enumerable.Range(0, 800).Select(id => new Write("t", id, "v"))]);

        await rig.UntilAsync(() => rig.Run.IsCompleted || rig.Status.Topics.Any(topic => topic.Committed > 0));
        Assert.Equal(["changes_cleaned_up"], rig.Status.Gaps.Keys);
        Assert.DoesNotContain(rig.Status.Topics, topic => topic.Committed > 0);
    }

    [Fact]
    public async Task RestoredDatabaseIsAGap()
    {
        await _server.CreateAsync("t");
        await using var rig = Rig();
        await rig.StartAsync();
        lock (Shop.Gate)
            Shop.Log.RemoveAt(Shop.Log.Count - 1);
        await rig.UntilAsync(() => rig.Run.IsCompleted);
        Assert.Equal(["log_rewound"], rig.Status.Gaps.Keys);
    }

    [Fact]
    public async Task DebeziumsPositionWithinATransactionIsContinued()
    {
        await _server.CreateAsync("t");
        await _server.ApplyAsync([new("t", 0, "published")]);
        var commit = Lsn.Parse(Shop.Commit(t => Array.ForEach([1L, 2L, 3L], id => t.Put("t", id, "v"))));
        await using var rig = Rig();
        var partition = new JsonObject { ["server"] = rig.Name, ["database"] = "shop" };
        var config = _server.Plugin.Validate(rig.Properties);
        await Assert.ThrowsAsync<FormatException>(() => _server.Plugin.AlterOffsetsAsync(
            config, servers.Bootstrap, [new(partition, new() { ["commit_lsn"] = "27" })], Cancellation));
        await _server.Plugin.AlterOffsetsAsync(config, servers.Bootstrap, [new(partition, JsonNode.Parse($$"""
            {"incremental_snapshot_collections":"[{\"incremental_snapshot_collections_id\":\"shop.dbo.t\"}]",
             "event_serial_no":1,"commit_lsn":"{{commit}}",
             "change_lsn":"{{new Lsn(commit.Value - 0x100000 + 2)}}"}
            """)!.AsObject())], Cancellation);
        await rig.StartAsync();
        await _server.ApplyAsync([new("t", 4, "v")]);

        Assert.Equal(["c  3,v", "c  4,v"], (await EventsAsync(rig, "t", 2)).Select(Summary));
        Assert.Equal("snapshot_not_continued", Assert.Single(rig.Status.Findings).Name);
        Assert.True(rig.Status.Findings[0].IsWrong);
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));
        await rig.UntilAsync(() => rig.Status.Findings.Count == 0);
    }

    /// <summary>The first insert has a lower __$seqval than the second delete, after which Debezium has stopped.
    /// </summary>
    [Fact]
    public async Task DebeziumsPositionWithinAnUpdateOfKeysLosesNoInsert()
    {
        await _server.CreateAsync("t");
        await _server.ApplyAsync([new("t", 1, "one"), new("t", 2, "two")]);
        var commit = Lsn.Parse(Shop.Commit(t => t.Move("t", (1, 11), (2, 12))));
        await using var rig = Rig();
        var offset = new JsonObject
        {
            ["commit_lsn"] = $"{commit}",
            ["change_lsn"] = $"{new Lsn(commit.Value - 0x100000 + 2)}",
            ["event_serial_no"] = 1L,
        };
        await _server.Plugin.AlterOffsetsAsync(_server.Plugin.Validate(rig.Properties), servers.Bootstrap,
            [new(new JsonObject { ["server"] = rig.Name, ["database"] = "shop" }, offset)], Cancellation);
        await rig.StartAsync();
        await _server.ApplyAsync([new("t", 4, "v")]);

        Assert.Equal(["c  11,one", "c  12,two"], (await EventsAsync(rig, "t", 2)).Take(2).Select(Summary));
    }

    [Fact]
    public async Task TableThatTheUserMayNotSeeIsReportedAndStopsItsCapture()
    {
        foreach (var table in (string[])["t", "dropped", "hidden"])
            await _server.CreateAsync(table);
        Shop.Tables["hidden"].IsGranted = false;
        Shop.Tables["t"].CanSwitchPartitions = true;
        await using var rig = Rig();
        Assert.Equal(["partition_switch", "select_privilege"], (await rig.PreflightAsync()).Select(it => it.Name));
        await rig.StartAsync();
        Shop.Commit(_ =>
        {
            Shop.Instances.RemoveAll(instance => instance.Table.Name == "dropped");
            Shop.Tables.Remove("dropped");
        });
        await rig.UntilAsync(() => rig.Log.Any(line => line.Contains("was dropped", StringComparison.Ordinal)));

        Shop.Commit(t =>
        {
            Shop.Tables["t"].IsGranted = false;
            t.Put("t", 1L, "unseen");
        });
        await rig.UntilAsync(() => rig.Run.IsCompleted);
        var stop = await Assert.ThrowsAnyAsync<ConnectorException>(() => rig.Run);
        Assert.Contains("GRANT SELECT ON [dbo].[t] TO [cdc_user]", stop.Remedy, StringComparison.Ordinal);
        Shop.Tables["t"].IsGranted = true;
        await rig.StartAsync();
        Assert.Equal(["c  1,unseen"], (await EventsAsync(rig, "t", 1)).Select(Summary));
    }

    [Fact]
    public async Task SecondDatabaseJoinsWithItsRows()
    {
        await _server.CreateAsync("t");
        var other = _server.Databases["shop.eu"] = new FakeDatabase("shop.eu");
        other.Create("t", "id bigint", "v nvarchar 20");
        other.Enable("t");
        other.Commit(t => t.Put("t", 1L, "old"));
        await using var rig = Rig();
        await rig.StartAsync();
        await rig.StopAsync();
        await _server.ApplyAsync([new("t", 1, "meanwhile")]);
        rig.Set("database.names=shop,shop.eu");
        await rig.StartAsync();
        await rig.RecordsAsync($"{rig.Name}.shop.eu.dbo.t", 1);
        other.Commit(t => t.Put("t", 2L, "new"));

        await rig.VerifiedAsync();
        var last = JsonNode.Parse(TopicReader.Read(servers.Bootstrap, [$"{rig.Name}.shop.eu.dbo.t"])[^1].Value!)!;
        Assert.Equal(("c  2,new", "shop.eu", "dbo"),
            (Summary(last), $"{last["source"]!["db"]}", $"{last["source"]!["schema"]}"));
        Assert.Equal(["c  1,meanwhile"], (await EventsAsync(rig, "t", 1)).Select(Summary));
    }

    [Fact]
    public async Task PreflightGivesStatementsThatParse()
    {
        Shop.Create("o'd]d", "id bigint");
        Shop.IsEnabled = false;
        await using var rig = Rig("table.include.list=dbo.o.*", "snapshot.isolation.mode=snapshot");
        await AssertFindingsAsync("cdc_disabled", "table_without_cdc");
        (Shop.IsEnabled, Shop.MayReadChanges) = (true, false);
        await AssertFindingsAsync("select_privilege");
        (Shop.MayReadChanges, Shop.AgeSeconds) = (true, 3600);
        rig.Properties.Remove("table.include.list");
        await AssertFindingsAsync("capture_job", "snapshot_isolation", "tables_without_cdc", "no_tables");
        rig.Set("database.names=SHOP");
        Assert.Equal("database_name", (await rig.PreflightAsync())[0].Name);

        _server.Intercept = _ => new DriverResponse(null, "Login failed for user 'cdc_user'.", 18456, IsLost: true);
        var refused = Assert.Single(await rig.PreflightAsync());
        Assert.Equal(("refused", Severity.Error), (refused.Name, refused.Severity));
        await _server.KillAsync();
        Assert.Equal("unreachable", Assert.Single(await rig.PreflightAsync()).Name);

        async Task AssertFindingsAsync(params string[] names)
        {
            var found = await rig.PreflightAsync();
            Assert.Equal(names, found.Select(finding => finding.Name));
            Assert.All(found.Where(finding => finding.Name != "no_tables"),
                finding => Assert.NotEmpty(FakeSqlServer.Parse(finding.Cure.Split("then: ")[^1])));
        }
    }

    [Fact]
    public async Task InterruptedSnapshotContinuesWithoutRepeatingARow()
    {
        await _server.CreateAsync("a");
        await _server.CreateAsync("keyless");
        Shop.Tables["keyless"].HasKey = false;
        await _server.ApplyAsync([.. Enumerable.Range(0, 3000).Select(id => new Write("a", id, "v"))]);
        await _server.ApplyAsync([new("keyless", 1, "v"), new("keyless", 2, "v")]);
        await using var rig = Rig();
        var pages = 0;
        _server.Intercept = sql =>
        {
            if (!sql.Contains("FROM [dbo].[a]", StringComparison.Ordinal) || ++pages != 5)
                return null;
            rig.UntilAsync(() => rig.Status.Topics.Sum(topic => topic.Committed) > 1000).Wait(Cancellation);
            return new DriverResponse(null, "The connection is broken", 0, IsLost: true);
        };
        await rig.StartAsync();

        var markers = (await EventsAsync(rig, "a", 3000)).CountBy(change => $"{change["source"]!["snapshot"]}");
        Assert.Equal(["first_in_data_collection", "true", "incremental"], markers.Select(marker => marker.Key));
        Assert.Equal(3000, markers.Sum(marker => marker.Value));
        await rig.AssertFoldsToTableAsync("a");
        Assert.Equal(["first", "last_in_data_collection"],
            (await EventsAsync(rig, "keyless", 2)).Select(change => $"{change["source"]!["snapshot"]}"));
    }

    [Fact]
    public async Task TableWithoutAKeyIsReadOnRequest()
    {
        await _server.CreateAsync("keyless");
        Shop.Tables["keyless"].HasKey = false;
        await _server.ApplyAsync([new("keyless", 1, "v"), new("keyless", 2, "v")]);
        await using var rig = Rig("snapshot.mode=no_data");
        await rig.StartAsync();

        Assert.Null(await rig.AskAsync("execute-snapshot", "keyless"));

        await rig.UntilAsync(() => rig.Log.Any(line => line.Contains("keyless: ", StringComparison.Ordinal)));
        Assert.Contains($"[{rig.Name}] incremental snapshot of shop.dbo.keyless: SUCCEEDED, 2 rows", rig.Log);
        var events = await EventsAsync(rig, "keyless", 2);
        Assert.Equal(["r  1,v", "r  2,v"], events.Select(Summary));
        Assert.All(events, change => Assert.Equal("incremental", $"{change["source"]!["snapshot"]}"));
    }

    [Fact]
    public async Task ParallelSnapshotReadsEachRowOnce()
    {
        const int Count = 40_000;
        await _server.CreateAsync("t");
        foreach (var id in Enumerable.Range(0, Count))
            Shop.Tables["t"].Rows[(long)id] = new() { ["id"] = (long)id, ["v"] = "" };
        Shop.AllowsSnapshots = true;
        await using var rig =
            Rig("snapshot.max.threads=2", "snapshot.mode=initial_only", "snapshot.isolation.mode=snapshot");
        var ranges = 0;
        _server.Intercept = sql =>
        {
            Interlocked.Add(ref ranges, sql.Contains("FROM [dbo].[t] WHERE", StringComparison.Ordinal) ? 1 : 0);
            return null;
        };
        rig.Start();
        await rig.Run;

        var records = await rig.RecordsAsync(rig.TopicOf("t"), Count);
        Assert.Equal((2, Count, Count), (ranges, records.Count, records.DistinctBy(record => record.Key).Count()));
        Assert.Contains("\"snapshot\":\"last\"", records[^1].Value, StringComparison.Ordinal);
    }

    /// <summary>The chunk is read before the changes, and would bring the old values back after them.</summary>
    [Fact]
    public async Task ChunkLosesTheRowsThatTheStreamChangedMeanwhile()
    {
        Shop.Create("t", "id nvarchar 20", "v nvarchar 20");
        Shop.Enable("t");
        Shop.Create("signals", "id nvarchar 20", "type nvarchar 40", "data nvarchar 400");
        Shop.Enable("signals");
        Shop.Commit(t => Array.ForEach(["a'", "b\\\nc", "d", "e", "f"], id => t.Put("t", id, "old")));
        await using var rig = Rig("snapshot.mode=no_data", "signal.data.collection=shop.dbo.signals",
            "incremental.snapshot.chunk.size=2", "tombstones.on.delete=false");
        await rig.StartAsync();
        var (isRead, isChanged) = (false, false);
        _server.Intercept = sql =>
        {
            lock (Shop.Gate)
            {
                isRead |= sql.Contains("> (N'b", StringComparison.Ordinal);
                if (isRead && !isChanged && (isChanged = sql.Contains("MIN(start_lsn)", StringComparison.Ordinal)))
                    Shop.Commit(t => t.Put("t", "d", "new"));
                return null;
            }
        };
        Shop.Commit(t => t.Put("signals", "1", "execute-snapshot", """{"data-collections":["shop.dbo.t"]}"""));

        await rig.UntilAsync(() => rig.Log.Any(line => line.Contains("SUCCEEDED", StringComparison.Ordinal)));
        Assert.Equal(["r  a',old", "r  b\\\nc,old", "r  e,old", "r  f,old", "u d,old d,new"],
            (await EventsAsync(rig, "t", 5)).Select(Summary).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task ChangesThatTheJobCapturesAfterTheSnapshotAreNotLost()
    {
        await _server.CreateAsync("t");
        Shop.IsJobStopped = true;
        await _server.ApplyAsync([new("t", 1, "first"), new("t", 2, "gone")]);
        await _server.ApplyAsync([new("t", 1, "second"), new("t", 2, null)]);
        await using var rig = Rig("snapshot.select.statement.overrides=dbo.t",
            "snapshot.select.statement.overrides.dbo.t=SELECT v, id FROM dbo.t");
        await rig.StartAsync();
        Shop.Scan();

        Assert.Equal("r  1,second", Summary((await EventsAsync(rig, "t", 6))[0]));
        await rig.AssertFoldsToTableAsync("t");
        Assert.Equal(ConnectorState.Streaming, rig.Status.State);
    }

    [Fact]
    public async Task BlockingSnapshotAndModeAlwaysKeepThePosition()
    {
        await _server.CreateAsync("t");
        await _server.ApplyAsync([new("t", 1, "a"), new("t", 2, "b")]);
        await using var rig = Rig("snapshot.mode=always", "tombstones.on.delete=false");
        await rig.StartAsync();
        await rig.StopAsync();
        await _server.ApplyAsync([new("t", 2, null)]);
        await rig.StartAsync();
        await EventsAsync(rig, "t", 4);
        Assert.Null(await rig.AskAsync(Signal.Parse("""
            {"type":"execute-snapshot","data":{"type":"blocking","data-collections":["dbo.t"]}}
            """)!));

        Assert.Equal(["r  1,a", "r  2,b", "r  1,a", "d 2,b ", "r  1,a"],
            (await EventsAsync(rig, "t", 5)).Select(Summary));
    }

    [Fact]
    public async Task ResyncOfATableWithoutAKeyReportsItsDeletes()
    {
        await _server.CreateAsync("t");
        Shop.Tables["t"].HasKey = false;
        await using var rig = Rig("gap.policy=resync");
        await rig.StartAsync();
        await rig.StopAsync();
        await _server.ApplyAsync([new("t", 1, "lost")]);
        await _server.LoseLogAsync(rig.Name);
        await rig.StartAsync();

        Assert.Equal(["r  1,lost"], (await EventsAsync(rig, "t", 1)).Select(Summary));
        Assert.Equal(["changes_cleaned_up", "deletes_missed"], rig.Status.Gaps.Keys.Order());
    }

    private static string Summary(JsonNode change) => $"{change["op"]} {Row(change["before"])} {Row(change["after"])}";

    private static string Row(JsonNode? row) => string.Join(',', (row?.AsObject() ?? []).Select(field => field.Value));

    private static async Task<List<JsonNode>> EventsAsync(SourceRig rig, string table, int records) =>
    [
        .. (await rig.RecordsAsync(rig.TopicOf(table), records)).Where(record => record.Value is not null)
            .Select(record => JsonNode.Parse(record.Value!)!),
    ];

    private SourceRig Rig(params string[] properties)
    {
        servers.Require();
        return new SourceRig(_server, servers.Bootstrap, properties);
    }
}
