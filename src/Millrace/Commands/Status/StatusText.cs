using System.Globalization;
using System.Text.Json;
using Millrace.Commands.Answers;
using Millrace.Commands.Pipelines;
using Millrace.Connect;
using Millrace.Pipelines.Status;
using Millrace.Web.Findings;

namespace Millrace.Commands.Status;

/// <summary>Prints the list of a user's objects for people.</summary>
internal static class StatusText
{
    /// <summary>One line for each object, and the problems. Warnings are only counted, so that it fits a screen.
    /// </summary>
    public static void WriteAll(List<ObjectStatus> objects, TextWriter text)
    {
        if (objects.Count == 0)
        {
            text.WriteLine("There is nothing to show. Begin with 'millrace replicate' or 'millrace stream'.");
            return;
        }
        new TextTable(text).Write(JsonSerializer.SerializeToNode(objects.Select(it => new
        {
            it.Name,
            it.Kind,
            State = StateOf(it),
            Health = HealthOf(it),
            Lag = LagOf(it),
            LastEqual = $"{it.EqualAt:u}",
        }), Answer.Json));
        WriteFindings(ObjectStatus.FindingsOf(objects).Where(it => it.Severity != Severity.Hint), text);
        if (objects.Exists(it => it.Findings.Any(finding => finding.Severity == Severity.Hint)))
        {
            text.WriteLine();
            text.WriteLine("'millrace status NAME' shows the warnings.");
        }
    }

    /// <param name="detailsOf">Returns the status of a pipeline or stream; null for other objects.</param>
    public static void WriteEach(
        List<ObjectStatus> objects, Func<ObjectStatus, PipelineStatus?> detailsOf, TextWriter text)
    {
        foreach (var (index, found) in objects.Index())
        {
            if (index > 0)
                text.WriteLine();
            var details = detailsOf(found);
            text.WriteLine(details is null ? $"{found}" : $"{found}: {details.Source} -> {details.Target}");
            string?[] facts =
            [
                details is null ? found.State : PipelineProgress.Line(details, rowsPerSecond: 0),
                details is null && LagOf(found) is { } lag ? $"lag {lag}" : null,
                found.IsHealthy ? "healthy" : "unhealthy",
                found.EqualAt is { } equal ? $"last equal {equal:u}" : null,
            ];
            text.WriteLine(string.Join(", ", facts.OfType<string>()));
            if (details is not null)
                PipelineText.WriteFacts(details, text);
            WriteFindings(found.Findings, text);
            if (details is not null)
                PipelineText.WriteTables(details, text);
        }
    }

    private static string? StateOf(ObjectStatus found) => found.IsCutOver ? $"{found.State}, cut over" : found.State;

    private static string HealthOf(ObjectStatus found) => !found.IsHealthy ? "unhealthy" : found.Findings.Count switch
    {
        0 => "healthy",
        1 => "healthy, 1 warning",
        var count => $"healthy, {count} warnings",
    };

    private static string? LagOf(ObjectStatus found) =>
        found.LagSeconds is { } seconds ? string.Create(CultureInfo.InvariantCulture, $"{seconds:0.0} s") : null;

    private static void WriteFindings(IEnumerable<Finding> findings, TextWriter text)
    {
        foreach (var finding in findings.OrderBy(finding => finding.Severity))
        {
            text.WriteLine();
            text.WriteLine($"{(finding.Severity == Severity.Hint ? "warning" : "problem")}: {finding.Problem}");
            text.WriteLine($"  Fix: {finding.Cure}");
        }
    }
}
