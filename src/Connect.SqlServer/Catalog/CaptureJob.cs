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

    public static Finding NeverRan(string database) => new(Name,
        $"the capture job of {database} has not run yet", Remedy(database))
    { Severity = Severity.Wait };

    public static IEnumerable<Finding> Stalled(string database, LogRange log) =>
        log.AgeSeconds < MaxIdleSeconds ? [] : [Stopped(database)];

    public static Finding Stopped(string database) => Finding.Wrong(Name, table: null,
        $"the capture job of {database} has stopped or is more than 15 minutes behind, so newer changes are not in the "
        + "change tables", Remedy(database));

    private static string Remedy(string database) =>
        $"start SQL Server Agent, then: USE {Driver.TSql.Name(database)}; EXEC sys.sp_cdc_start_job;";
}
