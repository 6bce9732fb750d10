using Millrace.Broker.Partitions;
using static Millrace.Broker.Metrics.MetricType;

namespace Millrace.Broker.Metrics;

/// <summary>The metrics of each data directory.</summary>
internal static class DirectoryMetrics
{
    public static readonly MetricTable<LogDir> Directories = new("Data directories", ["directory"], dir => [dir.Path])
    {
        {
            Gauge, "millrace_log_dir_offline", "1 if the directory has failed, or was absent at the start.",
            dir => dir.Disk.Failure is null ? 0 : 1
        },
        {
            Gauge, "millrace_log_dir_flush_wait_seconds", "For how long a flush of the directory has not returned.",
            dir => dir.FlushWaitMs / 1000.0
        },
        { Gauge, "millrace_log_dir_size_bytes", "Size of the directory's volume.", dir => Space(dir)?.Total },
        { Gauge, "millrace_log_dir_free_bytes", "Free space on the directory's volume.", dir => Space(dir)?.Usable },
        {
            Gauge, "millrace_log_dir_reserved_bytes", "The free space at which producers are refused.",
            dir => dir.Space.ReservedBytes
        },
        { Counter, "millrace_scrub_bytes_total", "Bytes that the scrub has verified.", dir => dir.Scrubbed.Bytes },
        {
            Counter, "millrace_scrub_damaged_ranges_total", "Damaged ranges that the scrub has found, repaired or not.",
            dir => dir.Scrubbed.DamagedRanges
        },
        {
            Counter, "millrace_scrub_differences_total", "Ranges in which no other replica agreed with the one here.",
            dir => dir.Scrubbed.Differences
        },
        { Counter, "millrace_scrub_passes_total", "Completed passes of the scrub.", dir => dir.Scrubbed.Passes },
        {
            Gauge, "millrace_scrub_last_pass_timestamp_seconds", "When the last completed pass of the scrub began; 0 "
            + "if none is known.", dir => dir.Scrubbed.LastPass.Milliseconds / 1000.0
        },
    };

    private static (long Total, long Usable)? Space(LogDir dir) =>
        !dir.IsOffline && dir.Volume.Space() is { Total: >= 0 } space ? space : null;
}
