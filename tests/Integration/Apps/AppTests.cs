namespace Millrace.Integration.Apps;

/// <summary>After two URLs and a cutover, an application finds its database as it was.</summary>
public sealed class AppTests(AppServers servers, ITestOutputHelper output) : IClassFixture<AppServers>
{
    [Theory]
    [InlineData("postgresql-postgresql")]
    [InlineData("mysql-mysql")]
    [InlineData("mariadb-mysql")]
    [InlineData("mysql-postgresql")]
    [InlineData("mysql-own")]
    public async Task OurOwnApplicationsMove(string pair)
    {
        var options = new AppOptions { Pairs = [pair] };
        foreach (var move in MovesIn(Checkout.File("tests", "Data", "apps"), options))
        {
            var result = await Move.RunAsync(servers, move.App, move.Pair, options);
            Assert.True(result.HasPassed, result.Report);
        }
    }

    /// <summary><c>./dev apps</c>.</summary>
    [Fact(Explicit = true)]
    public async Task ChosenApplications()
    {
        var folder = Environment.GetEnvironmentVariable("MILLRACE_APPS");
        Assert.SkipWhen(folder is null, "MILLRACE_APPS is not set");
        var options = AppOptions.FromEnvironment();
        var moves = MovesIn(folder, options);
        var failures = 0;
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = options.Jobs,
            CancellationToken = TestContext.Current.CancellationToken,
        };
        await Parallel.ForEachAsync(moves, parallel, async (move, _) =>
        {
            var result = await Move.RunAsync(servers, move.App, move.Pair, options);
            output.WriteLine(result.Summary);
            if (!result.HasPassed)
                Interlocked.Increment(ref failures);
        });
        Assert.True(failures == 0, $"{failures} of {moves.Count} moves failed. The reports are in {Move.Reports}.");
    }

    private static List<(AppFolder App, AppPair Pair)> MovesIn(string folder, AppOptions options)
    {
        var moves = Directory.GetDirectories(folder).Order(StringComparer.Ordinal).Select(path => new AppFolder(path))
            .SelectMany(app => options.PairsOf(app).Select(pair => (app, pair)))
            .ToList();
        Assert.True(moves.Count > 0, $"{folder} has no selected application with a folder postgresql or mysql.");
        return moves;
    }
}
