using System.Net;
using System.Text;
using Millrace.Integration.Connect;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>
/// ClickHouse's engine has no replicas here. A relay runs each statement, and then gives the errors of a Replicated
/// database with a replica that is down. Their texts are those of ClickHouse's source and tests.
/// </summary>
public sealed class InactiveReplicaTests(Servers servers)
{
    [Fact]
    public async Task MigrationsAndCopiesContinueWithoutAReplica()
    {
        await using var target = await StoreTarget.StartAsync(new ClickHouseTarget());
        await using var scene = await StepScene.StartAsync(
            servers, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)");
        var port = FreePort.Next();
        using var relay = new HttpListener { Prefixes = { $"http://127.0.0.1:{port}/" } };
        relay.Start();
        _ = RelayAsync(relay, target);
        await scene.ReplicateAsync(target.UrlOf().Replace($":{target.Port}/", $":{port}/", StringComparison.Ordinal));

        await scene.ChangeAsync("ALTER TABLE t ADD n int; INSERT INTO t VALUES (2, 2)");
        Assert.Equal(2, scene.Server.Errors.Split("copying public.t").Length);
        await scene.ChangeAsync("ALTER TABLE t ALTER n TYPE text");

        Assert.Equal("1\t\\N\n2\t2", await target.QueryAsync("SELECT id, n FROM t FINAL ORDER BY id"));
        await scene.CommandAsync(0, "delete");
    }

    private static async Task RelayAsync(HttpListener relay, ClickHouseTarget target)
    {
        using var http = new HttpClient { BaseAddress = new Uri($"http://127.0.0.1:{target.Port}") };
        http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String("admin:secret"u8));
        while (true)
        {
            var exchange = await relay.GetContextAsync();
            using var body = new MemoryStream();
            await exchange.Request.InputStream.CopyToAsync(body);
            using var content = new ByteArrayContent(body.ToArray());
            using var reply = await http.PostAsync(exchange.Request.RawUrl, content);
            var error = !reply.IsSuccessStatusCode ? null : ErrorOf(
                Encoding.UTF8.GetString(body.ToArray()), exchange.Request.QueryString["distributed_ddl_output_mode"]);
            exchange.Response.StatusCode = error is null ? (int)reply.StatusCode : 500;
            exchange.Response.Close(
                error is null ? await reply.Content.ReadAsByteArrayAsync() : Encoding.UTF8.GetBytes(error), false);
        }
    }

    private static string? ErrorOf(string sql, string? outputMode) => sql.Split(' ')[0] switch
    {
        "CREATE" or "ALTER" or "DROP" or "RENAME" or "EXCHANGE" when outputMode != "none_only_active" =>
            "Code: 159. DB::Exception: ReplicatedDatabase DDL task is not finished on 1 of 2 hosts. (TIMEOUT_EXCEEDED)",
        "ALTER" => "Code: 341. DB::Exception: Timeout exceeded while waiting for replicas r2 to process entry log-1",
        _ => null,
    };
}
