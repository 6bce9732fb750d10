using System.Text.Json.Nodes;
using Millrace.Integration.Commands;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sinks.Relays;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>
/// Plants people's values, draws readers, migrations and key changes, and erases. Each value that remains in a topic,
/// a file or the target must be in a place that the report names as not erased. The other people's values must
/// stay. The seed 0 draws everything but a swap of names, after which less can be erased.
/// </summary>
public sealed class EraseEverywhereTests
{
    private const int People = 6, Nobody = -1;
    private const string Letters = "strict-dead-letters";

    /// <summary>No reader has accounts and profiles. A memo has no foreign key, nor has people_too.</summary>
    private const string Tables = """
        CREATE TABLE people (id int PRIMARY KEY, word text, large text);
        ALTER TABLE people ALTER large SET STORAGE EXTERNAL;
        CREATE TABLE people_too (id int PRIMARY KEY, word text);
        CREATE TABLE calls (id int PRIMARY KEY, person int REFERENCES people CASCADES, word text);
        CREATE TABLE cases (id int PRIMARY KEY, person int REFERENCES people CASCADES, word text);
        CREATE TABLE accounts (id int PRIMARY KEY, person int REFERENCES people CASCADES);
        CREATE TABLE payments (id int PRIMARY KEY, account int REFERENCES accounts CASCADES, word text);
        CREATE TABLE profiles (person int PRIMARY KEY REFERENCES people CASCADES);
        CREATE TABLE photos (id int PRIMARY KEY, profile int REFERENCES profiles CASCADES, word text);
        CREATE TABLE orders (
          id int PRIMARY KEY, person int REFERENCES people ON DELETE SET NULL ON UPDATE CASCADE, word text);
        CREATE TABLE memos (id int PRIMARY KEY, word text)
        """;

    private static readonly string[] Referring = ["calls", "cases", "payments", "photos", "orders"];
    private static readonly string[] Busy = ["cases", "payments", "orders"];

    private readonly List<(int Person, string Table, string Value)> _planted = [];
    private readonly int[] _keys = [.. Enumerable.Range(0, People)];
    private readonly int _sqlPort = FreePort.Next();
    private MillraceServer _server = null!;
    private TestDatabase _shop = null!;
    private TestDatabase _copy = null!;
    private Random _random = null!;
    private int _seed;
    private bool _drawsAll, _hasTopics, _topicsFollowNames;
    private string _people = "people";

    public static TheoryData<int[]> Seeds => [.. Enumerable.Range(1, 12).Chunk(3)];

    [Fact]
    public Task WhatRemainsIsNamed() => RunAsync(0, "0.7");

    [Fact(Explicit = true)]
    public Task WhatRemainsIsNamedWithEarlierDefaults() => RunAsync(0, "0.6");

    /// <summary>A seed mostly waits for readers to store their positions, so several run at once.</summary>
    [Theory(Explicit = true)]
    [MemberData(nameof(Seeds))]
    public Task WhatRemainsIsNamedForOtherSeeds(int[] seeds) => Task.WhenAll(seeds.Select(async seed =>
    {
        var failure = await Record.ExceptionAsync(
            () => new EraseEverywhereTests().RunAsync(seed, seed % 2 == 0 ? "0.7" : "0.6"));
        Assert.True(failure is null, $"seed {seed}: {failure}");
    }));

    private async Task RunAsync(int seed, string defaults)
    {
        PrivatePostgres.Require();
        (_seed, _random, _drawsAll) = (seed, new Random(seed), seed == 0);
        await using var postgres = await PrivatePostgres.LeaseAsync();
        string[] settings = ["log.cleaner.backoff.ms=200", "log.segment.delete.delay.ms=1000"];
        await using var server = _server = await MillraceServer.Start(
            [.. Bucket.Set([.. settings, $"compatibility={defaults}"]), "--sql", $"127.0.0.1:{_sqlPort}"]);
        _shop = await TestDatabase.CreateAsync(postgres, "shop");
        _copy = await TestDatabase.CreateAsync(postgres, "copy");
        await PlantAsync();
        await StartReadersAsync();
        await using var receiver = await new HttpTarget().StartAsync();
        if (Draw())
            await StartWebhooksAsync(receiver);
        var order = Enumerable.Range(0, People).OrderBy(_ => _random.Next()).ToArray();
        var (deleted, overwritten, bystander) = (order[0], order[1], order[2]);
        await ChangeAsync(deleted, overwritten, bystander);
        await ForgetAsync(deleted, overwritten);
        Print($"table {_people}, topics {_hasTopics}, by name {_topicsFollowNames}, keys {string.Join(' ', _keys)}");
        var ofOthers = ValuesInTopics(it => it.Person != deleted && it.Person != overwritten);
        var rowsOfOthers = (await RowsInTargetAsync()).FindAll(it => _planted.Exists(
            planted => planted.Person != deleted && planted.Person != overwritten && it.Row.Contains(planted.Value)));
        if (_hasTopics)
            Assert.Contains("--past", await server.RunAsync(1, "erase", _people, $"{_keys[overwritten]}", "--execute"));

        var named = await EraseAsync($"{_keys[deleted]}");
        await AssertNamedAsync(named,
            it => it.Person == deleted && !it.Table.EndsWith("orders", StringComparison.Ordinal));
        await AssertGoneAsync(deleted, "people", "calls", "cases", "photos");
        var calls = TopicReader.Read(server.Bootstrap, ["events.public.calls"]);
        Assert.DoesNotContain(calls, it => it.Headers.Any(header => header.Name == "millrace-context"));

        var keys = Path.Combine(server.Data, "keys.txt");
        await File.WriteAllTextAsync(
            keys, $"{_keys[deleted]}\n{_keys[overwritten]}\n", TestContext.Current.CancellationToken);
        named = await EraseAsync("--keys", keys, "--past");
        await AssertNamedAsync(named,
            it => it.Person == deleted || (it.Person == overwritten && it.Table is "people" or "doubtful people"));
        await AssertGoneAsync(overwritten, "people");
        if (_hasTopics)
        {
            await AssertGoneAsync(deleted, "orders");
            Assert.NotEmpty(ValuesInTopics(it => it.Table == "present"));
        }

        Assert.Empty(ofOthers.Except(ValuesInTopics(_ => true)));
        Assert.NotEmpty(rowsOfOthers);
        Assert.Empty(rowsOfOthers.Except(await RowsInTargetAsync()));
        await _shop.RunAsync("UPDATE orders SET word = 'later'");
        await AwaitReadersAsync();
        await server.RunAsync(0, "pipeline", "verify", "main");
    }

    private void Print(string line) => TestContext.Current.TestOutputHelper?.WriteLine($"seed {_seed}: {line}");

    private bool Draw() => _drawsAll || _random.Next(2) == 0;

    /// <summary>Differences and compression can take a value's ends from its neighbours.</summary>
    private string Plant(int person, string table)
    {
        var value = _random.GetString("abcdefghijklmnopqrstuvwxyz", 20);
        _planted.Add((person, table, value[4..^4]));
        return value;
    }

    private async Task PlantAsync()
    {
        await _shop.RunAsync(Tables.Replace("CASCADES", "ON DELETE CASCADE ON UPDATE CASCADE"));
        foreach (var table in Referring.Append("people").Where(_ => _random.Next(2) == 0).ToList())
            await _shop.RunAsync($"ALTER TABLE {table} REPLICA IDENTITY FULL");
        for (var p = 0; p < People; p++)
        {
            await _shop.RunAsync($"""
                INSERT INTO people VALUES ({p}, '{Plant(p, "people")}', repeat('x', 4000));
                INSERT INTO people_too VALUES ({p}, '{Plant(Nobody, "people_too")}');
                INSERT INTO accounts VALUES ({p}, {p}); INSERT INTO profiles VALUES ({p});
                INSERT INTO memos VALUES ({p}, '{Plant(p, "memos")}');
                {string.Concat(Referring.Select(it => $"INSERT INTO {it} VALUES ({p}, {p}, '{Plant(p, it)}');"))}
                """);
        }
    }

    /// <summary>A reader with another login gets a capture of its own.</summary>
    private async Task StartReadersAsync()
    {
        await _shop.RunAsync("CREATE ROLE other LOGIN SUPERUSER");
        string[] history = Draw() ? ["--mode", "orders=history"] : [];
        _hasTopics = Draw() || Draw();

        // Only the topics of earlier defaults change with their table's name.
        _topicsFollowNames = _hasTopics && Draw();
        string[] topics =
            !_hasTopics ? ["--no-topics"] : _topicsFollowNames ? ["--compatibility", "0.6"] : ["--events", "json"];
        await _server.RunAsync(0,
            ["replicate", _shop.Url, _copy.Url, "--name", "main", "--tables", "people*,orders", .. history, .. topics]);
        var url = Draw() ? _shop.Url.Replace("postgres@", "other@") : _shop.Url;
        string[] formats = ["json", "debezium", "cloudevents"];
        await _server.RunAsync(0, "stream", url, "--name", "events", "--tables", "calls*,payments,photos,memos*",
            "--events", _drawsAll ? "json" : formats[_random.Next(formats.Length)]);
        if (!Draw())
            return;
        await using var sql = await SqlOverPort.OpenAsync(_sqlPort);
        await sql.RunAsync($"CREATE SOURCE live FROM '{_shop.Url}' FOR TABLES (cases)");
        await sql.RunAsync("CREATE MATERIALIZED VIEW words AS SELECT id, word FROM cases");
        await sql.RunAsync("CREATE MATERIALIZED VIEW numbers AS SELECT id, person, word::int AS n FROM cases");
    }

    /// <summary>The receiver takes nothing, so one webhook's changes wait. Its errors quote the payments. The other
    /// webhook cannot convert the events, and makes dead letters of them.</summary>
    private async Task StartWebhooksAsync(HttpTarget receiver)
    {
        var isRefused = false;
        receiver.Respond = (request, response) =>
        {
            response.StatusCode = 502;
            isRefused |= request.Method == "POST";
            return request.Body.Contains("account", StringComparison.Ordinal) ? request.Body : "";
        };
        using var http = new HttpClient();
        foreach (var (name, converter) in new[] { ("waiting", "StringConverter"), ("strict", "JsonConverter") })
        {
            var config = new Dictionary<string, string>
            {
                ["connector.class"] = "io.millrace.connect.http.WebhookSinkConnector",
                ["http.api.url"] = receiver.Url,
                ["topics"] = "events.public.payments,events.public.photos",
                ["key.converter"] = converter,
                ["value.converter"] = converter,
            };
            using var created = await http.PutAsJsonAsync($"http://{_server.Http}/connectors/{name}/config", config);
            Assert.True(created.IsSuccessStatusCode, await created.Content.ReadAsStringAsync());
        }
        await Poll.Until(() => isRefused, () => _server.AllErrors);
    }

    private async Task ChangeAsync(int deleted, int overwritten, int bystander)
    {
        await UpdateAllAsync();
        foreach (var person in new[] { deleted, overwritten }.Where(_ => Draw()).ToList())
            await MoveAsync(person, _keys[person] + 100);
        await AwaitReadersAsync();
        var swaps = !_drawsAll && Draw();
        if (swaps)
            await SwapAsync(deleted, overwritten);
        else if (Draw())
            await _shop.RunAsync($"ALTER TABLE people RENAME TO {_people = "people_renamed"}");
        if (Draw())
            await _shop.RunAsync("DROP TABLE memos");
        await UpdateAllAsync();

        // The swap has hidden the former key. An order that has referred to it may be another's, and stays whole.
        if (swaps && _topicsFollowNames && _keys[deleted] != deleted)
            Doubt(deleted, "orders", ^0);
        if (Draw())
            await MoveAsync(deleted, _keys[deleted] + 200);
        if (_keys[deleted] == deleted + 300 && Draw())
        {
            await MoveAsync(bystander, deleted);

            // A dropped row that refers to the first key can now be either person's, so it need only be named.
            Doubt(deleted, "cases", ^1);
        }
        if (!_hasTopics && _keys[deleted] != deleted)
            Doubt(deleted, "cases", ^0);
        if (Draw())
            await _shop.RunAsync("ALTER TABLE calls RENAME TO calls_renamed");
        await AwaitReadersAsync();
    }

    private async Task SwapAsync(int deleted, int overwritten)
    {
        await _shop.RunAsync("ALTER TABLE people RENAME TO people_aside; ALTER TABLE people_too RENAME TO people;"
            + $"ALTER TABLE people_aside RENAME TO {_people = "people_too"}");
        if (!_topicsFollowNames)
            return;

        // The earlier records, which also show the former keys, are now in the other table's topic.
        foreach (var table in new[] { "people", "cases", "orders" })
            Doubt(deleted, table, ^0);
        Doubt(overwritten, "people", ^0);
    }

    /// <summary>Lets a person's first values in a table stay, if the report names their places.</summary>
    private void Doubt(int person, string table, Index end)
    {
        var early = _planted.FindAll(it => (it.Person, it.Table) == (person, table))[..end];
        _planted.RemoveAll(early.Contains);
        _planted.AddRange(early.Select(it => it with { Table = $"doubtful {table}" }));
    }

    private async Task UpdateAllAsync()
    {
        for (var p = 0; p < People; p++)
        {
            await _shop.RunAsync($"UPDATE {_people} SET word = '{Plant(p, "people")}' WHERE id = {_keys[p]}",
                string.Concat(Referring.Select(it => $"UPDATE {it} SET word = '{Plant(p, it)}' WHERE id = {p};")));
        }
    }

    private async Task MoveAsync(int person, int key)
    {
        await _shop.RunAsync($"UPDATE {_people} SET id = {key} WHERE id = {_keys[person]}");
        _keys[person] = key;
    }

    private async Task ForgetAsync(int deleted, int overwritten)
    {
        _planted.Add((overwritten, "present", "current"));
        await _shop.RunAsync($$"""
            BEGIN;
            SELECT pg_logical_emit_message(true, 'millrace.context', '{"user": "{{Plant(deleted, "context")}}"}');
            DELETE FROM {{_people}} WHERE id = {{_keys[deleted]}};
            COMMIT
            """,
            $"UPDATE orders SET word = '' WHERE id = {deleted}",
            $"UPDATE {_people} SET word = 'current' WHERE id = {_keys[overwritten]}");
        await AwaitReadersAsync();
        var (code, _, errors) =
            await InProcess.Try("", "erase", _people, $"{_keys[overwritten]}", "--past", "--http", _server.Http);
        Assert.True(code == 0 || errors.Contains("lack large values"), errors);
        await _shop.RunAsync(
            $"UPDATE {_people} SET word = '{Plant(overwritten, "people")}' WHERE id = {_keys[overwritten]}",
            $"UPDATE {_people} SET word = 'current', large = large || '' WHERE id = {_keys[overwritten]}");
        await AwaitReadersAsync();
    }

    private async Task AwaitReadersAsync()
    {
        await _server.RunAsync(0, "pipeline", "wait", "main");
        await _server.RunAsync(0, "pipeline", "wait", "events", "--for", "topics");
    }

    /// <summary>Returns the places that the report does not call erased.</summary>
    private async Task<HashSet<string>> EraseAsync(params string[] arguments)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(6));
        await using var command = InProcess.Start(
            ["erase", _people, .. arguments, "--execute", "--timeout", "150s", "-o", "json", "--http", _server.Http]);
        var output = command.Output.ReadToEndAsync(deadline.Token);

        // Readers that get changes store their positions sooner, and the journal's erasure waits for those.
        await Poll.Until(async () =>
        {
            await _shop.RunAsync(string.Concat(Busy.Select(
                it => $"INSERT INTO {it} VALUES (999, NULL, '0'); DELETE FROM {it} WHERE id = 999;")));
            return output.IsCompleted;
        }, () => _server.AllErrors, TimeSpan.FromMinutes(5));
        var code = await command.Exit(deadline.Token);
        Assert.True(code is 0 or 7, command.Errors);
        var places = JsonNode.Parse(await output)!["places"]!.AsArray().OfType<JsonNode>().ToList();
        foreach (var it in places)
            Print($"{it["kind"]} {it["name"]} {it["state"]}: {it["detail"]}");
        Assert.True(code == 0, _server.AllErrors);

        // The lines about keys and readers do not say that values stay.
        return
        [
            .. places.Where(it => $"{it["state"]}" is "beyond_reach" or "due")
                .Where(it => $"{it["kind"]}" is not ("keys" or "readers")).Select(it => $"{it["name"]}"),
        ];
    }

    private List<TopicRecord> ReadTopics() => TopicReader.Read(
        _server.Bootstrap, TopicReader.Topics(_server.Bootstrap, it => !it.StartsWith("__", StringComparison.Ordinal)));

    /// <summary>Those in the tables' topics, because views' topics and journals lose the past of all rows.</summary>
    private List<string> ValuesInTopics(Func<(int Person, string Table, string Value), bool> selects)
    {
        var records = ReadTopics().FindAll(it => it.Topic.Contains(".public."));
        return
        [
            .. from record in records
               from planted in _planted.Where(selects)
               where record.AllText.Contains(planted.Value)
               select $"{record.Topic} {record.Offset} {planted.Value}",
        ];
    }

    /// <summary>A partition's files count as its topic.</summary>
    private async Task<HashSet<string>> PlacesOfAsync(List<string> values)
    {
        var places = ReadTopics().Where(it => values.Exists(it.AllText.Contains)).Select(it => it.Topic).ToHashSet();
        var files = await PlantedValues.FindAsync([_server.Data], values);
        foreach (var file in files.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            var folder = Path.GetFileName(Path.GetDirectoryName(file))!;
            var isOfPartition = int.TryParse(folder.Split('-')[^1], out _);
            places.Add(isOfPartition ? folder[..folder.LastIndexOf('-')] : file);
        }
        var rows = await RowsInTargetAsync();
        places.UnionWith(rows.Where(it => values.Exists(it.Row.Contains)).Select(it => it.Place));
        return places;
    }

    private async Task<List<(string Place, string Row)>> RowsInTargetAsync()
    {
        var rows = new List<(string, string)>();
        foreach (var table in await _copy.LinesAsync("SELECT tablename FROM pg_tables WHERE schemaname = 'public'"))
            rows.AddRange((await _copy.LinesAsync($"TABLE {table}")).Select(row => ($"main: public.{table}", row)));
        return rows;
    }

    private async Task AssertNamedAsync(
        HashSet<string> named, Func<(int Person, string Table, string Value), bool> selects)
    {
        var places = await PlacesOfAsync([.. _planted.Where(selects).Select(it => it.Value)]);
        Assert.Contains("events.public.payments", places);
        Assert.Empty(places.Except(named));
    }

    /// <summary>A refused delete stays, with any old values, because its sink still needs it.</summary>
    private async Task AssertGoneAsync(int person, params string[] tables)
    {
        var refused = ReadTopics().FindAll(it => it.Topic == Letters && it.AllText.Contains("\"op\":\"d\""));
        var values = _planted.Where(it => it.Person == person && tables.Contains(it.Table)).Select(it => it.Value)
            .ToLookup(value => refused.Exists(letter => letter.AllText.Contains(value)));
        Assert.Empty(await PlacesOfAsync([.. values[false]]));
        foreach (var value in values[true])
            Assert.Equal([Letters], await PlacesOfAsync([value]));
    }
}
