using System.Text.RegularExpressions;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Pairs.Choices;

namespace Millrace.Integration.Pairs.Judging;

/// <summary>
/// Tries a combination's doubtful rules one by one. A rule that <c>--dry-run</c> refuses must also be refused without
/// that option, before anything changes, and with fixes that are not refused themselves.
/// </summary>
internal sealed partial class Refusals(Scene scene)
{
    private const int RefusalCode = 2;

    /// <summary>Returns the combination with the accepted doubtful rules, and leaves its tables empty.</summary>
    public async Task<Combination> SettleAsync(Combination combination)
    {
        foreach (var rule in combination.Doubtful)
        {
            await scene.Shop.ArrangeAsync(combination.With(rule));
            var command = scene.CommandOf(combination.With(rule));
            var before = await ObjectsAsync();
            var isAccepted = (await scene.TryAsync([.. command, "--dry-run"])).Code == 0;
            if (isAccepted)
                combination = combination.With(rule);
            else
                await ExpectRefusalAsync(rule, command);
            var created = (await ObjectsAsync()).Except(before).ToList();
            Assert.True(created is [], $"Trying {rule} has created {string.Join(", ", created)}.");
        }
        await scene.Shop.ArrangeAsync(combination);
        return combination;
    }

    private async Task ExpectRefusalAsync(Rule rule, string[] command)
    {
        var (code, text) = await scene.TryAsync(command);
        scene.Note($"# {rule} ends with {code}: {text}");
        Assert.True(code == RefusalCode,
            $"The dry run refuses {rule}, but this ends with {code}: {Scene.CommandLineOf(command)}\n{text}");
        var problems = ProblemsIn(text);
        foreach (var fix in OptionsOfFixes(text).Where(fix => !fix.All(command.Contains)))
        {
            var retry = await scene.TryAsync([.. command, .. fix, "--dry-run"]);
            scene.Note($"# with {string.Join(' ', fix)}, it ends with {retry.Code}");
            var remaining = retry.Code == 0 ? [] : ProblemsIn(retry.Text);
            var isRefused = remaining.Except(problems).Any(line => line.Contains(fix[0], StringComparison.Ordinal));
            Assert.False(isRefused || remaining.SetEquals(problems),
                $"The fix {string.Join(' ', fix)} for {rule} is refused too.\n{text}\nWith the fix:\n{retry.Text}");
        }
    }

    /// <summary>The complete options that a fix advises: a flag, or an option with a table's name.</summary>
    private static IEnumerable<string[]> OptionsOfFixes(string refusal) => refusal.Split('\n').Where(IsFix)
        .SelectMany(line => CompleteOption().Matches(line)).Select(match => match.Value).Distinct()
        .Select(option => option.Split(' '));

    private static HashSet<string> ProblemsIn(string refusal) => [.. refusal.Split('\n').Where(line => !IsFix(line))];

    private static bool IsFix(string line) => line.TrimStart().StartsWith("Fix:", StringComparison.Ordinal);

    private async Task<List<string>> ObjectsAsync() =>
    [
        .. (await scene.Target.TablesAsync()).Select(table => $"the table {table}"),
        .. (await scene.TopicsAsync()).Select(topic => $"the topic {topic}"),
        .. (await scene.TryAsync("connector", "list", "-o", "name")).Text.Split('\n')
            .Select(connector => $"the connector {connector}"),
        .. scene.Shop.Database is PostgresDatabase postgres
            ? await postgres.LinesAsync("SELECT 'the slot', slot_name FROM pg_replication_slots; "
                + "SELECT 'the publication', pubname FROM pg_publication")
            : [],
    ];

    [GeneratedRegex(@"--(row-ids|follow-cascades|ignore-cascades|set-replica-identity|no-topics|adopt)\b"
        + @"|--[a-z-]+ (\w+\.)?(people|notes|items|orders|parts|events)\b[\w.,=:-]*(?<![.,])")]
    private static partial Regex CompleteOption();
}
