using System.Text.Json.Nodes;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Sinks.Jdbc;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>Each hidden text has "planted". The fixes are run as the status gives them.</summary>
public sealed class HiddenValueTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Leak = "hidden_values_shown", Withheld = "column_withheld";

    private static readonly string[] Cards =
    [
        "CREATE TABLE people (id int PRIMARY KEY, card varchar(20) UNIQUE)",
        "CREATE TABLE claims (id int PRIMARY KEY, holder varchar(20), FOREIGN KEY (holder) REFERENCES people (card))",
        "CREATE TABLE notes (id int PRIMARY KEY, about varchar(20))",
        "INSERT INTO people VALUES (1, 'planted')", "INSERT INTO claims VALUES (1, 'planted')",
    ];

    private static readonly string[] Patients =
    [
        "CREATE TABLE patients (id int PRIMARY KEY, mrn text, ward text)",
        "INSERT INTO patients VALUES (1, 'planted 1', 'A'), (2, 'planted 2', 'B')",
    ];

    private readonly string _name = "h" + Guid.NewGuid().ToString("N")[..8];

    [Theory]
    [InlineData("postgresql")]
    [InlineData("mysql")]
    public async Task AForeignKeyToAMaskedColumnIsReported(string product)
    {
        await using var mysql = product == "mysql" ? await PrivateMySql.LeaseAsync(product) : null;
        await using var pipeline = await PipelineAsync(Cards, mysql);
        string[] options = ["--mask", "people.card", "--allow-drops"];

        Assert.Contains("claims.holder", await pipeline.ReplicateAsync([.. options, "--dry-run"]));
        Assert.Contains("claims.holder", await pipeline.ReplicateAsync(options));
        await FixAsync(pipeline, Leak, "claims.holder");
        await pipeline.CommandAsync(0, "verify");
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: false));

        await pipeline.Source.RunAsync("ALTER TABLE notes ADD FOREIGN KEY (about) REFERENCES people (card)");
        await FixAsync(pipeline, Leak, "notes.about");
        await pipeline.Source.RunAsync("INSERT INTO notes VALUES (1, 'planted')");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["***"], await pipeline.Target.LinesAsync("SELECT about FROM notes"));
    }

    [Theory]
    [InlineData("0.6")]
    [InlineData("0.7")]
    public async Task AStreamReportsALaterForeignKey(string defaults)
    {
        var server = await servers.MillraceAsync();
        await using var pipeline = await PipelineAsync(Cards);
        await server.RunAsync(0, "stream", pipeline.SourceUrl, "--name", _name, "--compatibility", defaults,
            "--mask", "people.card,claims.holder");

        await pipeline.Source.RunAsync("ALTER TABLE notes ADD FOREIGN KEY (about) REFERENCES people (card)");
        await FixAsync(pipeline, Leak, "notes.about");
        await pipeline.Source.RunAsync("INSERT INTO notes VALUES (1, 'planted')");

        await pipeline.CommandAsync(0, "wait");
        var topic = $"{_name}.public.notes";
        Assert.Contains("***", Assert.Single(TopicReader.Read(server.Bootstrap, [topic])).Value);
    }

    [Fact]
    public async Task EachReaderOfACaptureIsSearchedWithItsOwnMasks()
    {
        await using var server = await MillraceServer.Start();
        await using var pipeline = await PipelineAsync(Cards, server: server);
        await pipeline.ReplicateAsync("--compatibility", "0.7");
        var create = $"CREATE SOURCE cards FROM '{pipeline.SourceUrl}' FOR ALL TABLES WITH (compatibility = '0.7', ";
        Assert.Contains("claims.holder", await SqlAsync(create + "mask = 'people.card')", succeeds: false));
        await SqlAsync(create + "mask = 'people.card,claims.holder')");

        await pipeline.Source.RunAsync("ALTER TABLE notes ADD FOREIGN KEY (about) REFERENCES people (card)");

        const string Fix = "ALTER SOURCE \"cards\" SET (mask = 'public.notes.about')";
        await Poll.Until(() => server.Errors.Contains(Fix), () => server.Errors);
        Assert.DoesNotContain(Leak, await pipeline.SendAsync(HttpMethod.Get, $"pipelines/{_name}"));
        await SqlAsync(Fix);

        async Task<string> SqlAsync(string sql, bool succeeds = true)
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

    [Fact]
    public async Task TheNewDefaultsRefuseALeakThroughATableThatIsLeftOut()
    {
        var server = await servers.MillraceAsync();
        await using var pipeline = await PipelineAsync(
        [
            Cards[0], "CREATE TABLE wallets (card varchar(20) PRIMARY KEY REFERENCES people (card))",
            "CREATE TABLE claims (id int PRIMARY KEY, holder varchar(20) REFERENCES wallets)",
        ]);
        string[] replicate = ["replicate", pipeline.SourceUrl, pipeline.TargetUrl, "--compatibility", "0.7",
            "--mask", "people.card"];

        Assert.Contains("--exclude public.wallets", await server.RunAsync(2, replicate));
        Assert.Contains($"--accept {Leak}:public.claims",
            await server.RunAsync(2, [.. replicate, "--exclude", "public.wallets"]));
        await server.RunAsync(0, [.. replicate, "--exclude", "public.wallets", "--accept", $"{Leak}:public.claims"]);
    }

    [Fact]
    public async Task ANewColumnIsWithheldUntilTheUserDecides()
    {
        await using var pipeline = await PipelineAsync(Patients);
        await pipeline.ReplicateAsync("--compatibility", "0.7", "--pseudonym", "patients.mrn:hmac");

        await pipeline.Source.RunAsync(
            "ALTER TABLE patients ADD bed text DEFAULT 'door'; UPDATE patients SET bed = 'window', ward = 'C'");
        await FindingAsync(pipeline, Withheld, "patients.bed");
        await pipeline.CommandAsync(0, "pause");
        await pipeline.Source.RunAsync("ALTER TABLE patients ADD phone text DEFAULT 'planted'");
        await pipeline.CommandAsync(0, "resume");
        await FindingAsync(pipeline, Withheld, "patients.phone");
        await pipeline.CommandAsync(0, "resync", "--wait");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["id mrn ward"], await ColumnsAsync(pipeline));
        Assert.Matches($"in pipeline {_name}, .*patients.bed.* would publish that column",
            await (await servers.MillraceAsync()).RunAsync(0, "export"));

        await FixAsync(pipeline, Withheld, "patients.bed");
        await FixAsync(pipeline, Withheld, "patients.phone", command: 1);
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["C window 64", "C window 64"],
            await pipeline.Target.LinesAsync("SELECT concat_ws(' ', ward, bed, length(phone)) FROM patients"));
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: true));

        await pipeline.Source.RunAsync("ALTER TABLE patients RENAME ward TO unit; UPDATE patients SET unit = 'D'");
        await pipeline.UntilFailedAsync("patients.unit");
        Assert.Equal(["bed id mrn phone ward"], await ColumnsAsync(pipeline));
        await FixAsync(pipeline, "table_refused", "patients.unit");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["D", "D"], await pipeline.Target.LinesAsync("SELECT unit FROM patients"));
    }

    [Fact]
    public async Task AHistoryAndALaterTableWithholdTheirNewColumns()
    {
        await using var pipeline = await PipelineAsync(Patients);
        await pipeline.ReplicateAsync(
            "--compatibility", "0.7", "--pseudonym", "*.mrn:hmac", "--mode", "patients=history");
        await pipeline.Source.RunAsync("CREATE TABLE visits (id int PRIMARY KEY, mrn text, reason text)");
        await FixAsync(pipeline, "new_columns_published", "visits");

        await pipeline.Source.RunAsync("ALTER TABLE patients ADD bed text DEFAULT 'door'",
            "ALTER TABLE visits ADD note text", "INSERT INTO visits VALUES (1, 'planted 1', 'flu', 'planted')");
        await FixAsync(pipeline, Withheld, "visits.note", command: 2);
        await FixAsync(pipeline, Withheld, "patients.bed");

        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["door", "door"], await pipeline.Target.LinesAsync("SELECT bed FROM patients WHERE _current"));
        Assert.Equal(["flu"], await pipeline.Target.LinesAsync("SELECT reason FROM visits"));
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: true));
    }

    [Theory]
    [InlineData("--pseudonym", "claims.holder:hmac", "people.card")]
    [InlineData("--exclude-columns", "people.card", "claims.holder")]
    [InlineData("--allow-columns", "people.id,claims.*,notes.*", "claims.holder")]
    public async Task EveryRuleThatHidesIsSearched(string option, string value, string shown)
    {
        await using var pipeline = await PipelineAsync(Cards);
        var defaults = option == "--pseudonym" ? "0.7" : "0.6";

        Assert.Contains(shown, await pipeline.ReplicateAsync(option, value, "--compatibility", defaults));
        await FixAsync(pipeline, Leak, shown);

        await pipeline.CommandAsync(0, "verify");
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: false));
    }

    /// <summary>A filter's column can have no mask, and a written history can get no pseudonym.</summary>
    [Theory]
    [InlineData("--mask people.card", "--where", "claims:holder <> ''", "claims.holder")]
    [InlineData("--pseudonym claims.holder:hmac", "--mode", "people=history", "people.card")]
    public async Task TheFixOfALeakFitsTheOtherRules(string hiding, string option, string value, string shown)
    {
        await using var pipeline = await PipelineAsync(Cards[..3]);
        var defaults = option == "--mode" ? "0.7" : "0.6";
        await pipeline.ReplicateAsync([.. hiding.Split(' '), option, value, "--compatibility", defaults]);

        await FixAsync(pipeline, Leak, shown);

        await pipeline.Source.RunAsync(Cards[3..]);
        await pipeline.CommandAsync(0, "verify");
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: false));
    }

    [Fact]
    public async Task AColumnThatWasGeneratedFromAMaskedOneIsNotPublished()
    {
        await using var pipeline = await PipelineAsync(
            [.. Patients, "ALTER TABLE patients ADD code text GENERATED ALWAYS AS (lower(mrn)) STORED"]);
        await pipeline.ReplicateAsync("--mask", "patients.mrn");

        await pipeline.Source.RunAsync(
            "ALTER TABLE patients ALTER code DROP EXPRESSION; UPDATE patients SET ward = 'C'");

        await pipeline.UntilFailedAsync("--mask public.patients.code");
        await pipeline.CommandAsync(0, "alter", "--mask", "public.patients.code");
        await pipeline.CommandAsync(0, "verify");
        Assert.DoesNotContain("planted", await pipeline.Target.ContentsAsync(withDdl: false));
    }

    [Fact]
    public async Task AKeyThatMillraceHasMadeIsKeptAndNeverReplaced()
    {
        await using var server = await MillraceServer.Start();
        await using var pipeline = await PipelineAsync(Patients, server: server);
        string[] replicate = ["replicate", pipeline.SourceUrl, pipeline.TargetUrl, "--pseudonym", "patients.mrn:hmac"];
        Assert.Contains("--pseudonym-key", await server.RunAsync(2, replicate));
        replicate = [.. replicate, "--compatibility", "0.7"];
        await server.RunAsync(0, replicate);

        await server.Kill();
        await server.StartAgain();
        await server.RunAsync(0, replicate);
        await pipeline.Source.RunAsync("INSERT INTO patients VALUES (3, 'planted 1', 'C')");
        await pipeline.CommandAsync(0, "verify");
        Assert.Equal(["2"], await pipeline.Target.LinesAsync("SELECT count(DISTINCT mrn) FROM patients"));
        Assert.DoesNotMatch("[0-9a-fA-F]{64}", await pipeline.SendAsync(HttpMethod.Get, $"connectors/{_name}/config"));

        await pipeline.SendAsync(HttpMethod.Patch, $"connectors/{_name}/config",
            new Dictionary<string, string?> { ["pipeline.pseudonym.own.secret"] = null });
        await pipeline.UntilFailedAsync("has lost the key");
        Assert.Contains("has lost the key", await pipeline.CommandAsync(2, "alter", "--pseudonym", "*.ward:hmac"));

        await using var other = await MillraceServer.Start();
        Assert.Contains("key that Millrace has made", await other.RunAsync(2, [.. replicate, "--name", _name]));
    }

    private static Task<List<string>> ColumnsAsync(TestPipeline pipeline) => pipeline.Target.LinesAsync(
        "SELECT string_agg(column_name, ' ' ORDER BY column_name) FROM information_schema.columns "
        + "WHERE table_name = 'patients'");

    private static JsonNode? Find(string status, string code, string column) =>
        JsonNode.Parse(status)!["findings"]!.AsArray().FirstOrDefault(
            it => (string?)it!["name"] == code && $"{it!["problem"]}".Contains(column, StringComparison.Ordinal));

    private static async Task<JsonNode> FindingAsync(TestPipeline pipeline, string code, string column) => Find(
        await pipeline.UntilAsync(it => Task.FromResult(Find(it, code, column) is not null), () => $"{code} {column}"),
        code, column)!;

    /// <summary>Waits for a finding, runs one of its commands, and waits until the finding has ended.</summary>
    private async Task FixAsync(TestPipeline pipeline, string code, string column, int command = 0)
    {
        var fix = (await FindingAsync(pipeline, code, column))["commands"]![command]!;
        Assert.Equal(_name, (string?)fix["pipeline"]);
        await pipeline.CommandAsync(0, $"{fix["verb"]}",
            [.. fix["options"]!.AsArray().SelectMany(it => new[] { $"{it!["name"]}", $"{it["value"]}" })]);
        await pipeline.UntilAsync(
            it => Task.FromResult(Find(it, code, column) is null && it.Contains("\"following\"")), () => $"no {code}");
    }

    private async Task<TestPipeline> PipelineAsync(
        string[] tables, PrivateMySql? mysql = null, MillraceServer? server = null)
    {
        var postgres = await servers.PostgresAsync();
        var source = mysql is null ? await TestDatabase.CreateAsync(postgres, _name)
            : await TestDatabase.CreateAsync(mysql, _name);
        var target = await TestDatabase.CreateAsync(postgres, $"{_name}_copy");
        await source.RunAsync(tables);
        return new TestPipeline(server ?? await servers.MillraceAsync(), _name, source, target);
    }
}
