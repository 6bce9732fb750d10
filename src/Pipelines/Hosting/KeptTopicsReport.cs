using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Hosting;

/// <summary>
/// Reports the topics that are not named after their tables. Only the topics' target knows them, and the report of its
/// run takes them to the status of each pipeline. Thread-safe.
/// </summary>
internal sealed class KeptTopicsReport
{
    private readonly Lock _lock = new();
    private RunReport? _seenReport;
    private IReadOnlyDictionary<string, TopicRoute>? _seenRoutes;

    /// <summary>Updates the run's report. That is cheap if neither the report nor a route has changed.</summary>
    public void Refresh(RunProgress progress, TopicsTarget target)
    {
        lock (_lock)
        {
            if (target.Routes is not { } routes)
                return; // Reading the report sorts its tables, which a capture without routes does not need.
            var report = progress.Report;
            if (ReferenceEquals(report, _seenReport) && ReferenceEquals(routes, _seenRoutes))
                return;
            (_seenReport, _seenRoutes) = (report, routes);
            var kept = report.Tables
                .Where(table => routes.TryGetValue(table.Name, out var route) && route.Topic != table.Topic)
                .ToDictionary(table => table.Name, table => routes[table.Name].Topic);
            if (!kept.ToHashSet().SetEquals(report.KeptTopics ?? new Dictionary<string, string>()))
                progress.Update(latest => latest with { KeptTopics = kept.Count == 0 ? null : kept });
        }
    }
}
