using System.Text.RegularExpressions;
using Millrace.Broker.Io.Audit;
using Millrace.Integration.Capture;
using Millrace.Integration.Chaos;
using Millrace.Integration.Connect;
using Millrace.Integration.Migrations;
using Millrace.Integration.Upgrade.Recorded;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>What happens to a pipeline's source. Each test has a server of its own, and a user that only owns tables.
/// </summary>
public sealed class SourceAccidentTests(PipelineServers servers) : IClassFixture<PipelineServers>, IAsyncDisposable
{
    private const string Rows = "SELECT * FROM accounts";
    private const string Slots = "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'";
    private const string DropSlots = $"SELECT pg_drop_replication_slot(slot_name) FROM ({Slots}) slots";
    private const string EndSessions = "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'app'";

    private readonly string _name = "s" + Guid.NewGuid().ToString("N")[..8];
    private PrivatePostgres _postgres = null!;
    private TestPipeline _pipeline = null!;
    private int _writes;

    private TestDatabase Source => _pipeline.Source;

    public async ValueTask DisposeAsync()
    {
        await using var postgres = _postgres;
        await (_pipeline?.DisposeAsync() ?? default);
    }

    [Fact]
    public async Task ALostSlotNeedsOneCommandWhateverTheUniqueIndexes()
    {
        await CreateAsync();
        await FollowAsync();

        await StopCaptureAsync();
        await Source.RunAsync($"SELECT pg_drop_replication_slot(slot_name) FROM ({Slots}) slots", """
            UPDATE accounts SET email = 'given up' WHERE id = 4999; UPDATE accounts SET email = 'e4999' WHERE id = 2;
            DELETE FROM accounts WHERE id = 3; INSERT INTO accounts VALUES (0, 'e3'); ALTER TABLE accounts ADD z int
            """);
        await CaptureAsync("resume");

        Assert.Equal("resync", await FixAsync("slot_dropped"));
    }

    /// <summary>The slot is confirmed late, so each start repeats the last transaction and its Relation messages.
    /// </summary>
    [Theory]
    [InlineData("INSERT INTO visits VALUES (2)")]
    [InlineData("INSERT INTO visits SELECT generate_series(1, 5000)")]
    [InlineData("ALTER TABLE visits RENAME n TO m; INSERT INTO visits VALUES (2)")]
    public async Task AResumedCaptureChecksItsHistoryInItsOnlyStream(string meanwhile)
    {
        await CreateAsync(settings: "logical_decoding_work_mem=64kB log_replication_commands=on "
            + "log_min_messages=log logging_collector=on log_filename=server.log");
        await Source.RunAsync("SET ROLE app; CREATE TABLE visits (n int); ALTER TABLE visits REPLICA IDENTITY FULL");
        await FollowAsync("--no-topics");
        await Source.RunAsync("INSERT INTO visits VALUES (1)");
        await _pipeline.UntilEqualAsync(withDdl: false);
        await StopCaptureAsync();
        var before = CountStreams();

        await Source.RunAsync(meanwhile);
        await CaptureAsync("resume");

        await _pipeline.UntilEqualAsync(withDdl: false);
        Assert.Equal(before + 1, CountStreams());

        int CountStreams() => File.ReadLines(Path.Combine(_postgres.Data, "log", "server.log"))
            .Count(line => line.Contains("replication command: START_REPLICATION", StringComparison.Ordinal));
    }

    [Fact]
    public async Task AMajorUpgradeNeedsOneCommand()
    {
        var newest = PrivatePostgres.Newest();
        Assert.SkipWhen(newest == PrivatePostgres.Binaries(), "there is only one version of PostgreSQL");
        await CreateAsync();
        await FollowAsync();
        await StopCaptureAsync();
        await WriteAsync();

        await _postgres.UpgradeAsync(newest);
        await CaptureAsync("resume");

        await FixAsync("", withDdl: false);
    }

    [Fact]
    public async Task APauseOf400DaysNeedsNoCopyAndItsMigrationsAreAudited()
    {
        string[] launcher = [.. FakeClock.Launcher(FakeClock.Require()), "FAKETIME=+400d"];
        var audit = Directory.CreateTempSubdirectory("audit-");
        await using var server = await MillraceServer.Start(
            "--set", "log.cleaner.backoff.ms=100", "--set", "log.retention.check.interval.ms=100",
            "--set", "audit.log.enable=true", "--set", $"audit.log.dir={audit.FullName}");
        await CreateAsync(server: server);
        await FollowAsync();
        await _pipeline.CommandAsync(0, "pause");
        await Source.RunAsync("DELETE FROM accounts WHERE id = 3", "ALTER TABLE accounts ADD later int",
            "UPDATE accounts SET later = id WHERE id < 9");
        await _postgres.ConfirmedAsync((await Source.LinesAsync(Slots))[0], () => server.Errors);

        await server.Kill();
        server.Environment = launcher;
        await server.StartAgain();
        await _pipeline.CommandAsync(0, "resume");
        await _pipeline.UntilEqualAsync();
        await _pipeline.Target.RunAsync("DELETE FROM accounts WHERE id IN (1, 2)");
        await _pipeline.CommandAsync(0, "resync");
        await _pipeline.UntilEqualAsync();

        await _pipeline.DisposeAsync();
        _pipeline = null!;
        await server.Terminate();

        // The capture repairs the tables' topics at its own pace, and audits that under its own name.
        var audited = AuditFiles.Newest(audit.FullName).Where(it => it.Event.Resource == _name)
            .ToLookup(it => it.Event.Action, it => it.Event.Detail);
        Assert.Contains(audited["PipelineDdl"], sql => sql.Contains("later", StringComparison.Ordinal));
        Assert.Equal(["repaired public.accounts: 2 rows differed"], audited["PipelineRepair"]);
        audit.Delete(recursive: true);
    }

    /// <summary>A login trigger gives the answers of Aurora during a failover, and of Neon's proxy.</summary>
    [Fact]
    public async Task MaintenanceOfEitherDatabaseNeedsNoCommand()
    {
        await CreateAsync(PrivatePostgres.Newest());
        var target = await TestDatabase.CreateAsync(_postgres, "copy");
        await target.RunAsync("ALTER DATABASE copy OWNER TO app");
        _pipeline.TargetUrl = $"postgresql://app@127.0.0.1:{_postgres.Port}/copy";
        await _pipeline.ReplicateAsync();

        await RefuseLoginsAsync(target, "XX000", "Could not connect to compute node");
        await RefuseLoginsAsync(Source, "55000", "replication slots cannot be used on RO (Read Only) node");

        async Task RefuseLoginsAsync(TestDatabase database, string state, string message)
        {
            await database.RunAsync($"""
                CREATE FUNCTION refuse() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN
                  IF session_user = 'app' THEN RAISE '{message}' USING ERRCODE = '{state}'; END IF; END $$;
                CREATE EVENT TRIGGER maintenance ON login EXECUTE FUNCTION refuse()
                """, EndSessions);
            await WriteAsync();
            await _pipeline.UntilStatusAsync(message);
            await database.RunAsync("DROP FUNCTION refuse CASCADE");
            var rows = await Source.LinesAsync(Rows);
            await _pipeline.UntilAsync(async _ => rows.SequenceEqual(await target.LinesAsync(Rows)), () => state);
        }
    }

    [Fact]
    public async Task AKeyThatGetsATypeWithoutACastInAGapIsCopied()
    {
        await CreateAsync();
        await FollowAsync("--on-gap", "resync", "--allow-drops");

        await StopCaptureAsync();
        await Source.RunAsync($"SELECT pg_drop_replication_slot(slot_name) FROM ({Slots}) slots",
            "ALTER TABLE accounts ALTER id TYPE uuid USING md5(id::text)::uuid");
        await CaptureAsync("resume");

        await _pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task ChangesThatAPublicationLeftOutForAMomentAreCopied()
    {
        await CreateAsync();
        await FollowAsync();

        await DeleteUnpublishedAsync(id: 1);
        await _pipeline.UntilEqualAsync();

        await StopCaptureAsync();
        await DeleteUnpublishedAsync(id: 2);
        await CaptureAsync("resume");
        await _pipeline.UntilEqualAsync();

        Task DeleteUnpublishedAsync(int id) => Source.RunAsync($"""
            ALTER PUBLICATION millrace_{_name} SET (publish = 'insert'); DELETE FROM accounts WHERE id = {id};
            ALTER PUBLICATION millrace_{_name} SET (publish = 'insert, update, delete, truncate')
            """);
    }

    [Fact]
    public async Task ACopyMakesAPrimaryKeyDeferrable()
    {
        await CreateAsync();
        await FollowAsync("--on-gap", "resync", "--allow-drops", "--no-topics");

        await StopCaptureAsync();
        await Source.RunAsync($"SELECT pg_drop_replication_slot(slot_name) FROM ({Slots}) slots", """
            ALTER TABLE accounts ALTER email SET NOT NULL,
              DROP CONSTRAINT accounts_pkey, ADD PRIMARY KEY (id) DEFERRABLE;
            ALTER TABLE accounts REPLICA IDENTITY USING INDEX accounts_email_key
            """);
        await WriteAsync();
        await CaptureAsync("resume");
        await _pipeline.UntilEqualAsync(withDdl: false);
        await Source.RunAsync("UPDATE accounts SET id = id + 1");

        await _pipeline.UntilEqualAsync(withDdl: false);
        Assert.Equal(["accounts_pkey"],
            await _pipeline.Target.LinesAsync("SELECT conname::text FROM pg_constraint WHERE condeferrable"));
    }

    [Fact]
    public async Task ATableMovesToAnotherSchemaWithItsSequence()
    {
        await CreateAsync();
        await Source.RunAsync("ALTER TABLE accounts ADD n serial; CREATE SCHEMA other AUTHORIZATION app");
        await FollowAsync();

        await Source.RunAsync("ALTER TABLE accounts SET SCHEMA other", "INSERT INTO other.accounts VALUES (0, '')");

        const string Moved = "SELECT schemaname || '.' || sequencename FROM pg_sequences";
        await _pipeline.UntilAsync(
            async _ => await _pipeline.Target.LinesAsync(Moved) is ["other.accounts_n_seq"], () => Moved);
        await _pipeline.CommandAsync(0, "verify");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ASourceFromThePastOverwritesTheTargetOnlyWithConsent(bool keepsSlot)
    {
        await CreateAsync();
        using var disk = new DiskSnapshot(_postgres.Data);
        await FollowAsync("--on-gap", "resync");
        await _postgres.StopAsync();
        await disk.TakeAsync();
        await _postgres.BootAsync();
        await WriteAsync();
        await _pipeline.UntilEqualAsync();
        var latest = await Source.LinesAsync(Rows);

        await StopCaptureAsync();
        await _postgres.KillAsync();
        await disk.RestoreAsync();
        await _postgres.BootAsync();
        for (var i = 0; i < 20; i++)
            await WriteAsync();
        await Source.RunAsync("SELECT pg_switch_wal()",
            keepsSlot ? "CHECKPOINT" : $"SELECT pg_drop_replication_slot(slot_name) FROM ({Slots}) slots");
        await CaptureAsync("resume");

        await _pipeline.UntilStatusAsync("\"failed\"");
        Assert.Equal(latest, await _pipeline.Target.LinesAsync(Rows));
        Assert.Equal("resync --overwrite-target", await FixAsync("gone back in time"));
    }

    /// <summary>New transactions and a checkpoint erase all that the server knows of its restore.</summary>
    [Fact]
    public async Task ARestartedSourceWithoutItsSlotStopsInSpiteOfThePolicy()
    {
        await CreateAsync();
        using var disk = new DiskSnapshot(_postgres.Data);
        await _postgres.StopAsync();
        await disk.TakeAsync();
        await _postgres.BootAsync();
        await FollowAsync("--on-gap", "resync", "--no-topics");
        await WriteAsync();
        await _pipeline.UntilEqualAsync();
        var latest = await Source.LinesAsync(Rows);

        await StopCaptureAsync();
        await _postgres.KillAsync();
        await disk.RestoreAsync();
        await _postgres.BootAsync();
        await Source.RunAsync("DO $$ BEGIN FOR i IN 1..500 LOOP PERFORM txid_current(); COMMIT; END LOOP; END $$",
            "SELECT pg_switch_wal()", "CHECKPOINT");
        await CaptureAsync("resume");

        await _pipeline.UntilStatusAsync("\"failed\"");
        Assert.Equal(latest, await _pipeline.Target.LinesAsync(Rows));
        Assert.Equal("resync", await FixAsync("has restarted since"));
    }

    [Fact]
    public async Task TheNewestDefaultsSaveWhatARestoreMayHaveLostAndContinue()
    {
        await CreateAsync();
        await FollowAsync("--on-gap", "resync", "--compatibility", "0.7");

        await LoseSlotAndRestartAsync(
            "UPDATE accounts SET email = 'other' WHERE id = 71; DELETE FROM accounts WHERE id = 72");

        await _pipeline.UntilEqualAsync(withDdl: false);
        await _pipeline.UntilStatusAsync("public.accounts has replaced 1 row");
        var saved = await PipelineCommands.RunAsync(0, "consume", $"{_name}-millrace-removed", "--exit",
            "--bootstrap", (await servers.MillraceAsync()).Bootstrap);
        Assert.Equal(["e71", "e72"], Regex.Matches(saved, @"(?<="")e\d+").Select(it => it.Value).Order());
    }

    /// <summary>A row above 1 MB cannot be saved.</summary>
    [Theory]
    [InlineData("resync", "UPDATE accounts SET note = '' WHERE id = 1", "would delete or replace 1 row")]
    [InlineData("resync", "DELETE FROM accounts WHERE id = 1", "would delete or replace 1 row")]
    [InlineData("resync-unless-restarted", "DELETE FROM accounts WHERE id = 2", "has restarted since that position")]
    public async Task TheNewestDefaultsStopAfterARestartForUnsavedRowsOrOnRequest(
        string policy, string change, string cause)
    {
        await CreateAsync();
        await Source.RunAsync(
            "ALTER TABLE accounts ADD note text; UPDATE accounts SET note = repeat('x', 1100000) WHERE id = 1");
        await FollowAsync("--on-gap", policy, "--no-topics", "--compatibility", "0.7");
        var latest = await Source.LinesAsync(Rows);

        await LoseSlotAndRestartAsync(change);

        await _pipeline.UntilFailedAsync(cause);
        Assert.Equal(latest, await _pipeline.Target.LinesAsync(Rows));
        Assert.Equal("resync", await FixAsync(cause));
    }

    [Fact]
    public async Task TheCautiousPolicyRepairsALostSlotWithoutARestart()
    {
        await CreateAsync();
        await FollowAsync("--on-gap", "resync-unless-restarted", "--no-topics");

        await StopCaptureAsync();
        await Source.RunAsync(DropSlots, "DELETE FROM accounts WHERE id = 3");
        await CaptureAsync("resume");

        await _pipeline.UntilEqualAsync();
    }

    [Fact]
    public async Task MaskedTextThatIsCopiedIntoANewColumnStopsTheCapture()
    {
        await CreateAsync();
        await Source.RunAsync("ALTER TABLE accounts ADD secret text; UPDATE accounts SET secret = 'secret-' || id");
        await _pipeline.ReplicateAsync("--mask", "public.accounts.secret", "--no-topics");

        await Source.RunAsync("ALTER TABLE accounts ADD twin text", "UPDATE accounts SET twin = secret WHERE id < 9");

        await _pipeline.UntilStatusAsync("is copied to public.accounts.twin");
        await _pipeline.CommandAsync(0, "alter", "--mask", "public.accounts.twin");
        await Source.RunAsync("DELETE FROM accounts WHERE id > 8");
        var ids = await Source.LinesAsync("SELECT id FROM accounts");
        await _pipeline.UntilAsync(
            async _ => ids.SequenceEqual(await _pipeline.Target.LinesAsync("SELECT id FROM accounts")), () => "ids");
        Assert.Empty(await _pipeline.Target.LinesAsync("SELECT id FROM accounts WHERE twin LIKE 'secret%'"));
    }

    [Fact]
    public async Task TheSlotOfAStoppedCaptureIsGivenUpAtTheLimitAfterAWarning()
    {
        const string Fill = "SELECT pg_logical_emit_message(true, 'fill', repeat('x', 10 << 20))";
        await CreateAsync();
        await FollowAsync("--max-source-wal", "16MB");
        await StopCaptureAsync();
        await WriteAsync();

        await Source.RunAsync(Fill);
        await _pipeline.UntilStatusAsync("retains more than half");
        await Source.RunAsync(Fill);
        await UntilAsync($"SELECT NOT EXISTS ({Slots})");
        await CaptureAsync("resume");

        Assert.Equal("resync", await FixAsync("wal_limit: "));
    }

    [Fact]
    public async Task AFailoverSlotNeedsNoSettingAndNoCopy()
    {
        await CreateAsync(PrivatePostgres.Newest(), "synchronized_standby_slots=standby");
        await using var standby = await _postgres.StandbyAsync();
        _pipeline.SourceUrl = $"postgresql://app@127.0.0.1:{_postgres.Port},127.0.0.1:{standby.Port}/{_name}";
        await FollowAsync();

        // A copy of a slot lasts once the slot has passed the place where the copy began, in the same session.
        await using var syncing = await standby.HoldAsync("postgres", "SELECT");
        await _pipeline.UntilAsync(async _ =>
        {
            await Source.RunAsync("SELECT pg_log_standby_snapshot()");
            await using var sync = new NpgsqlCommand("SELECT pg_sync_replication_slots()", syncing);
            await sync.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
            return await standby.ScalarAsync<bool>(_name, $"SELECT EXISTS ({Slots} AND synced AND NOT temporary)");
        }, () => "the standby has no copy of the slot");

        await _postgres.KillAsync();
        await standby.SqlAsync("postgres", "SELECT pg_promote()");
        await standby.SqlAsync(_name, "DELETE FROM accounts WHERE id <> 1");

        await _pipeline.UntilAsync(async _ => (await _pipeline.Target.LinesAsync(Rows)).Count == 1, () => "one row");
        await _pipeline.CommandAsync(0, "verify");
        await _pipeline.CommandAsync(0, "delete");
        Assert.True(await standby.ScalarAsync<bool>(_name, $"SELECT NOT EXISTS ({Slots})"));
    }

    [Fact]
    public async Task RefusalsAreShownAndRetriedWithThePresentPassword()
    {
        var folder = Directory.CreateTempSubdirectory("secret-");
        var file = Path.Combine(folder.FullName, "password");
        await using var server = await MillraceServer.Start(
            "--set", "config.providers=file", "--set", $"config.providers.file.param.allowed.paths={folder.FullName}");
        await CreateAsync(server: server);
        await Source.RunAsync("ALTER ROLE app PASSWORD 'first'");
        await _postgres.RequirePasswordAsync("app", "scram-sha-256");
        await File.WriteAllTextAsync(file, "first", TestContext.Current.CancellationToken);
        await FollowAsync("--source-password-file", file);

        await Source.RunAsync("ALTER ROLE app PASSWORD 'second'", EndSessions);
        await _pipeline.UntilStatusAsync("refused the password");

        // Each start now meets an error that is on no list.
        await Source.RunAsync("ALTER FUNCTION pg_partition_ancestors RENAME TO hidden");
        await File.WriteAllTextAsync(file, "second", TestContext.Current.CancellationToken);
        await _pipeline.UntilStatusAsync("42883");
        await Source.RunAsync("ALTER FUNCTION hidden RENAME TO pg_partition_ancestors");

        await WriteAsync();
        await _pipeline.UntilEqualAsync();
        await _pipeline.DisposeAsync();
        _pipeline = null!;
        folder.Delete(recursive: true);
    }

    [Fact]
    public async Task TheStatusNamesTheTransactionThatTheSlotWaitsFor()
    {
        await CreateAsync();
        await using var writer = await _postgres.HoldAsync(_name, "BEGIN; DELETE FROM accounts WHERE id = 1");

        await _pipeline.CreateAsync();

        await _pipeline.UntilStatusAsync($"(process {writer.ProcessID}, user postgres)");
        await writer.CloseAsync();
        await _pipeline.UntilEqualAsync();
    }

    /// <summary>The server has no timeout, so only the capture can free its slot.</summary>
    [Fact(Explicit = true)]
    public async Task AFrozenCaptureReconnectsAndItsSlotAdvances()
    {
        await CreateAsync(settings: "wal_sender_timeout=0");
        await using var proxy = new RecordedPort(FreePort.Next());
        await proxy.ForwardAsync(_postgres.Port);
        _pipeline.SourceUrl = $"postgresql://app@127.0.0.1:{proxy.Number}/{_name}";
        await FollowAsync();

        proxy.Freeze();
        await WriteAsync();

        var end = (await Source.LinesAsync("SELECT pg_current_wal_lsn()"))[0];
        await _pipeline.UntilEqualAsync();
        await UntilAsync($"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots WHERE NOT temporary");
        await _pipeline.CommandAsync(0, "delete");
    }

    [Fact(Explicit = true)]
    public async Task AVerificationWhoseConnectionsFreezeBeginsAgain()
    {
        await CreateAsync();
        await using var proxy = new RecordedPort(FreePort.Next());
        await proxy.ForwardAsync(_postgres.Port);
        _pipeline.SourceUrl = $"postgresql://app@127.0.0.1:{proxy.Number}/{_name}";
        await FollowAsync("--compare", "off");
        var stalled = proxy.StallAsync("sha256(", towardsServer: true);

        var verification = _pipeline.CommandAsync(0, "verify");
        await _pipeline.UntilAsync(_ => Task.FromResult(stalled.IsCompleted), () => "no checksum was requested");
        proxy.Freeze();
        proxy.StopStalling();

        Assert.Contains("5001 rows", await verification);
        await _pipeline.CommandAsync(0, "delete");
    }

    /// <summary>Only one connection is silent, the WAL sender's or the capture's own, so each probe gets a response.
    /// </summary>
    [Theory]
    [InlineData("START_REPLICATION", Explicit = true)]
    [InlineData("CREATE PUBLICATION")]
    public async Task AStartUnderALimitIsRepeatedIfItsRequestIsLost(string request)
    {
        await CreateAsync();
        await using var proxy = new RecordedPort(FreePort.Next());
        await proxy.ForwardAsync(_postgres.Port);
        var stalled = proxy.StallAsync(request, towardsServer: true);

        await _pipeline.SendAsync(HttpMethod.Post, "pipelines", new
        {
            source = $"postgresql://app@127.0.0.1:{proxy.Number}/{_name}",
            target = _pipeline.TargetUrl,
            max_source_connections = 3,
        });
        await _pipeline.UntilAsync(_ => Task.FromResult(stalled.IsCompleted), () => $"no session has sent {request}");
        proxy.StopStalling();

        await _pipeline.UntilEqualAsync();
        await _pipeline.CommandAsync(0, "delete");
    }

    private async Task CreateAsync(string? binaries = null, string settings = "", MillraceServer? server = null)
    {
        var target = await TestDatabase.CreateAsync(await servers.PostgresAsync(), _name);
        _postgres = await PrivatePostgres.StartAsync(settings, binaries);
        var source = await TestDatabase.CreateAsync(_postgres, _name);
        await source.RunAsync($"""
            CREATE ROLE app LOGIN REPLICATION; ALTER DATABASE {_name} OWNER TO app; SET ROLE app;
            CREATE TABLE accounts (id int PRIMARY KEY, email text UNIQUE);
            INSERT INTO accounts SELECT n, 'e' || n FROM generate_series(1, 5000) n
            """);
        _pipeline = new TestPipeline(server ?? await servers.MillraceAsync(), _name, source, target)
        {
            SourceUrl = $"postgresql://app@127.0.0.1:{_postgres.Port}/{_name}",
        };
    }

    private async Task FollowAsync(params string[] options)
    {
        await _pipeline.ReplicateAsync(options);
        await WriteAsync();
        await _pipeline.UntilEqualAsync(withDdl: false);
    }

    private Task WriteAsync() => Source.RunAsync($"INSERT INTO accounts VALUES ({-++_writes}, 'w{_writes}')");

    private Task<string> CaptureAsync(string verb) =>
        _pipeline.SendAsync(HttpMethod.Put, $"connectors/{_name}-source/{verb}");

    private async Task StopCaptureAsync()
    {
        await CaptureAsync("pause");
        await UntilAsync($"SELECT NOT EXISTS ({Slots} AND active)");
    }

    private async Task LoseSlotAndRestartAsync(string change)
    {
        await StopCaptureAsync();
        await Source.RunAsync(DropSlots, change);
        await _postgres.StopAsync();
        await _postgres.BootAsync();
        await CaptureAsync("resume");
    }

    private Task UntilAsync(string condition) =>
        _pipeline.UntilAsync(_ => _postgres.ScalarAsync<bool>(_name, condition), () => condition);

    /// <summary>Runs the command that the stop names, and returns it without the pipeline's name.</summary>
    private async Task<string> FixAsync(string cause, bool withDdl = true)
    {
        await _pipeline.UntilStatusAsync("\"failed\"");
        var status = await _pipeline.CommandAsync(1, "status");
        Assert.Contains(cause, status);
        var fix = Regex.Match(status, $"Fix:.*'millrace pipeline (\\w+) {_name}([^']*)'").Groups;
        await _pipeline.CommandAsync(0, fix[1].Value, fix[2].Value.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        await WriteAsync();
        await _pipeline.UntilEqualAsync(withDdl);
        return fix[1].Value + fix[2].Value;
    }
}
