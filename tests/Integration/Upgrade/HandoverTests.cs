using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Admin.Access;
using Millrace.Integration.Connect;
using Millrace.Integration.Http;
using Millrace.Integration.Migrations;
using Millrace.Integration.Pipelines;
using Millrace.Shared;
using static Millrace.Integration.Http.SecuredServer.Running;

namespace Millrace.Integration.Upgrade;

/// <summary>
/// The states that the recordings lack. A released pipeline is a plain sink that names its plain source, so naming it
/// here starts the same upgrade.
/// </summary>
public sealed class HandoverTests(SecuredServer fixture, Servers servers)
{
    private const string Name = "narrow";
    private const string Capture = $"{Name}-source";

    /// <summary>It does not follow transactions, like the sinks of caches and lakes.</summary>
    private const string Unordered = $"{Name}_unordered";

    /// <summary>Its target has lost its offsets.</summary>
    private const string Forgetful = $"{Name}_forgetful";
    private SecuredServer.Running _server = null!;

    [Fact]
    public async Task TwoPipelinesOfOneCaptureContinueOnceTheirUserHasTheNamedRights()
    {
        servers.Require();
        _server = await fixture.StartedAsync();
        var source = await StartCaptureAsync();
        var targets = new Dictionary<string, TestDatabase>
        {
            [Unordered] = await StartSinkAsync(Unordered, transactions: ""),
            [Forgetful] = await StartSinkAsync(Forgetful, transactions: $"{Name}.transaction"),
        };
        foreach (var (sink, target) in targets)
        {
            await UntilAsync($"GET /connectors/{sink}/offsets", @"kafka_offset"":[1-9]");
            await SendAsync($"PUT /connectors/{sink}/stop");
            await target.RunAsync("UPDATE t SET n = 99 WHERE id = 1"); // Only a copy changes this row again.
        }
        await targets[Forgetful].RunAsync("DELETE FROM millrace_sink_offsets");
        await source.RunAsync("DELETE FROM t WHERE id = 2; INSERT INTO t VALUES (3, 3)");
        await UntilAsync($"GET /connectors/{Capture}/topics", "transaction");

        var remedy = "";
        foreach (var sink in targets.Keys)
        {
            await SendAsync($"PATCH /connectors/{sink}/config", new() { ["pipeline.source"] = Capture });
            await SendAsync($"PUT /connectors/{sink}/resume");
            remedy = await UntilAsync($"GET /pipelines/{sink}", @"acl create [\w :-]+");
        }
        var profile = _server.Certificates.Write("handover.properties",
            string.Concat(SecuredHttp.ClientProperties("admin").Select(it => $"{it.Key}={it.Value}\n")));
        await PipelineCommands.RunAsync(
            0, [.. remedy.Split(' '), "--bootstrap", _server.Server.Bootstrap, "--client-config", profile]);
        await Task.WhenAll(targets.Keys.Select(sink => SendAsync($"PUT /pipelines/{sink}/resume")));
        await UntilAsync($"GET /pipelines/{Unordered}", "\"following\"");
        await source.RunAsync("INSERT INTO t VALUES (4, 4)");

        await UntilRowsAsync(targets[Unordered], "99 3 4");
        await UntilRowsAsync(targets[Forgetful], "1 3 4");
        foreach (var sink in targets.Keys)
            await SendAsync($"DELETE /connectors/{sink}");
        await SendAsync($"DELETE /connectors/{Capture}?purge=true");
    }

    private async Task<TestDatabase> StartCaptureAsync()
    {
        await _server.Admin.Acls.CreateAsync(
        [
            Allow("team", AclOperation.All, $"{Name}."),
            Allow("team", AclOperation.All, $"connect-{Name}", AclResourceType.Group),
            Allow("team", AclOperation.Write, $"millrace-connect-{Name}", AclResourceType.TransactionalId),
        ], TestContext.Current.CancellationToken);
        var source = await TestDatabase.CreateAsync(servers.Postgres, Name);
        await source.RunAsync("CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1), (2, 2)");
        await SendAsync($"PUT /connectors/{Capture}/config", new(source.CaptureProperties())
        {
            ["connector.principal"] = "User:team",
            ["topic.prefix"] = Name,
            ["table.include.list"] = @"public\.t",
            ["offset.storage.topic"] = $"{Name}.offsets",
            ["event.profile"] = "exact",
            ["provide.migrations"] = "true",
        });
        await UntilAsync($"GET /connectors/{Capture}/offsets", "\"snapshot_completed\":true");
        return source;
    }

    private async Task<TestDatabase> StartSinkAsync(string sink, string transactions)
    {
        var target = await TestDatabase.CreateAsync(servers.Postgres, sink);
        await target.RunAsync("CREATE TABLE t (id int PRIMARY KEY, n int)");
        await SendAsync($"PUT /connectors/{sink}/config", new(target.SinkProperties())
        {
            ["connector.principal"] = "User:team",
            ["topics.regex"] = $@"{Name}\.[^.]+\.(.+)",
            ["transactions.topic"] = transactions,
            ["collection.name.format"] = "${source.schema}.${source.table}",
        });
        await UntilRowsAsync(target, "1 2");
        return target;
    }

    private async Task<string> SendAsync(string route, Dictionary<string, string>? body = null)
    {
        using var admin = _server.Client("admin");
        var (status, text) = await admin.Send(route, body is null ? null : JsonSerializer.Serialize(body));
        Assert.True((int)status < 300, $"{route}: {text}");
        return text;
    }

    /// <summary>Waits until a response has a match, and returns that.</summary>
    private async Task<string> UntilAsync(string route, string pattern)
    {
        var text = "";
        await Poll.Until(async () => Regex.IsMatch(text = await SendAsync(route), pattern),
            () => $"{text}\n{_server.Server.Errors}");
        return Regex.Match(text, pattern).Value;
    }

    private Task UntilRowsAsync(TestDatabase target, string expected) => Poll.Until(
        async () => (await target.LinesAsync("SELECT string_agg(n::text, ' ' ORDER BY id) FROM t"))[0] == expected,
        () => $"not {expected}\n{_server.Server.Errors}");
}
