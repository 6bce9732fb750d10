using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using MongoDB.Bson;
using MongoDB.Driver;
using static Millrace.Integration.Pipelines.DocumentPipeline;

namespace Millrace.Integration.Pipelines;

/// <summary>Rules that name fields of documents by their paths. MILLRACE_SEED gives other documents.</summary>
public sealed class FieldRuleTests(Servers databases, DocumentServers servers) : IClassFixture<DocumentServers>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("mongodb")]
    [InlineData("postgresql")]
    [InlineData("clickhouse")]
    public async Task RulesApplyInsideTheStoredDocument(string product)
    {
        var source = await OfAsync(servers);
        await using var target = await StartAsync(product, source);
        var secret = $"secret{source.Name}";
        await source.InsertAsync(PersonOf(1, "de"), PersonOf(2, "de"), PersonOf(3, "fr"));
        await source.ReplicateAsync(target.Url, [
            .. Newest, "--mask", "things.password,things.cards.number", "--exclude-columns", "things.address.street",
            "--pseudonym", "things.contacts.email:hmac", "--pseudonym", "things.born:year",
            "--where", "things:address.country = 'de'", "--cast", "column things.address.zip to bigint"]);
        await source.VerifyAsync();

        await source.InsertAsync(PersonOf(4, "de"), PersonOf(5, "fr"));
        await source.UpdateAsync("{_id: 2}", "{$set: {'address.country': 'fr'}}");
        await source.UpdateAsync("{_id: 3}", "{$set: {'address.country': 'de'}}");
        await source.UpdateAsync("{}", $"{{$set: {{'cards.0.number': '{secret}2', 'address.street.x': '{secret}3'}}}}");
        await source.UpdateAsync("{}", $"{{$set: {{'cards.1': {{number: '{secret}4', kind: 'b'}}}}}}");
        await source.VerifyAsync();

        Assert.Contains("its row filter leaves the row out",
            await source.Server.RunAsync(0, "trace", $"{source.Name}.things", "2"));
        var stored = await target.Documents();
        var hash = stored[0]["contacts"][0]["email"].AsString;
        Assert.Matches("^[0-9a-f]{64}$", hash);
        Assert.Equal(((int[])[1, 3, 4]).Select(id => BsonDocument.Parse($$"""
            {_id: {{id}}, password: '***', born: ISODate('1980-01-01T00:00:00Z'),
             contacts: [{email: '{{hash}}'}, {email: null}], address: {country: 'de', zip: NumberLong(1067)},
             cards: [{number: '***', kind: 'a'}, {number: '***', kind: 'b'}]}
            """).ToJson()), stored.Select(it => it.ToJson()));
        Assert.Equal("", await PlantedValues.FindAsync([source.Server.Data], [secret]));
        Assert.DoesNotContain(secret, source.Server.Errors);

        await source.RunAsync(0, "alter", "--mask", "things.cards.kind", "--cast", "column things.address.zip");
        await source.VerifyAsync();
        Assert.All(await target.Documents(),
            it => Assert.Equal(("***", "1067"), (it["cards"][1]["kind"].AsString, it["address"]["zip"].AsString)));
        await source.RunAsync(0, "delete");

        string PersonOf(int id, string country) => $$"""
            {_id: {{id}}, password: '{{secret}}', born: ISODate('1980-05-06T07:00:00Z'),
             contacts: [{email: 'a@b.c'}, {email: null}], address: {street: {x: '{{secret}}'}, country: '{{country}}',
             zip: '1067'}, cards: [{number: '{{secret}}', kind: 'a'}, {number: 5}]}
            """;
    }

    [Fact]
    public async Task FieldsWithoutRulesKeepTheirBytesAndAnAllowListKeepsNoOthers()
    {
        var source = await OfAsync(servers);
        await using var target = await StartAsync("mongodb", source);
        var documents = new RandomDocuments(new Random(Seed));
        var ids = Enumerable.Range(0, 60).Select(id => new BsonInt32(id)).ToList();
        await source.Things.InsertManyAsync(ids[..30].Select(Next), null, Token);
        await source.ReplicateAsync(target.Url,
            [.. Newest, "--pseudonym", "things.a.email:hmac", "--exclude-columns", "things.a.password"]);
        await source.VerifyAsync();
        await source.Things.InsertManyAsync(ids[30..].Select(Next), null, Token);
        await source.VerifyAsync();

        var (given, stored) = ((await source.FindAsync()).OrderBy(it => it["_id"]).ToList(), await target.Documents());
        Assert.DoesNotContain(stored, it => it["a"]["email"] == "a@b.c" || it["a"].AsBsonDocument.Contains("password"));
        Assert.Equal(given.Select(BytesOf), stored.Select(BytesOf));

        await source.RunAsync(0, "alter", "--allow-columns", "things.list.kept", "--pseudonym", "things._id:hmac");
        await source.VerifyAsync();
        await source.DeleteAsync("{_id: {$gte: 1}}");
        await source.VerifyAsync();
        Assert.Matches(
            """\A{ "_id" : "\w{64}", "a" : { "email" : "\w{64}" }, "list" : \[{ "kept" : { "x" : 1 } }\] }\z""",
            Assert.Single(await target.Documents()).ToJson());
        await source.RunAsync(0, "delete");

        BsonDocument Next(BsonValue id) => new BsonDocument("_id", id)
            .Add("a", BsonDocument.Parse("{password: 'p', email: 'a@b.c'}"))
            .AddRange(documents.Next(id, changeRate: 0.3).Skip(1))
            .Add("nan", BitConverter.Int64BitsToDouble(0x7FF8_0000_0000_0001))
            .Add("list", BsonDocument.Parse("{v: [{kept: {x: 1}, other: 2}, 3, {other: 4}]}")["v"]);

        static string BytesOf(BsonDocument document) =>
            Convert.ToHexString(new BsonDocument(document.Where(it => it.Name != "a")).ToBson());
    }

    [Theory]
    [InlineData("a.b >= 5", "{'a.b': {$gte: 5}}")]
    [InlineData("a.b <= 2.5 OR c IN ('x', 7, TRUE)", "{$or: [{'a.b': {$lte: 2.5}}, {c: {$in: ['x', 7, true]}}]}")]
    public async Task AFilterSelectsWhatMongoDbFinds(string filter, string query)
    {
        var source = await OfAsync(servers);
        await using var target = await StartAsync("mongodb", source);
        var random = new Random(Seed);
        string[] values =
        [
            "1", "2.5", "5", "NumberLong(7)", "NumberDecimal('5.0')", "'5'", "'x'", "true", "null", "NaN", "[1, 9]",
            "{}",
        ];
        await source.InsertAsync([.. Enumerable.Range(0, 60).Select(id => $"{{_id: {id}, {Fields()}}}")]);
        await source.ReplicateAsync(target.Url, "--where", $"things:{filter}");
        await source.VerifyAsync();
        for (var id = 30; id < 60; id++)
            await source.UpdateAsync($"{{_id: {id}}}", $"{{$set: {{{Fields()}}}}}");
        await source.VerifyAsync();

        Assert.Equal((await source.FindAsync(query)).OrderBy(it => it["_id"]).Select(it => it.ToJson()),
            (await target.Documents()).Select(it => it.ToJson()));
        await source.RunAsync(0, "delete");

        string Any() => values[random.Next(values.Length)];

        string Fields() =>
            $"c: {Any()}, a: " + (random.Next(2) == 0 ? $"{{b: {Any()}}}" : $"[{{b: {Any()}}}, {Any()}]");
    }

    [Fact]
    public async Task WrongRulesAreReportedWithoutAValue()
    {
        var source = await OfAsync(servers);
        await using var target = await StartAsync("mongodb", source);
        await source.InsertAsync("{_id: 1, born: ISODate('1980-05-06T07:00:00Z'), a: {b: 1}}");
        Assert.Contains("matches no column", await PlanAsync(2, "--mask", "thing.born"));
        Assert.Contains("names no copied collection", await PlanAsync(2, "--pseudonym", "thing.born:year"));
        Assert.Contains("none of the first documents has the field", await PlanAsync(0, "--mask", "things.a.c"));
        Assert.DoesNotContain("none of the first", await PlanAsync(0, "--mask", $"{source.Name}.things.a.b"));
        Assert.Contains("which is its key", await PlanAsync(2, "--exclude-columns", "things.*"));
        Assert.Contains("which is hidden", await PlanAsync(2, "--mask", "things.a", "--where", "things:a.b = 1"));

        await source.ReplicateAsync(target.Url, [.. Newest, "--pseudonym", "things.born:year"]);
        await source.VerifyAsync();
        await source.InsertAsync("{_id: 2, born: 'in May of 1980'}");
        var stop = await source.RunAsync(1, "wait") + await source.RunAsync(1, "status");
        Assert.Contains("things.born has a value that 'year' cannot take", stop);
        Assert.DoesNotContain("May of", stop + source.Server.Errors);
        await source.UpdateAsync("{_id: 2}", "{$unset: {born: 1}}");
        await source.RunAsync(0, "resync", "--wait");
        await source.VerifyAsync();
        await source.RunAsync(0, "delete");

        Task<string> PlanAsync(int code, params string[] options) =>
            source.Server.RunAsync(code, ["replicate", source.Url, target.Url, "--dry-run", .. options]);
    }

    private async Task<Target> StartAsync(string product, DocumentPipeline source)
    {
        if (product == "clickhouse")
        {
            var store = await RowStore.StartAsync(product);
            return new(store.Url, async () => (await store.Documents()).Select(BsonDocument.Parse), store);
        }
        if (product == "postgresql")
        {
            databases.Require();
            var table = await TestDatabase.CreateAsync(databases.Postgres, source.Name);
            return new(table.Url,
                async () => (await table.LinesAsync("SELECT _document FROM things")).Select(BsonDocument.Parse));
        }
        var copy = source.Things.Database.Client.GetDatabase($"{source.Name}_copy")
            .GetCollection<BsonDocument>("things");
        return new($"{source.Url}_copy", async () => await copy.Find("{}").ToListAsync(Token));
    }

    private sealed record Target(
        string Url, Func<Task<IEnumerable<BsonDocument>>> Read, IAsyncDisposable? Server = null) : IAsyncDisposable
    {
        public async Task<List<BsonDocument>> Documents() => [.. (await Read()).OrderBy(it => it["_id"])];

        public ValueTask DisposeAsync() => Server?.DisposeAsync() ?? default;
    }
}
