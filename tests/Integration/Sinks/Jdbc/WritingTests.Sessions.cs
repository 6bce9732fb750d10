using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Sinks;
using Millrace.Integration.Upgrade.Recorded;
using Millrace.Pipelines.Targets;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>The sessions of a pipeline with its target.</summary>
public sealed partial class WritingTests
{
    [Theory]
    [InlineData("postgres")]
    [InlineData("mariadb")]
    public async Task APipelineLeavesAFrozenSessionAndFencesAnEarlierOne(string product)
    {
        var database = await databases.OfAsync(product);
        var server = new Uri(database.Url[5..]);
        await using var proxy = new RecordedPort(FreePort.Next());
        await proxy.ForwardAsync(server.Port);
        var hosts = $"127.0.0.1:{FreePort.Next()},127.0.0.1:{proxy.Number}";
        var url = database.Url.Replace(server.Authority, hosts, StringComparison.Ordinal);
        await using var rig = new JdbcRig(url, database.User, "pipeline.source=shop-source");
        var capture = new PostgresPlugin().Validate(new Dictionary<string, string>
        {
            ["name"] = "shop-source",
            ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
            ["topic.prefix"] = "shop",
            ["database.hostname"] = "127.0.0.1",
            ["database.user"] = "app",
            ["database.dbname"] = "shop",
        });
        var context = new TargetContext(rig.Config, capture, "") { Notes = null! };
        ITargetFactory sink = new JdbcSink(JdbcFlavor.Debezium);
        var state = $$"""{"copies_all": "'{{string.Concat(Enumerable.Repeat("😀", 9000))}}"}""";
        var stored = new Checkpoint(new(Guid.NewGuid(), 1, "{}"), state);
        var later = stored.Position with { Offset = 2 };

        await using (var frozen = (await sink.OpenTargetAsync(context, Cancellation))!)
        {
            Assert.Null(await frozen.ClaimAsync(Cancellation));
            await frozen.CommitAsync([], stored.Position, stored.State, Cancellation);
            proxy.Freeze();
            using var deadline = new CancellationTokenSource();
            var committing = frozen.CommitAsync([], later, null, deadline.Token);
            Assert.Null(await frozen.ActivityAsync(Cancellation));
            await deadline.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => committing);
        }
        await using var earlier = (await sink.OpenTargetAsync(context, Cancellation))!;
        await using var latest = (await sink.OpenTargetAsync(context, Cancellation))!;
        Assert.Equal(stored, await earlier.ClaimAsync(Cancellation));
        Assert.Equal(stored, await latest.ClaimAsync(Cancellation));

        await Assert.ThrowsAsync<SinkUnavailableException>(() => earlier.CommitAsync([], later, null, Cancellation));
        Assert.Equal(stored, await sink.ReadCheckpointAsync(rig.Config, Cancellation));
        await sink.ForgetAsync(rig.Config, Cancellation);
        Assert.Null(await sink.ReadCheckpointAsync(rig.Config, Cancellation));
    }
}
