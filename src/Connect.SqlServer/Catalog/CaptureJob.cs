using System.Diagnostics;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>The job that fills the change tables. If it stops, nothing else shows an error.</summary>
internal static class CaptureJob
{
    private const string Name = "capture_job";
    private const int MaxIdleSeconds = 15 * 60;

    private static readonly TimeSpan ScanTimeout = TimeSpan.FromSeconds(45), Poll = TimeSpan.FromMilliseconds(250);

    /// <summary>The job scans the log every 5 seconds by default, and every 20 in Azure SQL Database.</summary>
    public static TimeSpan DelayAt(string host) =>
        TimeSpan.FromSeconds(host.EndsWith(".database.windows.net", StringComparison.OrdinalIgnoreCase) ? 25 : 8);

    /// <summary>
    /// Waits until two scans of each database have ended, since the first may have begun earlier. It does not wait for
    /// scans that the user cannot see, nor beyond a timeout for a job that has stopped.
    /// </summary>
    public static async Task AwaitScanAsync(IEnumerable<DatabaseCatalog> catalogs, CancellationToken cancellation)
    {
        var waiting = Stopwatch.StartNew();
        var seen = catalogs.ToDictionary(catalog => catalog, _ => new HashSet<string>());
        while (true)
        {
            foreach (var (catalog, scans) in seen)
            {
                var scan = await catalog.LastScanAsync(cancellation);
                if (scan is not null)
                    scans.Add(scan);
                if (scans.Count is 0 or > 2)
                    seen.Remove(catalog);
            }
            if (seen.Count == 0 || waiting.Elapsed > ScanTimeout)
                return;
            await Task.Delay(Poll, cancellation);
        }
    }

    /// <summary>Reports a job that has not run yet, or has stopped.</summary>
    /// <param name="log">Null before the job's first run.</param>
    public static async Task<IReadOnlyList<Finding>> CheckAsync(
        DatabaseCatalog catalog, LogRange? log, CancellationToken cancellation)
    {
        if (log?.AgeSeconds < MaxIdleSeconds)
            return [];
        var remedy = RemedyFor(catalog.Name, await catalog.StateAsync(cancellation));
        return log is null
            ? [new(Name, $"the capture job of {catalog.Name} has not run yet", remedy) { Severity = Severity.Wait }]
            : [Finding.Wrong(Name, table: null, Stopped(catalog), remedy)];
    }

    public static bool IsOf(Finding finding, DatabaseCatalog catalog) =>
        finding.Name == Name && finding.Problem == Stopped(catalog);

    private static string Stopped(DatabaseCatalog catalog) => $"the capture job of {catalog.Name} has stopped or is "
        + "more than 15 minutes behind, so newer changes are not in the change tables";

    private static string RemedyFor(string database, DatabaseState state)
    {
        const string Errors = "remove the cause of any error in sys.dm_cdc_errors, such as an ALTER COLUMN";
        var use = $"USE {Driver.TSql.Name(database)};";
        return state.IsAzureSql ? $"{Errors}, then: {use} EXEC sys.sp_cdc_scan;"
            : $"start SQL Server Agent, and {Errors}, then: {use} EXEC sys.sp_cdc_start_job;";
    }
}
