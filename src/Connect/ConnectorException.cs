using Millrace.Credentials.Certificates;

namespace Millrace.Connect;

/// <summary>A non-retriable error that stops a connector: the problem and its fix, usually SQL to run.</summary>
public sealed class ConnectorException : Exception
{
    public ConnectorException(string problem, string remedy, Exception? cause = null)
        : base($"{problem}\n  Fix: {remedy}", cause) => (Problem, Remedy) = (problem, remedy);

    public ConnectorException(CertificateException wrong)
        : this($"{wrong.File} {wrong.Problem}", wrong.Remedy, wrong)
    {
    }

    /// <summary>Reports several blocking findings in one exception.</summary>
    internal ConnectorException(IReadOnlyList<Finding> findings)
        : base(string.Join('\n', findings.Select(f => $"{f.Problem}\n  Fix: {f.Cure}")))
    {
        Problem = string.Join("; ", findings.Select(f => f.Problem));
        Remedy = string.Join('\n', findings.Select(f => f.Cure));
        Findings = findings;
    }

    public string Problem { get; }

    public string Remedy { get; }

    private IReadOnlyList<Finding>? Findings { get; }

    /// <summary>An error as lines for a terminal. A line break inside one of them may come from a name.</summary>
    public static IEnumerable<string> LinesOf(Exception error) => error is not ConnectorException ours ? [error.Message]
        : (ours.Findings?.Select(f => (f.Problem, f.Cure)) ?? [(ours.Problem, ours.Remedy)])
            .SelectMany(f => new[] { f.Problem, $"  Fix: {f.Cure}" });
}
