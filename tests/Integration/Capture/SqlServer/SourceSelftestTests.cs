using System.Text.RegularExpressions;
using Millrace.Configuration;
using Millrace.Connect.Runtime;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Pipelines.Selftests;

namespace Millrace.Integration.Capture.SqlServer;

/// <summary>The stand-in parses the selftest's writes, and this class applies them to its model.</summary>
public sealed class SourceSelftestTests
{
    [Fact]
    public async Task TheStandInPassesAsASource()
    {
        await using var server = new FakeSqlServer();
        server.Intercept = sql => Apply(server.Shop, sql);
        var source = Plugins.All.Named(server.Properties("")["connector.class"]);
        var plugins = new ConnectorPlugins(
            [.. Plugins.All.Installed.Select(it => it == source ? it with { Load = () => server.Plugin } : it)]);
        var test = new Selftest(plugins, "sqlserver://sa@127.0.0.1/shop", password: null);
        test.Parts.RemoveAt(0); // The stand-in of a target stores no rows.

        var report = await test.RunAsync(TestContext.Current.CancellationToken);

        Assert.True(
            report.Steps.Count(step => step.Outcome == StepOutcome.Passed) == 6, string.Join('\n', report.Steps));
        Assert.Empty(server.Shop.Tables);
    }

    private static DriverResponse? Apply(FakeDatabase shop, string sql)
    {
        var table = Regex.Match(sql, @"millrace_selftest_\w{8}_source").Value;
        if (Has("is_cdc_enabled, IS_MEMBER"))
            return new DriverResponse([["1", "1"]]);
        if (Has("CREATE TABLE"))
            shop.Create(table, "id int", "n int", "note nvarchar 100", "body nvarchar -1");
        foreach (var row in Regex.Matches(sql, @"VALUES \((\d), 1, N'([^']+)'").Select(match => match.Groups))
            shop.Commit(it => it.Put(table, long.Parse(row[1].Value), 1L, row[2].Value, "x"));
        if (Regex.Match(sql, @"enable_table.*@capture_instance = N'(\w+)'") is { Success: true } enabled)
            shop.Enable(table, enabled.Groups[1].Value);
        if (Has("SET n = 2"))
            shop.Commit(it => it.Put(table, 1L, 2L));
        if (Has("DELETE FROM"))
            shop.Commit(it => it.Delete(table, 2L));
        if (Has("SET id = id + 2"))
            shop.Commit(it => it.Move(table, (1, 3), (3, 5)));
        if (Has("ADD added"))
            shop.AddColumn(table, "added int");
        foreach (var row in Has("SET added") ? shop.Tables[table].Rows.Values.ToList() : [])
            shop.Commit(it => it.Put(table, [.. row.Values, 7L]));
        if (Has("DROP TABLE"))
            shop.Tables.Remove(table);
        return null;

        bool Has(string text) => sql.Contains(text, StringComparison.Ordinal);
    }
}
