using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>The source computes with pgcrypto what the target must have. Each hidden text has "planted".</summary>
public sealed class PseudonymTests(PipelineServers servers) : IClassFixture<PipelineServers>, IDisposable
{
    private const string Key = "0123456789abcdef0123456789abcdef", NextKey = Key + "2";

    private const string Hospital = """
        CREATE TABLE patients (mrn text PRIMARY KEY, name text NOT NULL DEFAULT 'planted' CHECK (name <> 'planted 0'),
          born date, extra jsonb, short text GENERATED ALWAYS AS (left(name, 8)) STORED);
        ALTER TABLE patients ALTER extra SET STORAGE EXTERNAL;
        CREATE TABLE visits (id serial PRIMARY KEY, mrn text REFERENCES patients ON UPDATE CASCADE,
          at timestamptz NOT NULL, ward text, note text);
        INSERT INTO patients VALUES ('planted ä', 'planted Ann', '1961-07-09',
            jsonb_build_object('phone', 'planted', 'large', repeat('x', 9000))),
          ('planted 2', DEFAULT, 'infinity', '{"phone": {"home": "planted"}}'), ('planted 3', DEFAULT, NULL, NULL);
        INSERT INTO visits (mrn, at, ward, note) SELECT mrn, '2026-03-01 10:00:00.123456Z', 'A', 'planted' FROM patients
        """;

    private const string People = """
        CREATE TABLE people (mrn varchar(20) PRIMARY KEY, name text, ward text);
        INSERT INTO people VALUES ('planted 1', 'planted Ann', 'A')
        """;

    private const string Shifted = $"""
        at - interval '24 hours' * (1 + ('x' || left(encode(
          hmac('\xff'::bytea || convert_to(mrn, 'UTF8'), '{Key}'::bytea, 'sha256'), 'hex'), 8))::bit(32)::bigint % 365)
        """;

    private readonly string _name = "p" + Guid.NewGuid().ToString("N")[..8];
    private readonly DirectoryInfo _keys = Directory.CreateTempSubdirectory();

    private string Reference => $"${{file:{_keys.FullName}/key}}";

    public void Dispose() => _keys.Delete(recursive: true);

    [Fact]
    public async Task TheTargetHasOnlyPseudonyms()
    {
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server);
        string[] rules = ["*.mrn:hmac", "patients.name:hmac", "patients.born:year", "visits.id:hmac",
            "patients.extra:mask $.phone", "visits.at:shift by mrn"];
        await pipeline.ReplicateAsync([.. rules.SelectMany(rule => new[] { "--pseudonym", rule }),
            "--pseudonym-key", Reference, "--allow-columns", "patients.*,visits.ward", "--lock", "patients.born"]);
        await RequirePseudonymsAsync(pipeline, "name");
        Assert.Single(await pipeline.Target.LinesAsync("SELECT conname FROM pg_constraint WHERE contype = 'f'"));

        await pipeline.Source.RunAsync("UPDATE patients SET born = '1999-12-31' WHERE mrn = 'planted ä'",
            "UPDATE patients SET mrn = 'planted 1' WHERE mrn = 'planted ä'", "DELETE FROM visits WHERE id = 3",
            "ALTER TABLE visits ADD later text DEFAULT 'planted'; UPDATE visits SET ward = 'B'");
        await RequirePseudonymsAsync(pipeline, "name");

        await pipeline.Target.RunAsync("UPDATE patients SET name = 'damaged'");
        await pipeline.CommandAsync(1, "verify");
        await pipeline.CommandAsync(0, "verify", "--repair");
        await RequirePseudonymsAsync(pipeline, "name");

        await pipeline.Source.RunAsync("ALTER TABLE patients RENAME name TO who; UPDATE patients SET who = who || '!'");
        Assert.DoesNotContain("planted", await pipeline.UntilFailedAsync("has become public.patients.who"));
        await RequireNothingPlantedAsync(pipeline);
        await pipeline.CommandAsync(0, "alter", "--pseudonym", "patients.who:hmac");
        await RequirePseudonymsAsync(pipeline, "who");

        Assert.Contains("hides values", await pipeline.CommandAsync(1, "cutover"));
        Assert.Contains("is locked", await pipeline.CommandAsync(
            2, "alter", "--remove-pseudonym", "patients.born", "--unlock", "patients.born"));
        await pipeline.CommandAsync(0, "alter", "--unlock", "patients.born");
        Assert.Contains("publishes the clear values of patients.born",
            await pipeline.CommandAsync(0, "alter", "--remove-pseudonym", "patients.born"));
        await pipeline.CommandAsync(0, "verify");
        Assert.Single(await pipeline.Target.LinesAsync("SELECT 1 FROM patients WHERE born = '1999-12-31'"));

        await pipeline.Source.RunAsync("TRUNCATE visits");
        await pipeline.CommandAsync(0, "verify");
        Assert.Empty(await pipeline.Target.LinesAsync("TABLE visits"));
        await pipeline.Target.RunAsync("INSERT INTO visits (id, at) VALUES ('extra', now())");
        await pipeline.CommandAsync(1, "verify");
    }

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task AFilledTableLosesItsEarlierValues(string product)
    {
        await using var mysql = product == "mysql" ? await PrivateMySql.LeaseAsync(product) : null;
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server, People);
        var target = pipeline.Target;
        if (mysql is not null)
        {
            target = await TestDatabase.CreateAsync(mysql, _name);
            pipeline.TargetUrl = target.Url;
        }
        await pipeline.ReplicateAsync("--name", _name, "--allow-drops");

        await AddRulesAndChangeKeyAsync(pipeline, () => target.ContentsAsync(withDdl: false));

        var saved = TopicReader.Read(server.Bootstrap, [$"{_name}-millrace-removed"]);
        Assert.NotEmpty(saved);
        Assert.All(saved, row => Assert.Equal("""{"ward":"A"}""", row.Value));
    }

    [Fact]
    public async Task EqualValuesGetOnePseudonym()
    {
        const string Rows = """
            INSERT INTO forms VALUES
              ('Planted Ä', 'a  ', '10.0.0.1', 2.500, '{a,"b c",NULL,"null","","\"\\"}', '\xff00', '2026-03-01'),
              ('planted', '', '::1/64', 'NaN', '[0:1]={a,b}', '', '2026-03-01'),
              ('PLANTED 3', ' a', '::1', 100, '{}', NULL, NULL), ('4', NULL, NULL, -0.00, '{{a},{b}}', NULL, NULL)
            """;
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server, $"""
            CREATE EXTENSION citext; CREATE TABLE forms (mrn citext PRIMARY KEY, code char(5), ip inet, fee numeric,
              tags text[], photo bytea, at timestamptz); {Rows}
            """);
        string[] columns = ["mrn", "code", "ip", "fee", "tags", "photo"], texts = [.. columns];
        (texts[0], texts[3]) = ("lower(mrn::text)", "trim_scale(fee)");
        var expected = $"{string.Join(", ", texts.Select(it => Hmac(it)))}, {Shifted.Replace("mrn", texts[0])}";
        await pipeline.ReplicateAsync([.. columns.SelectMany(it => new[] { "--pseudonym", $"*.{it}:hmac" }),
            "--pseudonym", "forms.at:shift by mrn", "--pseudonym-key", Reference]);
        await RequireAsync("forms", expected);

        await pipeline.Source.RunAsync("DELETE FROM forms", Rows, "UPDATE forms SET mrn = upper(mrn::text)");
        await RequireAsync("forms", expected);

        await pipeline.Source.RunAsync($"""
            CREATE TABLE later (mrn citext PRIMARY KEY); INSERT INTO later VALUES ('A');
            ALTER TABLE later OWNER TO {_name}
            """);
        await pipeline.UntilFailedAsync("which no command has seen");
        Assert.Contains("--pseudonym \"*.mrn:hmac\"", await pipeline.CommandAsync(1, "status"));
        await pipeline.CommandAsync(0, "alter", "--pseudonym", "*.mrn:hmac");
        await RequireAsync("later", Hmac(texts[0]));

        async Task RequireAsync(string table, string values)
        {
            await pipeline.CommandAsync(0, "verify");
            Assert.Equal(await pipeline.Source.LinesAsync($"SELECT ROW({values})::text FROM {table} ORDER BY 1"),
                await pipeline.Target.LinesAsync($"SELECT t::text FROM {table} t ORDER BY 1"));
        }
    }

    /// <summary>After the backlog the table has a column of each former name, so only the statements show the rename.
    /// </summary>
    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task ARenameInMySqlLetsNoValueThrough(string product)
    {
        await using var mysql = await PrivateMySql.LeaseAsync(product);
        await using var server = await StartAsync();
        var source = await TestDatabase.CreateAsync(mysql, _name);
        var target = await TestDatabase.CreateAsync(mysql, $"{_name}_copy");
        await source.RunAsync(
            "CREATE TABLE people (id int AUTO_INCREMENT PRIMARY KEY, name varchar(20) DEFAULT 'planted', ward int)",
            "INSERT INTO people (ward) VALUES (1)");
        await using var pipeline = new TestPipeline(server, _name, source, target);
        await pipeline.ReplicateAsync("--pseudonym", "*.name:hmac", "--pseudonym", "people.id:hmac",
            "--pseudonym-key", Reference, "--allow-drops");

        await pipeline.CommandAsync(0, "pause");
        await source.RunAsync("ALTER TABLE people MODIFY name varchar(30) DEFAULT 'planted 2' AFTER ward",
            "ALTER TABLE people CHANGE name who varchar(30) FIRST", "RENAME TABLE people TO away",
            "ALTER TABLE away ADD name text", "INSERT INTO away (who, name) VALUES ('planted 3', 'planted 4')",
            "RENAME TABLE away TO people");
        await pipeline.CommandAsync(0, "resume");

        Assert.DoesNotContain("planted", await pipeline.UntilFailedAsync($"has become {_name}.people.who"));
        Assert.DoesNotContain("planted", await target.ContentsAsync(withDdl: true));
        await pipeline.CommandAsync(0, "alter", "--pseudonym", "people.who:hmac");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["64", "64"], await target.LinesAsync("SELECT length(who) FROM people"));
        Assert.DoesNotContain("planted", await target.ContentsAsync(withDdl: true));
    }

    [Fact]
    public async Task AStreamHasPseudonymsByWhichAnErasureFindsItsEvents()
    {
        await using var server = await StartAsync(
            "--set", "log.cleaner.backoff.ms=200", "--set", "log.segment.delete.delay.ms=1000");
        await using var pipeline = await PipelineAsync(server, People);
        string[] stream = ["stream", pipeline.SourceUrl, "--name", _name, "--pseudonym", "people.mrn:hmac",
            "--pseudonym-key", Reference];
        var topic = $"{_name}.public.people";
        Assert.Contains("--compatibility 0.7", await server.RunAsync(2, [.. stream, "--compatibility", "0.6"]));
        await server.RunAsync(0, stream);
        await pipeline.CommandAsync(0, "verify");
        Assert.Contains(Assert.Single(await pipeline.Source.LinesAsync($"SELECT {Hmac("mrn")} FROM people")), Events());

        await pipeline.CommandAsync(0, "alter", "--pseudonym", "people.ward:hmac");
        await pipeline.UntilStatusAsync($"topic delete {topic}");
        await pipeline.CommandAsync(0, "alter", "--accept", "values_in_target:public.people");
        await pipeline.Source.RunAsync("DELETE FROM people");
        await pipeline.CommandAsync(0, "verify");
        Assert.DoesNotContain("planted 1", Events());
        Assert.Contains("planted Ann", Events());

        await server.RunAsync(0, "erase", "people", "planted 1", "--execute");
        Assert.DoesNotContain("planted", Events());

        string Events() => string.Join('\n', TopicReader.Read(server.Bootstrap, [topic]).Select(it => it.AllText));
    }

    [Fact]
    public async Task AFilledRedisLosesItsEarlierValues()
    {
        await using var redis = await StoreTarget.StartAsync(new RedisTarget());
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server, People);
        pipeline.TargetUrl = $"redis://127.0.0.1:{redis.Port}";
        await pipeline.ReplicateAsync("--name", _name);

        await AddRulesAndChangeKeyAsync(pipeline, () => Task.FromResult(Contents()));

        Assert.DoesNotContain("millrace-removed", await pipeline.CommandAsync(0, "status"));

        string Contents() => string.Join(' ', redis.Server.Keys(pattern: "people:*")
            .Select(key => $"{key} {string.Join(' ', redis.Database.HashGetAll(key))}"));
    }

    [Fact]
    public async Task AnArchiveReportsItsEarlierValues()
    {
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server, People);
        await pipeline.ReplicateAsync();
        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}/config",
            new Dictionary<string, string> { ["delete.enabled"] = "false" });
        await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}?wait=true");

        await pipeline.CommandAsync(0, "alter", "--pseudonym", "people.mrn:hmac", "--pseudonym-key", Reference);

        await pipeline.UntilStatusAsync("keeps rows of public.people that no copy replaces");
    }

    [Fact]
    public async Task AnErasureFindsAHistoryByItsPseudonyms()
    {
        // The command waits for the cleaner, and until the replaced files are deleted.
        await using var server = await StartAsync(
            "--set", "log.cleaner.backoff.ms=200", "--set", "log.segment.delete.delay.ms=1000");
        await using var pipeline = await PipelineAsync(server, People);
        await pipeline.ReplicateAsync(
            "--mode", "people=history", "--pseudonym", "people.mrn:hmac", "--pseudonym-key", Reference);
        await pipeline.Source.RunAsync("DELETE FROM people");
        await pipeline.CommandAsync(0, "verify");
        Assert.NotEmpty(await pipeline.Target.LinesAsync("TABLE people"));

        // The command refuses until the table's topic has the delete too.
        string[] erase = ["erase", "people", "planted 1", "--execute", "--http", server.Http];
        var report = "";
        await Poll.Until(async () =>
        {
            report = $"{await Commands.InProcess.Try("", erase)}";
            return await pipeline.Target.LinesAsync("TABLE people") is [];
        }, () => report);
    }

    [Fact]
    public async Task SqlHashesWithASecretAndNeverShowsIt()
    {
        await using var server = await StartAsync();
        await using var pipeline = await PipelineAsync(server);
        var expected = Assert.Single(await pipeline.Source.LinesAsync($"SELECT {Hmac("'Ann'")}"));
        var query = $"SELECT encode(hmac(name, secret('{Reference}'), 'sha256'), 'hex') AS person FROM people";
        await SqlAsync(succeeds: true, "CREATE STREAM people (name text); INSERT INTO people VALUES ('Ann'); "
            + $"CREATE MATERIALIZED VIEW cohort AS {query}; FLUSH");

        Assert.Contains(expected, await SqlAsync(succeeds: true, $"SELECT {Hmac("'Ann'")}"));
        Assert.Contains(expected, await SqlAsync(succeeds: true, "SELECT person FROM cohort"));
        Assert.DoesNotContain(Key, await SqlAsync(succeeds: true, $"EXPLAIN {query}"));
        Assert.DoesNotContain(Key, await pipeline.SendAsync(HttpMethod.Get, "manifest"));
        Assert.Contains("as the key of hmac", await SqlAsync(succeeds: false, $"SELECT secret('{Reference}')"));
        Assert.Contains("cannot be read", await SqlAsync(succeeds: false, query.Replace("/key}", "/missing}")));

        async Task<string> SqlAsync(bool succeeds, string sql)
        {
            using var http = new HttpClient();
            using var body = new StringContent(sql);
            var cancellation = TestContext.Current.CancellationToken;
            using var response = await http.PostAsync(new Uri($"http://{server.Http}/sql"), body, cancellation);
            var text = await response.Content.ReadAsStringAsync(cancellation);
            Assert.True(response.IsSuccessStatusCode == succeeds, $"{sql}: {text}");
            return text;
        }
    }

    private static string Hmac(string value, string key = Key) =>
        $"encode(hmac({value}::text, '{key}', 'sha256'), 'hex')";

    private static async Task RequirePseudonymsAsync(TestPipeline pipeline, string name)
    {
        await pipeline.CommandAsync(0, "verify");
        await RequireAsync("patients", $"{Hmac("mrn")}, {Hmac(name)}, date_trunc('year', born)::date, "
            + """jsonb_set(extra, '{phone}', '"***"')""");
        await RequireAsync("visits", $"{Hmac("id")}, {Hmac("mrn")}, {Shifted}, ward");
        await RequireNothingPlantedAsync(pipeline);

        async Task RequireAsync(string table, string columns) => Assert.Equal(
            await pipeline.Source.LinesAsync($"SELECT ROW({columns})::text FROM {table} ORDER BY 1"),
            await pipeline.Target.LinesAsync($"SELECT t::text FROM {table} t ORDER BY 1"));
    }

    private static async Task RequireNothingPlantedAsync(TestPipeline pipeline)
    {
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: true));
        Assert.Empty(await pipeline.Target.LinesAsync(
            "SELECT t::text FROM millrace_pipelines t WHERE t::text LIKE '%planted%'"));
    }

    private async Task AddRulesAndChangeKeyAsync(TestPipeline pipeline, Func<Task<string>> readTarget)
    {
        await RequireAsync("planted Ann", former: Key);
        var first = Assert.Single(await pipeline.Source.LinesAsync($"SELECT {Hmac("mrn")} FROM people"));
        var next = Assert.Single(await pipeline.Source.LinesAsync($"SELECT {Hmac("mrn", NextKey)} FROM people"));

        await pipeline.CommandAsync(
            0, "alter", "--pseudonym", "*.mrn:hmac", "--pseudonym-key", Reference, "--allow-columns", "people.ward");
        await RequireAsync(first, former: "planted");

        await pipeline.CommandAsync(0, "alter", "--pseudonym-key", Reference.Replace("/key}", "/next}"));
        await RequireAsync(next, former: first);

        async Task RequireAsync(string wanted, string former)
        {
            await pipeline.CommandAsync(0, "verify");
            var found = await readTarget();
            Assert.True(found.Contains(wanted) && !found.Contains(former), $"{wanted} must replace {former}: {found}");
        }
    }

    private Task<MillraceServer> StartAsync(params string[] options)
    {
        File.WriteAllText(Path.Combine(_keys.FullName, "next"), NextKey);
        File.WriteAllText(Path.Combine(_keys.FullName, "key"), Key + "\n");
        return MillraceServer.Start([.. options, "--set", "config.providers=file",
            "--set", $"config.providers.file.param.allowed.paths={_keys.FullName}"]);
    }

    private async Task<TestPipeline> PipelineAsync(MillraceServer server, string tables = Hospital)
    {
        var postgres = await servers.PostgresAsync();
        var source = await TestDatabase.CreateAsync(postgres, _name);
        var target = await TestDatabase.CreateAsync(postgres, $"{_name}_copy");
        await source.RunAsync(
            $"CREATE ROLE {_name} LOGIN REPLICATION; GRANT SET ON PARAMETER session_replication_role TO {_name}; "
            + $"ALTER DATABASE {_name} OWNER TO {_name}; ALTER DATABASE {_name}_copy OWNER TO {_name}",
            $"CREATE EXTENSION pgcrypto; SET LOCAL ROLE {_name}; {tables}");
        return new TestPipeline(server, _name, source, target)
        {
            SourceUrl = $"postgresql://{_name}@{source.Url.Split('@')[1]}",
            TargetUrl = $"postgresql://{_name}@{target.Url.Split('@')[1]}",
        };
    }
}
