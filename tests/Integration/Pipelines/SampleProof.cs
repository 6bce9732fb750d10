using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Shared;

namespace Millrace.Integration.Pipelines;

/// <summary>
/// Copies Pagila, Chinook and Sakila between PostgreSQL and MySQL, under writes, migrations, and kills of Millrace and
/// of both databases. <c>./dev replicate</c> runs it. The samples are not part of this repository.
/// </summary>
public sealed partial class SampleProof : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(5);
    private static readonly int Kills = Number("MILLRACE_KILLS") ?? 30;

    private readonly DirectoryInfo _data = Directory.CreateTempSubdirectory("proof-");
    private ChildProcess? _millrace;

    public void Dispose() => _data.Delete(recursive: true);

    [Theory(Explicit = true)]
    [InlineData("pagila", "postgresql", "postgresql")]
    [InlineData("pagila", "postgresql", "mysql")]
    [InlineData("sakila", "mysql", "mysql")]
    [InlineData("sakila", "mysql", "postgresql")]
    [InlineData("chinook", "postgresql", "postgresql")]
    [InlineData("chinook", "postgresql", "mysql")]
    [InlineData("chinook", "mysql", "mysql")]
    [InlineData("chinook", "mysql", "postgresql")]
    public async Task EveryTableIsEqualAndNoReaderSeesAPartOfATransaction(string sample, string from, string to)
    {
        var folder = Environment.GetEnvironmentVariable("MILLRACE_SAMPLES");
        var cases = Environment.GetEnvironmentVariable("MILLRACE_CASES") ?? "";
        var isChosen = Regex.IsMatch($"{sample}-{from}-{to}", cases);
        Assert.SkipWhen(folder is null || !isChosen, "MILLRACE_SAMPLES is not set, or MILLRACE_CASES leaves it out");
        await using var source = await ProofDatabase.StartAsync(from);
        await using var target = await ProofDatabase.StartAsync(to);
        await source.LoadAsync(ProofWorkload.Schema + await ScriptAsync(folder!, sample, source.IsPostgres));
        var (customers, id) =
            (sample, from) is ("chinook", "mysql") ? ("Customer", "CustomerId") : ("customer", "customer_id");
        await using var workload = new ProofWorkload(source, target,
            $"UPDATE {customers} SET email = 'é{{0}}@example.com' WHERE {id} = 1 + {{0}} % 50");
        try
        {
            await RunAsync(source, target, workload, MigrationsOf(customers, id, source.IsPostgres));
            await workload.StopAsync();
            await CutOverAsync();
        }
        finally
        {
            await (_millrace?.DisposeAsync() ?? ValueTask.CompletedTask);
        }

        var (tables, rows) = (await source.TablesAsync(), 0);
        Assert.Equal(tables, await target.TablesAsync());
        foreach (var table in tables)
        {
            var expected = await source.RowsAsync(table);
            Assert.Equal(expected, await target.RowsAsync(table));
            rows += expected.Count - 1;
        }
        TestContext.Current.TestOutputHelper!.WriteLine($"{tables.Count} tables with {rows} rows are equal after "
            + $"{workload.Written} transactions, {workload.Reads} reads and {Kills} kills of each process");
    }

    private static int? Number(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), out var number) ? number : null;

    /// <summary>The sample's files, without the statements that choose another database than shop.</summary>
    private static async Task<string> ScriptAsync(string folder, string sample, bool isPostgres)
    {
        string[] files = sample == "chinook" ? [$"Chinook_{(isPostgres ? "PostgreSql" : "MySql")}.sql"]
            : [$"{sample}-schema.sql", $"{sample}-data.sql"];
        var texts = await Task.WhenAll(files.Select(file => File.ReadAllTextAsync(Path.Combine(folder, file))));
        return OwnDatabase().Replace(string.Join('\n', texts), "").Replace("sakila.", "", StringComparison.Ordinal);
    }

    private static Queue<string> MigrationsOf(string customers, string id, bool isPostgres) => new(
    [
        $"ALTER TABLE {customers} ADD COLUMN points int NOT NULL DEFAULT 7",
        "CREATE TABLE coupons (id int PRIMARY KEY, code varchar(8)); INSERT INTO coupons VALUES (1, 'first')",
        $"ALTER TABLE {customers} RENAME COLUMN points TO score; UPDATE {customers} SET score = 9 WHERE {id} = 3",
        $"ALTER TABLE {customers} {(isPostgres ? "ALTER score TYPE bigint" : "MODIFY score bigint NOT NULL")}; "
            + $"UPDATE {customers} SET score = 5000000000 WHERE {id} = 4",
        "ALTER TABLE coupons RENAME TO vouchers; INSERT INTO vouchers VALUES (2, 'second')",
        "TRUNCATE vouchers; INSERT INTO vouchers VALUES (3, 'third')",
    ]);

    /// <summary>This proof is about rows, so it accepts the objects that the target cannot get.</summary>
    private async Task CutOverAsync()
    {
        var (_, diff, _) = await PipelineCommands.RunProcessAsync(
            MillraceServer.Run("pipeline", "diff", "shop", "--json", "--data", _data.FullName));
        var accepted = JsonElement.Parse(diff).GetProperty("differences").EnumerateArray()
            .Select(difference => $"--accept={difference.GetProperty("name")}".Replace(",", @"\,"));
        await PipelineCommands.RunAsync(0, ["pipeline", "cutover", "shop", .. accepted, "--data", _data.FullName]);
    }

    /// <summary>The first kill meets the initial copy. Each later one meets a pipeline that has just made progress.
    /// </summary>
    private async Task RunAsync(
        ProofDatabase source, ProofDatabase target, ProofWorkload workload, Queue<string> migrations)
    {
        workload.StartWriting();
        await ReplicateAsync(source, target, until: "copying");
        await ReplicateAsync(source, target, until: "following");
        workload.StartReading();
        Func<Task>[] kills =
        [
            () => ReplicateAsync(source, target, until: "topics at"), source.KillAndBootAsync, target.KillAndBootAsync,
        ];
        var migrationsPerKill = (double)migrations.Count / (Kills * kills.Length);
        for (var done = 0; done < Kills * kills.Length; done++)
        {
            await AwaitProgressAsync(workload);
            while (migrations.Count > migrationsPerKill * (Kills * kills.Length - done - 1))
                await source.QueryAsync(migrations.Dequeue());
            TestContext.Current.TestOutputHelper!.WriteLine($"{DateTime.UtcNow:HH:mm:ss.f} kill {done + 1}");
            await kills[done % kills.Length]();
        }
        await AwaitProgressAsync(workload);
    }

    private async Task AwaitProgressAsync(ProofWorkload workload)
    {
        var goal = workload.Written + 10;
        await Poll.Until(() => Task.FromResult(workload.Seen >= goal || workload.HasFailed || HasStopped()),
            () => $"the target has transfer {workload.Seen} of {goal}\n{_millrace!.Errors}", Timeout);
        if (workload.HasFailed)
            await workload.StopAsync();
        Assert.False(HasStopped(), _millrace!.Errors);
    }

    private bool HasStopped() => _millrace!.Errors.Contains("Stopped.", StringComparison.Ordinal)
        || _millrace.Errors.Contains("Nothing was changed", StringComparison.Ordinal);

    /// <summary>Kills the command if it runs, starts it again, and waits until it prints a text.</summary>
    private async Task ReplicateAsync(ProofDatabase source, ProofDatabase target, string until)
    {
        await (_millrace?.DisposeAsync() ?? ValueTask.CompletedTask);
        _millrace = MillraceServer.Run("replicate", source.Url, target.Url, "--data", _data.FullName);
        await Poll.Until(
            () => Task.FromResult(_millrace.Errors.Contains(until, StringComparison.Ordinal) || HasStopped()),
            () => _millrace.Errors, Timeout);
        Assert.False(HasStopped(), _millrace.Errors);
    }

    [GeneratedRegex(@"^((DROP|CREATE) (DATABASE|SCHEMA) (IF EXISTS )?|USE |\\c )`?(chinook|sakila)`?;",
        RegexOptions.IgnoreCase | RegexOptions.Multiline)]
    private static partial Regex OwnDatabase();
}
