using Millrace.Integration.Connect.Sessions;
using Millrace.Shared;
using static System.StringComparison;

namespace Millrace.Integration.Sql;

/// <summary>A source's views have its time zone and its collations, or warn. PostgreSQL is the judge.</summary>
public sealed class MeaningTests(LocalizedPostgres localized) : IClassFixture<LocalizedPostgres>, IAsyncDisposable
{
    private const string Zone = "America/New_York", Differs = "can differ from the source";

    private const string Schema = """
        CREATE EXTENSION citext;
        CREATE DOMAIN positive AS int CHECK (VALUE > 0);
        CREATE COLLATION numbers (provider = icu, locale = 'en-u-kn');
        CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
        CREATE COLLATION japanese (locale = 'ja_JP.UTF-8');
        CREATE TABLE people (id int PRIMARY KEY, name text, swedish varchar(9) COLLATE "sv-x-icu",
          code text COLLATE "C", mail citext, at timestamptz, until timestamp, day date,
          loose text COLLATE caseless DEFAULT 'A', kana text COLLATE japanese, address inet DEFAULT '10.0.0.1',
          spaced varchar(3) DEFAULT 'a ', price money);
        INSERT INTO people (id, at, until, day)
          VALUES (-1, 'infinity', '-infinity', 'infinity'), (-2, '-infinity', 'infinity', '-infinity')
        """;

    private readonly Random _random = new(1);
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-meaning-");
    private MillraceServer _server = null!;
    private SqlOverPort _sql = null!;
    private SqlOverPort _postgres = null!;

    public async ValueTask DisposeAsync()
    {
        foreach (var part in new IAsyncDisposable?[] { _sql, _postgres, _server }.OfType<IAsyncDisposable>())
            await part.DisposeAsync();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("icu", "LOCALE_PROVIDER icu ICU_LOCALE 'en-US'")]
    [InlineData("libc", "LOCALE 'de_DE.UTF-8'")]
    public async Task ViewsEqualTheirDatabaseOrWarn(string database, string locale)
    {
        await StartAsync(database, locale);
        var queries = (await File.ReadAllTextAsync(Checkout.File("tests", "Integration", "Sql", "meaning-views.sql"),
            TestContext.Current.CancellationToken)).Split(';');
        foreach (var (number, query) in queries.Index())
            await _sql.RunAsync($"CREATE MATERIALIZED VIEW v{number} AS {query}");
        await _sql.RunAsync($"CREATE VIEW daily AS {queries[0]}");
        await CompareAsync(queries[0], "TABLE daily");

        await _sql.RunAsync($"SET TIME ZONE '{Zone}'");
        await _postgres.RunAsync($"DELETE FROM people WHERE id % 3 = 0; {Insertion(from: 100)}");
        await _sql.RunAsync("FLUSH");
        foreach (var (number, query) in queries.Index())
        {
            await CompareAsync(query, $"TABLE v{number}");
            await CompareAsync(query, query);
        }
        await SimilarTextsHaveTheSameOrderAsync();
        await DifferencesAreReportedAsync();
        await InfinityReachesTopicsAndSinksAsync(database);
        await SessionsTakeEachSpellingAsync();
    }

    private async Task StartAsync(string database, string locale)
    {
        var postgres = await localized.StartedAsync();
        await postgres.CreateDatabaseAsync(database, $"TEMPLATE template0 {locale}");
        await postgres.SqlAsync(
            database, $"ALTER DATABASE {database} SET timezone = '{Zone}'; {Schema}; {Insertion(from: 1)}");
        _postgres = await SqlOverPort.OpenAsync(postgres.ConnectionString(database));

        // The server has the German locale, and lacks the Japanese.
        Directory.CreateSymbolicLink(Path.Combine(_folder.FullName, "de_DE.UTF-8"), localized.FolderOf("de_DE"));
        var port = FreePort.Next();
        _server = await MillraceServer.StartWithEnvironment(
            $"LOCPATH={_folder.FullName}", $"MILLRACE_SQL_LISTENERS=127.0.0.1:{port}");
        _sql = await SqlOverPort.OpenAsync(port);
        var url = $"postgresql://postgres@127.0.0.1:{postgres.Port}/{database}";
        await _sql.RunAsync($"CREATE SOURCE {database} FROM '{url}' FOR TABLES (people)");
    }

    /// <summary>Around digits, marks and punctuation, glibc's keys and its comparison disagree.</summary>
    private async Task SimilarTextsHaveTheSameOrderAsync()
    {
        string[] alphabets = ["aA1 _", "aé1 \u0301", "a1 中€", "l·1 ", "и\u0306й1 ", "a1 한中"];
        var texts = alphabets.SelectMany(letters => Enumerable.Range(0, 2000)
            .Select(_ => new string(_random.GetItems<char>(letters, _random.Next(8)))));
        var query = "SELECT t, rank() OVER (ORDER BY t) "
            + $"FROM people, unnest(string_to_array('{string.Join(',', texts)}', ',')) t WHERE id = -1";
        Assert.Equal(await _postgres.RunAsync(query), await _sql.RunAsync(query));
    }

    private async Task AMissingCollationIsWrongUntilTheViewOrdersByBytesAsync(string view)
    {
        const string ByBytes = """SELECT max(kana COLLATE "C") FROM people""";
        await UntilAsync(isWrong: true);
        await _sql.RunAsync($"CREATE OR REPLACE MATERIALIZED VIEW {view} AS {ByBytes}");
        await UntilAsync(isWrong: false);
        Assert.Equal(await _postgres.RunAsync(ByBytes), await _sql.RunAsync($"FLUSH; TABLE {view}"));

        Task UntilAsync(bool isWrong) => Poll.Until(async () => isWrong == (await _sql.RunAsync("SHOW FINDINGS"))
            .Exists(row => row.StartsWith($"view|{view}|collation_missing|f", Ordinal)), () => _server.Errors);
    }

    private async Task DifferencesAreReportedAsync()
    {
        await _sql.RunAsync("CREATE TABLE notes (id int PRIMARY KEY)");
        foreach (var (number, (query, warning)) in new[]
        {
            ("SELECT DISTINCT loose FROM people", "can ignore case"),
            ("SELECT id::positive FROM people", "constraints of its domain positive"),
            ("SELECT max(kana) FROM people", "lacks its collation ja_JP"),
            ("SELECT id, price / 3 AS third FROM people", "type money are numeric"),
            ("SELECT max(address) FROM people", "type inet are text"),
            ("SELECT id FROM people WHERE address = '10.0.0.1/32'", "type inet are text"),
            ("SELECT at::date FROM people JOIN notes USING (id)", $"ignores the time zone {Zone}"),
        }.Index())
        {
            await _sql.RunAsync($"CREATE MATERIALIZED VIEW w{number} AS {query}");
            Assert.Contains(warning, _sql.Notices, Ordinal);
            await _sql.RunAsync($"TABLE w{number}");
            Assert.Contains(warning, _sql.Notices, Ordinal);
        }
        await AMissingCollationIsWrongUntilTheViewOrdersByBytesAsync("w2");
        Assert.Contains("which collation", await _sql.FailsAsync("SELECT swedish < code FROM people"), Ordinal);
        Assert.Contains("order of a collation", await _sql.FailsAsync("EXPORT VIEW v1 AS FLINK SQL"), Ordinal);
        Assert.Contains(Zone, string.Concat(await _sql.RunAsync("EXPORT VIEW v0 AS FLINK SQL")), Ordinal);
    }

    private async Task InfinityReachesTopicsAndSinksAsync(string database)
    {
        const string Query = "SELECT id, at, until, day FROM people WHERE id < 0";
        var expected = await _postgres.RunAsync(Query);
        foreach (var (name, format) in new[] { ("plain", "json"), ("typed", "json-with-schema") })
        {
            await _postgres.RunAsync(
                $"CREATE TABLE {name} AS {Query} LIMIT 0; ALTER TABLE {name} ADD PRIMARY KEY (id)");
            await _sql.RunAsync($"CREATE MATERIALIZED VIEW {name} WITH (format = '{format}') AS {Query}");
            await _sql.RunAsync($"""
                CREATE TABLE {name}_topic (id int PRIMARY KEY, at timestamptz, until timestamp, day date)
                  WITH (topic = '{name}');
                CREATE SINK {name}_sink FROM {name} WITH (
                  connector.class = 'io.debezium.connector.jdbc.JdbcSinkConnector', connection.username = 'postgres',
                  connection.url = 'jdbc:postgresql://127.0.0.1:{localized.Postgres.Port}/{database}')
                """);
            await CompareAsync(Query, $"TABLE {name}_topic");
            await Poll.Until(
                async () => expected.SequenceEqual(await _postgres.RunAsync($"TABLE {name}")), () => _server.Errors);
        }
    }

    private async Task SessionsTakeEachSpellingAsync()
    {
        const string Query = "SELECT current_setting('TimeZone'), at, ARRAY[at], at::date FROM people WHERE id < 3";
        foreach (var setting in new[]
        {
            "SET TIME ZONE INTERVAL '+00:00' HOUR TO MINUTE", "SET TIME ZONE INTERVAL '-8' HOUR", "SET TIME ZONE -3.5",
            "SET timezone TO 'gmt+05:30'", "SET timezone = japan", "SELECT set_config('timezone', 'abc5def', false)",
            "BEGIN; SET LOCAL TIME ZONE 'europe/paris'", "COMMIT",
        })
        {
            await CompareAsync(setting, setting);
            await CompareAsync(Query, Query);
        }
        await _sql.RunAsync("SET TIME ZONE LOCAL");
        Assert.Equal(["UTC"], await _sql.RunAsync("SHOW TIME ZONE"));
    }

    private string Insertion(int from)
    {
        return "INSERT INTO people VALUES " + string.Join(", ", Enumerable.Range(from, 60).Select(
            id => $"({id}, {Text()}, {Text()}, {Text()}, left({Text()}, 2), {Time()}, {Time()}, {Time()})"));

        string Text() => RandomExpressions.Text(_random);

        string Time() => RandomExpressions.Time(_random);
    }

    private async Task CompareAsync(string inPostgres, string here)
    {
        var expected = await _postgres.RunAsync(inPostgres);
        var actual = await _sql.RunAsync(here);
        string[] report = [here, .. expected.Except(actual), "but:", .. actual.Except(expected), _sql.Notices];
        Assert.True(expected.SequenceEqual(actual), string.Join('\n', report));
        Assert.DoesNotContain(Differs, _sql.Notices, Ordinal);
    }
}
