using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A release's journal has changes that a paused target and the tables' topics lack. The source cannot be reached, so
/// they can only come from the journal. The target must become equal to the source, and the topics must get the events
/// that the release makes of the same journal.
/// </summary>
public sealed class RecordedJournalTests
{
    /// <summary>The source's database, and the paused pipeline.</summary>
    private const string Shop = "paused";

    /// <summary>A second pipeline of the same capture, with which the release has read the whole journal.</summary>
    private const string Current = "current";

    [Fact]
    public Task AJournalFromPostgresIsRead() => ReadAsync("postgresql");

    [Fact]
    public Task AJournalFromMySqlIsRead() => ReadAsync("mysql");

    [Fact]
    public Task AJournalFromMariaDbIsRead() => ReadAsync("mariadb");

    [Fact]
    public Task AJournalFromMongoDbIsRead() => ReadAsync("mongodb");

    [Theory]
    [InlineData("postgresql", null)]
    [InlineData("postgresql", "0.7")]
    [InlineData("mysql", null)]
    [InlineData("mariadb", null)]
    [InlineData("mongodb", null)]
    public Task AJournalOfFormat5IsRead(string product, string? compatibility) =>
        ReadAsync(product, format: 5, compatibility);

    private static async Task ReadAsync(string product, int format = 4, string? compatibility = null)
    {
        using var recording =
            await Recording.OpenAsync(format, $"journal-{product}", empty => RecordAsync(empty, product, format));
        recording.SetCompatibility(compatibility);
        await using var shops = ShopsOf(product, format);
        await shops.Target.StartFromAsync(recording);
        await using var sourcePort = SourcePortOf(shops);
        await sourcePort.ForwardAsync(serverPort: null);
        var samples = SamplesOf(shops, recording);
        Assert.NotEqual(await samples.ExpectedAsync(), await samples.ReadAsync(shops.CopyOf(Shop)));

        await using var server = await recording.StartServerAsync();
        var pipelines = new ShopPipelines(server, shops);
        await pipelines.UntilPublishedAsync(Shop, "orders", id: 101);
        await TopicEvents.UntilAsSavedAsync(server, recording, isMadeOfRows: format >= 5);
        await pipelines.UntilStateAsync(Shop, "paused");
        await pipelines.SendAsync($"PUT /pipelines/{Shop}/resume");
        await UntilLastOrderAsync(server, shops.CopyOf(Shop));
        foreach (var pipeline in new[] { Shop, Current })
            Assert.Equal(await samples.ExpectedAsync(), await samples.ReadAsync(shops.CopyOf(pipeline)));

        if (samples is not DocumentSamples)
            return;

        // Today's program creates these tables, so they also have the column id, which format 4 leaves out.
        string[] newTables = format == 4 ? ["imports", "samples"] : [];
        foreach (var table in newTables)
        {
            // The key quotes a string that looks like a number.
            const string Differs = "id IS NULL OR _id NOT IN (id::text, to_json(id)::text)";
            var copy = shops.CopyOf(Shop);
            Assert.Empty(await copy.LinesAsync($"SELECT _id, id FROM {table} WHERE {Differs}"));
            await copy.RunAsync($"ALTER TABLE {table} DROP id");
        }

        // The source does not say which columns a document's fields become, so the release's result does.
        Assert.Equal(await shops.CopyOf(Current).ContentsAsync(withDdl: true),
            await shops.CopyOf(Shop).ContentsAsync(withDdl: true));
    }

    private static async Task RecordAsync(Recording recording, string product, int format)
    {
        await using var shops = ShopsOf(product, format);
        foreach (var database in shops.Servers)
            await database.StartEmptyAsync();
        await using var sourcePort = SourcePortOf(shops);
        await sourcePort.ForwardAsync(shops.Source.Port.Number);
        var samples = SamplesOf(shops, recording);
        await shops.CreateAsync(Shop, note: "none");
        await samples.CreateAsync();
        await CopyAndPauseAsync(recording, shops, sourcePort);
        await CaptureAsync(recording, shops, samples);
        sourcePort.Redirect(null);
        shops.Target.Port.Redirect(null);
        await shops.Target.SaveAsync(recording);

        // The release shows which events it makes of the journal, and the archive gets its directory from before that.
        using var unread = await DataBackup.Of(recording.PathOf("data"));
        await using var server = await recording.StartServerAsync();
        await new ShopPipelines(server, shops).UntilPublishedAsync(Shop, "orders", id: 101);
        TopicEvents.Save(server, recording, TopicEvents.TopicsOf(server, Shop));
        await server.Kill();
        await unread.RestoreTo(server.Data);
    }

    private static async Task CopyAndPauseAsync(Recording recording, Shops shops, RecordedPort sourcePort)
    {
        await using var server = await recording.StartServerAsync();
        var pipelines = new ShopPipelines(server, shops);
        var url = shops.Source.UrlOf(Shop).Replace($":{shops.Source.Port.Number}/", $":{sourcePort.Number}/");
        foreach (var pipeline in new[] { Shop, Current })
        {
            await pipelines.ReplicateAsync(pipeline, url, """{"allow_drops": true}""");
            Assert.Contains($"\"{Shop}-source\"", await pipelines.UntilStateAsync(pipeline, "following"));
        }
        await pipelines.PauseAsync(Shop);
        Assert.Equal(0, await server.Terminate());
    }

    private static async Task CaptureAsync(Recording recording, Shops shops, ISamples samples)
    {
        await using var server = await recording.StartWithoutTransactionsAsync();
        var whenPaused = await samples.ReadAsync(shops.CopyOf(Shop));
        var published = CountEvents();
        await samples.ChangeAsync();

        // PostgreSQL's capture takes a migration from the catalog, and would merge those that it finds together.
        foreach (var migration in (samples as RelationalSamples)?.Migrations() ?? [])
        {
            await UntilCapturedAsync();
            await shops.Target.Database(Shop).RunAsync(migration);
        }
        await UntilCapturedAsync();
        await shops.ChangeAsync(Shop, order: 1);
        await UntilLastOrderAsync(server, shops.CopyOf(Current));
        Assert.Equal(published, CountEvents());
        Assert.Equal(0, await server.Terminate());
        Assert.Equal(whenPaused, await samples.ReadAsync(shops.CopyOf(Shop)));

        int CountEvents() => TopicEvents.TopicsOf(server, Shop).Sum(it => Librdkafka.Read(server.Bootstrap, it).Count);

        async Task UntilCapturedAsync()
        {
            var expected = (await samples.ExpectedAsync()).Split('\n');
            string[] found = [];
            await Poll.Until(
                async () => (found = (await samples.ReadAsync(shops.CopyOf(Current))).Split('\n'))
                    .SequenceEqual(expected),
                () => string.Join('\n',
                    [server.Errors, "missing:", .. expected.Except(found), "unexpected:", .. found.Except(expected)]));
        }
    }

    /// <summary>Waits for the journal's last change.</summary>
    private static Task UntilLastOrderAsync(MillraceServer server, TestDatabase copy) => Poll.Until(
        async () => await copy.LinesAsync("SELECT 1 FROM orders WHERE total > 1000") is [_], () => server.Errors);

    private static Shops ShopsOf(string product, int format)
    {
        var ports = Shops.PortsOf(format);
        return product switch
        {
            "postgresql" => new RelationalShops(new DumpedPostgres(ports + 11)),
            "mysql" => new RelationalShops(new RecordedMySql(product, ports + 12)),
            "mariadb" => new RelationalShops(new RecordedMySql(product, ports + 13)),
            _ => new MongoShops(new RecordedMongo(ports + 14), new DumpedPostgres(ports + 15), format),
        };
    }

    /// <summary>The capture has a port of its own, which can be cut although the target is in the same server.
    /// </summary>
    private static RecordedPort SourcePortOf(Shops shops) => new(shops.Source.Port.Number + 10);

    private static ISamples SamplesOf(Shops shops, Recording recording) => shops.Source switch
    {
        RecordedMongo mongo => new DocumentSamples(mongo, Shop, recording),
        RecordedMySql mysql => new MySqlSamples(mysql.Database(Shop)),
        _ => new PostgresSamples(shops.Target.Database(Shop)),
    };
}
