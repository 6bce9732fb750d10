using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Pipelines.Verifying;

namespace Millrace.Pipelines.Cutover;

/// <summary>Collects a cutover's lines, and judges its differences. Owned by one task, and without I/O.</summary>
internal sealed class CutoverReport(string pipeline, CutoverRequest request)
{
    private const int MaxStatementLength = 200;

    private readonly HashSet<string> _accepted = [.. request.Accept];
    private readonly HashSet<string> _added = [];
    private readonly List<string> _lines = [];

    /// <summary>The names that any judgement has met; null before the first.</summary>
    private HashSet<string>? _met;

    /// <summary>The differences of the last judgement that no later phase removes.</summary>
    private List<Difference> _left = [];

    public IReadOnlyList<string> Accepted => request.Accept;

    public IReadOnlyList<string> Lines => _lines;

    public IReadOnlyList<Difference> Left => _left;

    /// <summary>Why the last judgement forbids the switch; null if it does not.</summary>
    public string? Obstacle => _left.Count(IsObstacle) switch
    {
        0 => null,
        1 => "1 difference would change what the application does",
        var count => $"{count} differences would change what the application does",
    };

    /// <summary>Phases repeat each other's lines, so each is kept once.</summary>
    public void Add(params IEnumerable<string> lines) => _lines.AddRange(lines.Where(_added.Add));

    public void AddWarning(Finding finding) => Add($"warning: {finding.Problem}. Fix: {finding.Cure}");

    public void AddStatement(string sql) => Add("ran: " + sql[..Math.Min(sql.Length, MaxStatementLength)]
        .ReplaceLineEndings(" ") + (sql.Length > MaxStatementLength ? " ..." : ""));

    /// <param name="done">The last phase that has run.</param>
    public void Judge(List<Difference> differences, CutoverRepair done)
    {
        (_met ??= []).UnionWith(differences.SelectMany(NamesOf));
        _left = differences.FindAll(difference => difference.Repair <= done);
    }

    public PipelineVerdict Safe(string conclusion) => new(true, [.. _lines, .. Judgement(), conclusion]);

    public PipelineVerdict Refused(string obstacle) =>
        new(false, [.. _lines, .. Judgement(), $"Do not switch: {obstacle}.", .. Fix()]);

    /// <summary>Its name, and the form of it that a printed command has.</summary>
    private static string[] NamesOf(Difference difference) =>
        [difference.Name, NameList.Argument(difference.Name).Trim('"')];

    private bool IsObstacle(Difference difference) =>
        difference.ChangesBehavior && !difference.IsTolerated && !_accepted.Overlaps(NamesOf(difference));

    private IEnumerable<string> Judgement()
    {
        foreach (var name in _met is null ? [] : request.Accept.Except(_met))
            yield return $"warning: --accept {name} matches no difference";
        foreach (var difference in _left.OrderBy(IsObstacle))
        {
            var label = difference switch
            {
                _ when IsObstacle(difference) => "differs",
                { ChangesBehavior: false } => "note",
                _ => difference.IsTolerated ? "warning" : "accepted",
            };
            yield return $"{label}: {difference}";
            foreach (var line in IsObstacle(difference) ? difference.Statement?.Split('\n') ?? [] : [])
                yield return $"    {line}";
        }
    }

    private IEnumerable<string> Fix()
    {
        if (Obstacle is null)
            yield break;
        var names = request.Accept.Intersect(_met ?? []).Union(_left.Where(IsObstacle).Select(it => it.Name));
        var options = (request.WaitMs is { } ms ? $" --wait {Math.Ceiling(ms / 1000.0)}s" : "")
            + (request.Reverse ? " --reverse" : "");
        yield return "  Fix: remove each difference in the target. If the application can do without that, run "
            + $"'millrace pipeline cutover {pipeline}{options} "
            + $"--accept {string.Join(',', names.Select(NameList.Argument))}'";
    }
}
