using System.Diagnostics;
using Millrace.Integration.Life;
using Millrace.Integration.Pairs.Choices;
using Millrace.Integration.Pairs.Judging;
using Millrace.Integration.Pairs.Shop;
using Xunit.Sdk;
using Judge = Millrace.Integration.Pairs.Judging.Judge;

namespace Millrace.Integration.Pairs;

/// <summary>Takes one seed's pipeline through its first copy, writes, migrations, a backlog and another copy.</summary>
internal sealed class PairsRun(Workbench bench, int seed)
{
    private const int ShownLogLines = 12, MigrationCount = 2;

    private readonly List<string> _script = [];
    private readonly Stopwatch _age = Stopwatch.StartNew();
    private Combination _combination = CoveringDesign.Of(seed);

    /// <summary>The commands and writes so far, each with its time.</summary>
    public string Script => string.Join('\n', _script);

    private string Pipeline => $"pair{seed}";

    public async Task<Outcome> RunAsync()
    {
        await bench.StartAsync();
        if (!bench.HasChoiceOfDefaults)
            _combination = _combination with { Defaults = "0.6" };
        var logStart = bench.Server.AllErrors.Length;
        try
        {
            var scene = await SetSceneAsync();
            _combination = await new Refusals(scene).SettleAsync(_combination);
            await LiveAsync(scene);
            await scene.RunAsync("pipeline", "delete", Pipeline);
            return new Outcome(Summary("passed"));
        }
        catch (Exception error) when (error is not SkipException)
        {
            var problem = error is XunitException ? error.Message : $"{error}";
            var outcome = await ReportAsync(problem, bench.Server.AllErrors[logStart..]);
            await bench.ResetAsync();
            return outcome;
        }
    }

    private async Task<Scene> SetSceneAsync()
    {
        var source = await bench.EmptySourceAsync(_combination.Source);
        IDestination target = _combination.Target == Products.Topics
            ? new StreamDestination(bench.Server.Bootstrap, $"{Pipeline}.{source.Namespace}.")
            : new StoreDestination(await bench.EmptyTargetAsync(_combination.Target));
        return new Scene(bench, new ShopDatabase(source, _combination), target, Pipeline, Note);
    }

    private async Task LiveAsync(Scene scene)
    {
        var random = _combination.RandomFor("steps");
        var writes = new Writes(scene.Shop, _combination);
        var judge = new Judge(scene, _combination, scene.RulesOf(_combination), await scene.TopicsAsync());
        await writes.FillAsync();
        await scene.RunAsync(scene.CommandOf(_combination));
        await judge.JudgeRowsAsync();

        // A backlog arrives in one batch, in which the changes of a row can be folded.
        await scene.RunAsync("pipeline", "pause", Pipeline);
        await WriteAsync();
        await WriteAsync();
        await scene.RunAsync("pipeline", "resume", Pipeline);
        await judge.JudgeRowsAsync();
        judge.JudgeThatOnlyFirstCopyRan();
        writes.MayNeedCopies = true;

        var kinds = Shop.Migrations.KindsFor(_combination).ToArray();
        random.Shuffle(kinds);
        foreach (var kind in kinds.Take(MigrationCount))
        {
            Note($"source: {kind} in every table");
            await new Shop.Migrations(scene.Shop).MigrateAsync(kind);

            // The source alone decides a table's versions only if no write overtakes a migration's copy.
            if (_combination.HasAny(Rule.History, Rule.SoftDelete))
                await judge.CatchUpAsync();
            await WriteAsync();
            await judge.JudgeRowsAsync();
        }
        await judge.JudgeReportsAsync();
        if (random.OneIn(2))
        {
            await scene.RunAsync("pipeline", "resync", Pipeline, "--wait");
            await WriteAsync();
            await judge.JudgeRowsAsync();
        }
        await judge.JudgeHiddenValuesAsync();

        Task WriteAsync()
        {
            Note("source: a round of writes");
            return writes.WriteRoundAsync();
        }
    }

    private void Note(string text) => _script.Add($"{_age.Elapsed.TotalSeconds,6:0.0}  {text.TrimEnd()}");

    private string Summary(string verdict)
    {
        var refused = _combination.Doubtful.Except(_combination.Rules);
        return $"{_combination}; not {string.Join(' ', refused)}: {verdict} in {_age.Elapsed.TotalSeconds:0} s";
    }

    private async Task<Outcome> ReportAsync(string problem, string log)
    {
        var folder = Directory.CreateTempSubdirectory($"pairs-{seed}-").FullName;
        var report = $"""
            ./dev pairs {seed}
            {_combination}
            {Script}
            {problem}
            {(await bench.RunAsync("pipeline", "status", Pipeline)).Text}
            The server's log ends:
            {string.Join('\n', log.Split('\n').TakeLast(ShownLogLines))}
            This report and the log are in {folder}
            """;
        await File.WriteAllTextAsync(Path.Combine(folder, "report.txt"), report);
        await File.WriteAllTextAsync(Path.Combine(folder, "server.log"), log);
        return new Outcome($"{Summary("FAILED")} ({folder}): {problem.Split('\n')[0]}", report);
    }
}
