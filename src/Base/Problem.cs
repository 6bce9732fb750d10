using System.Text.Json;

namespace Millrace.Base;

public enum ProblemSeverity
{
    /// <summary>Something is broken, so the cluster does not count as healthy.</summary>
    Error,

    /// <summary>An operator should act before something breaks.</summary>
    Warning,
}

/// <summary>
/// A lasting condition of a node that needs an operator. From <see cref="Problems.Report"/> until
/// <see cref="Problems.Resolve"/>, it shows in the cluster's status, in doctor and in the metrics.
/// </summary>
/// <param name="Kind">A stable code in snake case, which docs/reference/findings.md lists.</param>
/// <param name="Severity">Whether the cluster is still healthy.</param>
/// <param name="Text">What is wrong, as sentences.</param>
/// <param name="Remedy">What to do, as sentences.</param>
public sealed record Problem(string Kind, ProblemSeverity Severity, string Text, string Remedy)
{
    /// <summary>Distinguishes a node's problems of one kind, such as by their partition.</summary>
    public string Subject { get; init; } = "";
}

/// <summary>A problem and the node that has it. Requests and responses carry it as JSON in a tagged field.</summary>
public sealed record NodeProblem(int Node, Problem Problem)
{
    /// <summary>Keeps the JSON within the length of a string on the wire, even if every character is escaped.</summary>
    private const int MaxTextLength = 1500;

    public string ToJson() => JsonSerializer.Serialize(this with
    {
        Problem = Problem with
        {
            Subject = Shortened(Problem.Subject),
            Text = Shortened(Problem.Text),
            Remedy = Shortened(Problem.Remedy),
        },
    });

    /// <summary>Skips entries that this version cannot read.</summary>
    public static IEnumerable<NodeProblem> FromJson(IEnumerable<string> entries) =>
        entries.Select(Parse).OfType<NodeProblem>();

    private static NodeProblem? Parse(string json)
    {
        try
        {
            var parsed = JsonSerializer.Deserialize<NodeProblem>(json);
            return parsed?.Problem is { Kind: not null, Subject: not null, Text: not null, Remedy: not null }
                ? parsed
                : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static string Shortened(string text) => text.Length <= MaxTextLength ? text : $"{text[..MaxTextLength]}...";
}

/// <summary>Reports problems through a node's log, which passes on only changes. So calls may be repeated.</summary>
public static class Problems
{
    public static void Report(this Action<Notice> log, Problem problem)
    {
        Notice notice = $"{problem.Text} {problem.Remedy} ({problem.Kind.As("problem")})";
        notice.Problem = problem;
        log(problem.Severity == ProblemSeverity.Error ? Notice.Error(notice) : notice);
    }

    public static void Resolve(this Action<Notice> log, string kind, string subject = "")
    {
        var ofSubject = subject.Length > 0 ? $" of {subject}" : "";
        Notice notice = $"The problem {kind.As("problem")}{ofSubject} is resolved.";
        notice.Resolved = (kind, subject);
        log.Info(notice);
    }
}
