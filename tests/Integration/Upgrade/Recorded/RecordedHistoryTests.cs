using System.Text.Json.Nodes;
using Millrace.Integration.Migrations;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A history that a release has begun continues exactly, although the release was killed in the middle of a backlog.
/// ClickHouse is then ahead of its checkpoint, so this build reads changes again that the release has written.
/// </summary>
public sealed class RecordedHistoryTests : IAsyncDisposable
{
    private const int PostgresPort = 11_508, ClickHousePort = 11_518;

    /// <summary>The last steps that the checkpoints, ClickHouse, the journal and the source have in the archive.
    /// </summary>
    private const int Checkpointed = 10, Written = 20, Captured = 25, Committed = 30;

    private const int LastStep = 35;
    private const string Source = "clinic", Research = "research", Lake = "lake";

    /// <summary>The release writes tables with a mode after the mirrors, so the last table needs a mode too.</summary>
    private const string Rules = """
        "tables": ["patients", "beds", "doses", "steps"], "mode": ["patients=history", "steps=soft-delete"],
        "pseudonym": ["patients.mrn:hmac", "patients.born:year"], "pseudonym_key": "${env:CLINIC_KEY}",
        "where": ["beds:free = 1"], "no_topics": true
        """;

    private const string VersionsInPostgres = """
        SELECT mrn, born, fee, md5(report), step, _deleted::text, _current::text, _uncertain::text,
          CASE WHEN _uncertain THEN 0 ELSE (extract(epoch FROM _valid_from) * 1e6)::bigint END,
          (extract(epoch FROM _valid_to) * 1e6)::bigint
        FROM patients
        """;

    private const string VersionsInClickHouse = """
        SELECT mrn, born, fee, lower(hex(MD5(report))), step, _deleted, _current, _uncertain,
          if(_uncertain, 0, toUnixTimestamp64Micro(_valid_from)), toUnixTimestamp64Micro(_valid_to)
        FROM patients FINAL
        """;

    private const string LastSteps = """
        SELECT (SELECT max(step) FROM patients), (SELECT max(step) FROM beds), (SELECT max(step) FROM doses),
          (SELECT max(step) FROM steps)
        """;

    private static readonly string AheadOfCheckpoint = $"{Written}|{Written}|{Written}|{Checkpointed}";
    private static readonly string[] Pipelines = [Research, Lake];

    private readonly RecordedPostgres _postgres = new(PostgresPort) { Settings = "track_commit_timestamp=on" };
    private readonly RecordedClickHouse _clickHouse = new(ClickHousePort);

    private TestDatabase Database => _postgres.Database(Source);

    private TestDatabase Copy => _postgres.Database(Shops.CopyName(Research));

    private Clinic Clinic => new(Database);

    public async ValueTask DisposeAsync()
    {
        await _clickHouse.DisposeAsync();
        await _postgres.DisposeAsync();
    }

    [Theory]
    [InlineData(5)]
    public async Task AHistoryContinuesInTheMiddleOfABacklog(int format)
    {
        using var recording = await Recording.OpenAsync(format, "history", RecordAsync);
        await Task.WhenAll(_postgres.StartFromAsync(recording), _clickHouse.StartFromAsync(recording));
        Assert.Equal([$"{Checkpointed}"], await Copy.LinesAsync("SELECT max(step) FROM patients"));
        Assert.Equal([AheadOfCheckpoint], await _clickHouse.LinesAsync(LastSteps));

        await using var server = await StartAsync(recording);
        await UntilReadAsync(server);
        await Clinic.StepToAsync(LastStep);
        await UntilReadAsync(server);

        var versions = await Clinic.VersionsAsync();
        Assert.Equal(versions, await Copy.LinesAsync(VersionsInPostgres));
        Assert.Equal(versions, await _clickHouse.LinesAsync(VersionsInClickHouse));
        var beds = await Database.LinesAsync("SELECT * FROM beds WHERE free = 1");
        Assert.Equal(beds, await Copy.LinesAsync("TABLE beds"));
        Assert.Equal(beds, await _clickHouse.LinesAsync("SELECT id, free, step FROM beds FINAL"));
        var doses = await Database.LinesAsync("TABLE doses");
        Assert.Equal(doses, await Copy.LinesAsync("TABLE doses"));
        Assert.Equal(doses, await _clickHouse.LinesAsync("SELECT amount, step FROM doses FINAL"));

        // A copy would hide a wrong replay of a mirror. It numbers the rows, and a change names its journal.
        Assert.Empty(await _clickHouse.LinesAsync(
            $"SELECT step FROM doses FINAL WHERE step > {Clinic.CopiedSteps} AND _row_id NOT LIKE '%-%'"));
    }

    /// <summary>Has databases of its own, because the test then starts from the archive.</summary>
    private static async Task RecordAsync(Recording recording)
    {
        await using var release = new RecordedHistoryTests();
        await release._postgres.StartEmptyAsync();
        await release._clickHouse.StartEmptyAsync();
        await using (var server = await StartAsync(recording))
        {
            await release.BeginAsync(server);
            await release.KillInBacklogAsync(server);
        }
        await release.Clinic.StepToAsync(Committed);
        await release._clickHouse.SaveAsync(recording);
        await release._postgres.SaveAsync(recording);
    }

    private static Task<MillraceServer> StartAsync(Recording recording)
    {
        recording.Variables.AddRange(
        [
            $"CLINIC_KEY={Clinic.Key}", "MILLRACE_CONFIG_PROVIDERS=env",
            "MILLRACE_CONFIG_PROVIDERS_ENV_PARAM_ALLOWLIST_PATTERN=CLINIC_KEY",
        ]);
        return recording.StartServerAsync();
    }

    /// <summary>A cast between two servers of PostgreSQL is refused, so only ClickHouse has casts.</summary>
    private async Task BeginAsync(MillraceServer server)
    {
        await _postgres.CreateDatabaseAsync(Source);
        await Clinic.CreateAsync();
        await Clinic.StepToAsync(Clinic.CopiedSteps);
        await PipelinesOf(server).ReplicateAsync(Research, _postgres.UrlOf(Source), $"{{{Rules}}}");
        await PipelinesOf(server).SendAsync("POST /pipelines", JsonNode.Parse($$"""
            {"name": "{{Lake}}", "source": "{{_postgres.UrlOf(Source)}}", "target": "{{_clickHouse.UrlOf("copy")}}",
             "row_ids": true, "cast": ["column patients.fee to text", "column doses.amount to text"], {{Rules}}}
            """));
        await UntilReadAsync(server);
        await Clinic.StepToAsync(Checkpointed);
        await UntilReadAsync(server);
    }

    /// <summary>ClickHouse gets a batch except for its last table, and PostgreSQL's writer waits for a lock.</summary>
    private async Task KillInBacklogAsync(MillraceServer server)
    {
        await using var holder = await _postgres.HoldAsync(Shops.CopyName(Research), "BEGIN; LOCK TABLE steps");
        await PipelinesOf(server).PauseAsync(Lake);
        await Clinic.StepToAsync(Written);
        await _postgres.UntilCapturedAsync(server);
        var stalled = _clickHouse.StallInsertAsync(Clinic.LastTable);
        await PipelinesOf(server).SendAsync($"PUT /pipelines/{Lake}/resume");
        await stalled.WaitAsync(Patience.Limit);
        Assert.Equal([AheadOfCheckpoint], await _clickHouse.LinesAsync(LastSteps));
        await Clinic.StepToAsync(Captured);
        await _postgres.UntilCapturedAsync(server);
        await server.Kill();
    }

    private async Task UntilReadAsync(MillraceServer server)
    {
        foreach (var pipeline in Pipelines)
        {
            await PipelinesOf(server).UntilStateAsync(pipeline, "following");
            var readers = await PipelinesOf(server).SendAsync($"GET /pipelines/{pipeline}/wait?for=target");
            Assert.True($"{JsonNode.Parse(readers)!["state"]}" == "done", $"{readers}\n{server.Errors}");
        }
    }

    private ShopPipelines PipelinesOf(MillraceServer server) => new(server, new RelationalShops(_postgres));
}
