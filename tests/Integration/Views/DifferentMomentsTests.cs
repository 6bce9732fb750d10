using Millrace.Integration.Sql;
using Millrace.Shared;
using Millrace.Streams.Sessions;
using Millrace.Testing;
using Millrace.Web.Ui.Queries;
using static System.StringComparison;

namespace Millrace.Integration.Views;

/// <summary>Each way to run a statement shows the warning that its views over topics were at different moments.
/// </summary>
public sealed class DifferentMomentsTests
{
    private const string Warning = "different moments";
    private const string Both = "SELECT * FROM n, s";
    private const string LeaveOneBehind = "PAUSE s; INSERT INTO t VALUES (2, 1); FLUSH";

    private const string TwoViews = """
        CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1);
        CREATE MATERIALIZED VIEW n AS SELECT count(*) FROM t; CREATE MATERIALIZED VIEW s AS SELECT sum(v) FROM t;
        FLUSH
        """;

    [Fact]
    public async Task TheSqlPortAndHttpWarn()
    {
        var port = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{port}");
        await using var sql = await SqlOverPort.OpenAsync(port);
        await sql.RunAsync(TwoViews);
        Assert.DoesNotContain(Warning, await HttpNoticesAsync(server.Http), Ordinal);

        await sql.RunAsync(LeaveOneBehind);
        Assert.Equal(["2|1"], await sql.RunAsync(Both));
        Assert.Contains(Warning, sql.Notices, Ordinal);
        Assert.Contains(Warning, await HttpNoticesAsync(server.Http), Ordinal);
    }

    [Fact]
    public async Task TheConsoleWarnsAlthoughItReadsOnlyTheFirstRows()
    {
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = new SqlClient(broker.BootstrapServers);
        await sql.RunAsync($"{TwoViews}; {LeaveOneBehind}");

        using var run = new QueryRun(sql.Engine.OpenSession(new SqlCaller(null)),
            $"{Both}, generate_series(1, {2 * QueryRun.MaxRows}) g", follows: false);
        await Poll.Until(() => run.View.IsDone, () => run.View.Status);
        Assert.Null(run.View.Error);
        Assert.Equal(QueryRun.MaxRows, run.View.Rows.Count);
        Assert.Contains(run.View.Notices, notice => notice.Contains(Warning, Ordinal));
    }

    private static async Task<string> HttpNoticesAsync(string address)
    {
        using var http = new HttpClient();
        using var body = new StringContent(Both);
        using var response = await http.PostAsync(
            new Uri($"http://{address}/sql"), body, TestContext.Current.CancellationToken);
        response.EnsureSuccessStatusCode();
        return response.Headers.TryGetValues("Millrace-Notice", out var notices) ? string.Join('\n', notices) : "";
    }
}
