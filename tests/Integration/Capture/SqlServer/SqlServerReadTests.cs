using System.Text.Json.Nodes;
using Millrace.Connect;
using Millrace.Integration.Connect;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>What would falsify a copy from <see cref="FakeSqlServer"/>, or harm its application.</summary>
public sealed class SqlServerReadTests(Servers servers) : IAsyncDisposable
{
    private readonly FakeSqlServer _server = new();

    private FakeDatabase Shop => _server.Shop;

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task TheSetupLeavesLargeWritesPossible()
    {
        Shop.TextLimit = 65_536;
        Shop.Create("t", "id bigint", "body nvarchar -1");
        await using var rig = Rig("table.include.list=dbo.t");
        _server.Administer(Assert.Single(await rig.PreflightAsync(), it => it.Name == "table_without_cdc").Cure);

        Shop.Commit(t => t.Put("t", 1L, new string('x', 70_000)));
        Assert.Empty(await rig.PreflightAsync());

        Shop.TextLimit = 65_536;
        _server.Administer(Assert.Single(await rig.PreflightAsync(), it => it.Name == "max_text_repl_size").Cure);
        Assert.Empty(await rig.PreflightAsync());
    }

    [Fact]
    public async Task AzureGetsRemediesWithoutAnAgentOrOptions()
    {
        (Shop.IsAzureSql, Shop.TextLimit) = (true, 65_536);
        Shop.Create("t", "id bigint", "body nvarchar -1");
        await using var rig = Rig("table.include.list=dbo.t");
        _server.Administer(Assert.Single(await rig.PreflightAsync(), it => it.Name == "table_without_cdc").Cure);
        Shop.AgeSeconds = 3600;

        var job = Assert.Single(await rig.PreflightAsync(), it => it.Name == "capture_job");
        _server.Administer(job.Cure.Split("then: ")[^1]);

        Assert.DoesNotContain("Agent", job.Cure, StringComparison.Ordinal);
        Assert.Equal("max_text_repl_size", Assert.Single(await rig.PreflightAsync()).Name);
    }

    [Fact]
    public async Task MasksNeverPassForValues()
    {
        await _server.CreateAsync("t");
        await _server.ApplyAsync([new("t", 1, "true")]);
        Shop.Tables["t"].Masked.Add("v");
        await using var rig = Rig();
        var masks = Assert.Single(await rig.PreflightAsync());
        Assert.Equal(("masked_columns", Severity.Error), (masks.Name, masks.Severity));
        await using (var excluding = Rig("column.exclude.list=dbo.t.v"))
            Assert.Empty(await excluding.PreflightAsync());

        _server.Administer(masks.Cure.Split("or: ")[^1]);
        await rig.StartAsync();
        await rig.RecordsAsync(rig.TopicOf("t"), 1);
        Shop.MayUnmask = false;
        Assert.Null(await rig.AskAsync("execute-snapshot", "t"));

        await rig.UntilAsync(() => rig.Log.Any(line => line.Contains("SQL_EXCEPTION", StringComparison.Ordinal)));
        Assert.Single(await rig.AssertFoldsToTableAsync("t"));
    }

    [Fact]
    public async Task ARowPolicyIsFoundAndWrong()
    {
        await _server.CreateAsync("t");
        (Shop.Tables["t"].Policy, Shop.SeesPolicies) = (row => row["id"] is 1L, false);
        await using var rig = Rig();
        _server.Administer(Assert.Single(await rig.PreflightAsync(), it => it.Name == "definition_privilege").Cure);

        await rig.StartAsync();

        Assert.Equal("row_security:shop.dbo.t", Assert.Single(rig.Status.Findings, it => it.IsWrong).Id);
    }

    [Fact]
    public async Task TextInAnotherCodePageIsWrong()
    {
        Shop.Create("t", "id bigint", "narrow varchar 20", "wide nvarchar 20");
        Shop.Tables["t"].Cyrillic.Add("narrow");
        Shop.Enable("t");
        await using var rig = Rig();

        await rig.StartAsync();

        var found = Assert.Single(rig.Status.Findings, it => it.IsWrong);
        Assert.Equal("column_collation:shop.dbo.t", found.Id);
        Assert.StartsWith("narrow of", found.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ASnapshotKeepsNoLockWhileItsRowsAreWritten(bool hasKey)
    {
        const int Count = 5000;
        await _server.CreateAsync("t");
        Shop.Tables["t"].HasKey = hasKey;
        await _server.ApplyAsync([.. Enumerable.Range(0, Count).Select(id => new Write("t", id, "v"))]);
        await using var rig = Rig("snapshot.mode=initial_only");
        foreach (var hint in (await rig.PreflightAsync()).Where(it => it.Name == "snapshot_blocks_writers"))
            _server.Administer(hint.Cure);

        rig.Start();
        await rig.Run;

        Assert.Equal((false, !hasKey), (_server.HasKeptLocks, Shop.AllowsSnapshots));
        Assert.Equal(Enumerable.Range(0, Count), (await rig.RecordsAsync(rig.TopicOf("t"), Count))
            .Select(record => (int)JsonNode.Parse(record.Value!)!["after"]!["id"]!).Order());
    }

    [Fact]
    public async Task AVectorIsAnArrayOfFloats()
    {
        Shop.Create("t", "id bigint", "v vector 20");
        Shop.Enable("t");
        Shop.Commit(t => t.Put("t", 1L, "[0.5,-1,3.25]"));
        await using var rig = Rig("snapshot.mode=initial_only");

        rig.Start();
        await rig.Run;

        var record = Assert.Single(await rig.RecordsAsync(rig.TopicOf("t"), 1));
        Assert.Equal("[0.5,-1,3.25]", JsonNode.Parse(record.Value!)!["after"]!["v"]!.ToJsonString());
    }

    private SourceRig Rig(params string[] properties)
    {
        servers.Require();
        return new SourceRig(_server, servers.Bootstrap, properties);
    }
}
