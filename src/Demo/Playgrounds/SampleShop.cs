using System.Globalization;
using Npgsql;

namespace Millrace.Demo.Playgrounds;

/// <summary>
/// The shop's database with its application, and an empty database. It continues with the databases that its directory
/// has from an earlier run. Not thread-safe.
/// </summary>
internal sealed class SampleShop(string directory, int port, Guard guard) : IDisposable
{
    public const string Source = "shop", Target = "copy";
    private const int TransactionsPerSecond = 20;
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(20);

    private PrivatePostgres _postgres = null!;
    private OrderApplication? _application;

    /// <summary>Aborts the application's writers; null while the application is stopped.</summary>
    private CancellationTokenSource? _writers;

    /// <summary>The directory of PostgreSQL's programs.</summary>
    public string Programs { get; private set; } = "";

    public string ApplicationState =>
        _writers is null ? "The application is stopped." : $"The application writes to {_postgres.ShopDatabase}.";

    /// <summary>Exists once the databases are complete, and names the programs that can open them.</summary>
    private string ProgramsFile => Path.Combine(directory, "programs");

    public IEnumerable<string> Describe() =>
        [$"source   {_postgres.UrlOf(Source)}", $"target   {_postgres.UrlOf(Target)}"];

    /// <param name="chosenPrograms">The directory of PostgreSQL's programs; null to find or install them.</param>
    public async Task StartAsync(string? chosenPrograms, Action<string> report, CancellationToken cancelled)
    {
        var isKept = File.Exists(ProgramsFile);
        Programs = isKept ? await File.ReadAllTextAsync(ProgramsFile, cancelled)
            : await PostgresPrograms.FindAsync(chosenPrograms, directory, report, cancelled);
        report($"starting PostgreSQL ({Programs}) and Millrace");
        if (isKept)
            _postgres = await PrivatePostgres.ReopenAsync(Programs, directory, port, guard, cancelled);
        else
            await CreateAsync(cancelled);
        try
        {
            await MoveApplicationAsync(Source, cancelled);
        }
        catch (DemoException changed) when (isKept)
        {
            report(changed.Message); // The user has dropped the application's tables, and may need the others.
        }
    }

    public Task RestartCrashedAsync(CancellationToken cancelled) =>
        _postgres.HasFailed ? _postgres.StartAsync(cancelled) : Task.CompletedTask;

    public async Task MoveApplicationAsync(string database, CancellationToken cancelled)
    {
        const string LastId =
            "SELECT '', greatest(0, (SELECT max(id) FROM orders), (SELECT max(id) FROM customers))::text";
        try
        {
            var tables = string.Join(", ", Shop.Tables);
            await _postgres.ReadAsync($"SELECT FROM {tables}, application_progress LIMIT 0", database, cancelled);
            _application ??= new OrderApplication(_postgres, TransactionsPerSecond,
                long.Parse((await _postgres.ReadAsync(LastId, database, cancelled))[""], CultureInfo.InvariantCulture));
        }
        catch (NpgsqlException failure)
        {
            throw new DemoException($"The application cannot use {database}: {failure.Message.Split('\n')[0]}. "
                + "Copy all its tables there with 'millrace replicate' first.");
        }

        await StopApplicationAsync();
        _postgres.ShopDatabase = database;
        _writers = new CancellationTokenSource();
        _application.Start(_writers.Token);
    }

    /// <summary>Returns when no writer has a connection.</summary>
    public async Task StopApplicationAsync()
    {
        if (_writers is null)
            return;
        _writers.CancelAfter(StopTimeout); // A writer retries without end if the user has dropped its database.
        await _application!.StopAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _writers.Dispose();
        _writers = null;
    }

    public void Dispose()
    {
        _writers?.Dispose();
        _postgres?.Dispose();
    }

    private async Task CreateAsync(CancellationToken cancelled)
    {
        _postgres = await PrivatePostgres.CreateAsync(Programs, directory, port, guard, cancelled);
        await using var connection = await _postgres.ConnectAsync(cancelled);

        // Without statistics, the console cannot show how many rows the tables have.
        string[] statements = ["ANALYZE", $"CREATE DATABASE {Source} TEMPLATE postgres", $"CREATE DATABASE {Target}"];
        foreach (var statement in statements)
        {
            await using var command = new NpgsqlCommand(statement, connection);
            await command.ExecuteNonQueryAsync(cancelled);
        }

        await File.WriteAllTextAsync(ProgramsFile, Programs, cancelled);
    }
}
