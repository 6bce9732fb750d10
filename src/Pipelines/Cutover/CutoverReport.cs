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
    private readonly List<ReportEntry> _entries = [];

    /// <summary>The commands that its lines may have.</summary>
    private readonly List<RemedyCommand> _commands = [];

    /// <summary>The accepted names that have had an effect on something other than a difference.</summary>
    private readonly HashSet<string> _used = [];

    /// <summary>The names that any judgement has met; null before the first.</summary>
    private HashSet<string>? _met;

    /// <summary>The differences of the last judgement that no later phase removes.</summary>
    private List<Difference> _left = [];

    /// <summary>The pipeline's wrong results at the last judgement of them.</summary>
    private List<Finding> _wrong = [];

    public IReadOnlyList<string> Accepted => request.Accept;

    public IReadOnlyList<string> Lines => _entries.ConvertAll(entry => entry.Line);

    public IReadOnlyList<string> Summary => ReportEntry.Summarize(_entries) ?? Lines;

    public IReadOnlyList<Difference> Left => _left;

    /// <summary>Why the last judgement forbids the switch; null if it does not.</summary>
    public string? Obstacle => _left.Count(IsObstacle) switch
    {
        0 => null,
        1 => "1 difference would change what the application does",
        var count => $"{count} differences would change what the application does",
    };

    private IEnumerable<string> Unhealthy => _wrong.Where(it => it.IsUnhealthy).Select(it => it.Id).Distinct();

    public static string WarningOf(Finding finding) => $"warning: {finding.Problem}. Fix: {finding.Cure}";

    public void Add(params IEnumerable<string> lines) => AddOfKind(null, lines);

    public void AddCommands(IEnumerable<RemedyCommand> commands) => _commands.AddRange(commands);

    public void AddRemedy(Remedy line)
    {
        Add(line.Text);
        AddCommands(line.Commands);
    }

    public void AddWarning(Finding finding)
    {
        AddOfKind(finding.Name, WarningOf(finding));
        AddCommands(finding.Remedy.Commands);
    }

    public void AddStatement(string sql) => AddOfKind("ran", "ran: " + sql[..Math.Min(sql.Length, MaxStatementLength)]
        .ReplaceLineEndings(" ") + (sql.Length > MaxStatementLength ? " ..." : ""));

    /// <param name="done">The last phase that has run.</param>
    public void Judge(List<Difference> differences, CutoverRepair done)
    {
        (_met ??= []).UnionWith(differences.SelectMany(difference => NamesOf(difference.Name)));
        _left = differences.FindAll(difference => difference.Repair <= done);
    }

    /// <summary>Returns why a pipeline's wrong results forbid the switch; null if all are accepted.</summary>
    public string? Judge(IEnumerable<Finding> wrong)
    {
        _wrong = [.. wrong.Select(finding => finding.Accepting(request.Accept))];
        _used.UnionWith(request.Accept.Where(name => _wrong.Exists(finding => finding.IsNamedBy(name))));
        return Unhealthy.ToList() is [_, ..] ids ? $"the pipeline is not healthy ({NameList.Of(ids)})" : null;
    }

    /// <summary>Whether the user has accepted something that is no difference and no finding.</summary>
    public bool Accepts(string name)
    {
        var given = _accepted.Intersect(NamesOf(name)).ToList();
        _used.UnionWith(given);
        return given.Count > 0;
    }

    /// <summary>Whether the user has accepted a finding that the cutover itself has made.</summary>
    public bool Accepts(Finding finding)
    {
        _used.UnionWith(request.Accept.Where(finding.IsNamedBy));
        return request.Accept.Any(finding.IsNamedBy);
    }

    public PipelineVerdict Safe(string conclusion) => VerdictOf(isSafe: true, conclusion).With(_commands);

    public PipelineVerdict Refused(string obstacle)
    {
        var verdict = VerdictOf(isSafe: false, $"Do not switch: {obstacle}.");
        if (Obstacle is null && !Unhealthy.Any())
            return verdict.With(_commands);
        var fix = Fix();

        // A summary must not offer a command that accepts differences which it has not shown.
        var shortFix = _left.Count(IsObstacle) <= ReportEntry.MaxOfKindInFull ? fix.Text
            : "  Fix: remove each difference in the target, or give its name to --accept";
        verdict = verdict with
        {
            Report = [.. verdict.Report, fix.Text],
            Summary = verdict.Summary is { } summary ? [.. summary, shortFix] : null,
        };
        return verdict.With(_commands.Concat(fix.Commands));
    }

    /// <summary>A name, and the form of it that a printed command has.</summary>
    private static string[] NamesOf(string name) => [name, NameList.Argument(name).Trim('"')];

    /// <summary>A finding's name has a colon between its code and its table.</summary>
    private string ArgumentOf(string name) => _wrong.Exists(finding => finding.IsNamedBy(name))
        ? string.Join(':', name.Split(':', 2).Select(NameList.Argument))
        : NameList.Argument(name);

    private bool IsObstacle(Difference difference) =>
        difference.ChangesBehavior && !difference.IsTolerated && !_accepted.Overlaps(NamesOf(difference.Name));

    /// <summary>Phases repeat each other's lines, so each is kept once.</summary>
    private void AddOfKind(string? kind, params IEnumerable<string> lines) =>
        _entries.AddRange(lines.Where(_added.Add).Select(line => new ReportEntry(line, kind)));

    private PipelineVerdict VerdictOf(bool isSafe, string conclusion)
    {
        const string Note = "note: -o json gives every line, and the command pipeline diff lists the differences";
        List<ReportEntry> entries = [.. _entries, .. Judgement()];
        return new PipelineVerdict(isSafe, [.. entries.SelectMany(entry => entry.Lines), conclusion])
        {
            Summary = ReportEntry.Summarize(entries) is { } summary ? [.. summary, Note, conclusion] : null,
        };
    }

    private IEnumerable<ReportEntry> Judgement()
    {
        foreach (var name in _met is null ? [] : request.Accept.Except(_met).Except(_used))
            yield return new($"warning: --accept {name} matches no difference");
        foreach (var finding in _wrong.OrderBy(it => it.IsUnhealthy))
        {
            yield return new($"{(finding.IsUnhealthy ? "wrong" : "accepted")}: {finding.Id}: {finding.Problem}");
            if (finding.IsUnhealthy)
                yield return new($"  Fix: {finding.Cure}");
        }
        foreach (var difference in _left.OrderBy(IsObstacle))
        {
            var label = difference switch
            {
                _ when IsObstacle(difference) => "differs",
                { ChangesBehavior: false } => "note",
                _ => difference.IsTolerated ? "warning" : "accepted",
            };
            var statement = IsObstacle(difference) ? difference.Statement?.Split('\n') ?? [] : [];
            yield return new($"{label}: {difference}", Kind: $"{label} {difference.Kind}")
            {
                Details = [.. statement.Select(line => $"    {line}")],
            };
        }
    }

    private Remedy Fix()
    {
        var names = request.Accept.Where(name => _met?.Contains(name) != false || _used.Contains(name))
            .Union(_left.Where(IsObstacle).Select(it => it.Name)).Union(Unhealthy);
        var removal = Obstacle is null ? "repair each wrong result" : "remove each difference in the target";
        var options = new List<CommandOption>();
        if (request.WaitMs is { } ms)
            options.Add(new("--wait", $"{Math.Ceiling(ms / 1000.0)}s"));
        if (request.Reverse)
            options.Add(new("--reverse"));
        var list = string.Join(',', names.Select(ArgumentOf));
        var unquoted = list.Replace("\"", "", StringComparison.Ordinal);
        options.Add(new("--accept", unquoted) { Spelling = $"--accept {list}" });
        return $"  Fix: {removal}. If the application can do without that, run "
            + Remedy.Command(RemedyCommand.Cutover, pipeline, options);
    }
}
