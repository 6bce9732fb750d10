using System.Net;
using System.Text.Json;
using Millrace.Admin;
using Millrace.Admin.Access;
using Millrace.Admin.Settings;
using Millrace.Admin.Topics;
using Millrace.Shared;
using static Millrace.Integration.Http.SecuredServer.Running;

namespace Millrace.Integration.Authorization;

/// <summary>Everything without an ACL is open to everyone. Only bob may read hr, and ann may describe it.</summary>
public sealed class CopiedRecordsTests
{
    private const string Private = "PRIVATE";
    private static readonly string[] Copies = ["total.dropped", "letters"];

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task WhatTheServerCopiesNeedsReadOnItsSource()
    {
        await using var server = await MillraceServer.Start(
            SecuredHttp.Arguments(["admin", "ann", "bob"], "allow.everyone.if.no.acl.found=true"));
        using var cluster = new KafkaCluster(server.Bootstrap, SecuredHttp.ClientProperties("admin"));
        using HttpClient admin = Client(server, "admin"), ann = Client(server, "ann"), bob = Client(server, "bob");
        await cluster.Topics.CreateAsync(new NewTopic("hr"), cancellation: Cancellation);
        await cluster.Acls.CreateAsync(
            [Allow("bob", AclOperation.Read, "hr"), Allow("ann", AclOperation.Describe, "hr")], Cancellation);
        await cluster.Records.ProduceAsync("hr", 0, null, "PRIVATE, and no JSON"u8.ToArray(), [], Cancellation);
        await Succeed(admin, "POST /sql",
            "CREATE STREAM hr (pay int); CREATE MATERIALIZED VIEW total AS SELECT sum(pay) AS total FROM hr");
        await CreateSink(bob, server, "tolerant", ("errors.tolerance", "all"),
            ("errors.deadletterqueue.topic.name", "letters"));
        await CreateSink(bob, server, "strict");
        await CreateSink(ann, server, "denied");

        foreach (var topic in Copies)
        {
            await UntilShown(bob, $"/topics/{topic}/records?from=earliest", Private);
            Assert.Equal(HttpStatusCode.Forbidden, (await ann.Send($"GET /topics/{topic}/records")).Status);
        }

        var changelog = (await cluster.Topics.ListAsync(Cancellation))
            .Single(topic => topic.Name.EndsWith("-changelog", StringComparison.Ordinal));
        Assert.Equal(HttpStatusCode.Forbidden, (await ann.Send($"GET /topics/{changelog.Name}/records")).Status);
        await UntilShown(bob, "/connectors/tolerant/dead-letters", Private);
        Assert.Equal(HttpStatusCode.Forbidden, (await ann.Send("GET /connectors/tolerant/dead-letters")).Status);
        await UntilShown(bob, "/connectors/strict/status", "errors.tolerance=all");
        var status = await UntilShown(ann, "/connectors/strict/status", "Read on Topic hr");
        Assert.DoesNotContain("errors.tolerance", status, StringComparison.Ordinal);
        await UntilShown(ann, "/connectors/denied/status", "topic hr: this user is not authorized");

        // Version 0.2.0 left its copies without the setting. The next start covers them, though nothing runs.
        await Succeed(admin, "POST /sql", "PAUSE total");
        await Succeed(admin, "PUT /connectors/tolerant/stop");
        foreach (var topic in Copies)
        {
            await cluster.Configs.AlterAsync(new ConfigResource(ConfigResourceType.Topic, topic),
                new Dictionary<string, string?> { ["copy.source.topics"] = null },
                cancellation: TestContext.Current.CancellationToken);
            await UntilShown(ann, $"/topics/{topic}/records?from=earliest", Private);
        }

        await server.Terminate();
        await server.StartAgain();
        foreach (var topic in Copies)
            await UntilShown(ann, $"/topics/{topic}/records", "is not authorized");
    }

    private static HttpClient Client(MillraceServer server, string user)
    {
        var client = SecuredHttp.Client($"http://{server.Http}");
        client.DefaultRequestHeaders.Authorization = SecuredHttp.Basic(user);
        return client;
    }

    private static Task CreateSink(
        HttpClient client, MillraceServer server, string name, params (string, string)[] more)
    {
        var properties = more.ToDictionary();
        properties["connector.class"] = "HttpSinkConnector";
        properties["topics"] = "hr";
        properties["value.converter"] = "org.apache.kafka.connect.json.JsonConverter";
        properties["http.api.url"] = $"http://{server.Http}/livez";
        return Succeed(client, $"PUT /connectors/{name}/config", JsonSerializer.Serialize(properties));
    }

    private static async Task Succeed(HttpClient client, string route, string? body = null)
    {
        var (status, response) = await client.Send(route, body);
        Assert.True(status < HttpStatusCode.MultipleChoices, $"{route}: {response}");
    }

    private static async Task<string> UntilShown(HttpClient client, string path, string text)
    {
        var body = "";
        await Poll.Until(
            async () => (body = (await client.Send($"GET {path}")).Body).Contains(text, StringComparison.Ordinal),
            () => $"{path} lacks {text}: {body}");
        return body;
    }
}
