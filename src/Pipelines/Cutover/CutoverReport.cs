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

    public IReadOnlyList<string> Lines => _lines;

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

    /// <summary>Phases repeat each other's lines, so each is kept once.</summary>
    public void Add(params IEnumerable<string> lines) => _lines.AddRange(lines.Where(_added.Add));

    public void AddCommands(IEnumerable<RemedyCommand> commands) => _commands.AddRange(commands);

    public void AddRemedy(Remedy line)
    {
        Add(line.Text);
        AddCommands(line.Commands);
    }

    public void AddWarning(Finding finding) => AddRemedy(new(WarningOf(finding), finding.Remedy.Commands));

    public void AddStatement(string sql) => Add("ran: " + sql[..Math.Min(sql.Length, MaxStatementLength)]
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

    public PipelineVerdict Safe(string conclusion) =>
        new PipelineVerdict(true, [.. _lines, .. Judgement(), conclusion]).With(_commands);

    public PipelineVerdict Refused(string obstacle)
    {
        List<string> lines = [.. _lines, .. Judgement(), $"Do not switch: {obstacle}."];
        if (Obstacle is null && !Unhealthy.Any())
            return new PipelineVerdict(false, lines).With(_commands);
        var fix = Fix();
        return new PipelineVerdict(false, [.. lines, fix.Text]).With(_commands.Concat(fix.Commands));
    }

    /// <summary>A name, and the form of it that a printed command has.</summary>
    private static string[] NamesOf(string name) => [name, NameList.Argument(name).Trim('"')];

    /// <summary>A finding's name has a colon between its code and its table.</summary>
    private string ArgumentOf(string name) => _wrong.Exists(finding => finding.IsNamedBy(name))
        ? string.Join(':', name.Split(':', 2).Select(NameList.Argument))
        : NameList.Argument(name);

    private bool IsObstacle(Difference difference) =>
        difference.ChangesBehavior && !difference.IsTolerated && !_accepted.Overlaps(NamesOf(difference.Name));

    private IEnumerable<string> Judgement()
    {
        foreach (var name in _met is null ? [] : request.Accept.Except(_met).Except(_used))
            yield return $"warning: --accept {name} matches no difference";
        foreach (var finding in _wrong.OrderBy(it => it.IsUnhealthy))
        {
            yield return $"{(finding.IsUnhealthy ? "wrong" : "accepted")}: {finding.Id}: {finding.Problem}";
            if (finding.IsUnhealthy)
                yield return $"  Fix: {finding.Cure}";
        }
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
