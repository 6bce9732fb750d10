using System.Globalization;
using Millrace.Shared;

namespace Millrace.Load.Table;

/// <summary>The options of <c>./dev bench</c>, which passes them as variables.</summary>
internal static class Plan
{
    /// <summary>The options of Kafka's own start script. The first three undo those of a small test cluster.</summary>
    public const string KafkaJvm = "-XX:-UseSerialGC -XX:+UseG1GC -XX:TieredStopAtLevel=4 -Xms1g -Xmx1g "
        + "-XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35";

    /// <summary>Kafka deletes a topic's files at once, so that the next measurement does not pay for them.</summary>
    public static readonly string[] KafkaSettings =
        ["log.segment.delete.delay.ms=100", "log.initial.task.delay.ms=100"];

    private static readonly string[] Parts =
        (Environment.GetEnvironmentVariable("BENCH_PARTS") ?? "").Split(' ', StringSplitOptions.RemoveEmptyEntries);

    public static int Rounds { get; } = (int)Number("BENCH_ROUNDS", 3);

    /// <summary>The length of one measurement.</summary>
    public static TimeSpan Duration { get; } = TimeSpan.FromSeconds(Number("BENCH_SECONDS", 3));

    /// <summary>The longest warm-up of one server process.</summary>
    public static TimeSpan WarmUp { get; } = TimeSpan.FromSeconds(Number("BENCH_WARM_UP", 40));

    /// <summary>The rows that the part replicate copies. Its other sizes and those of sinks follow.</summary>
    public static int Rows { get; } = (int)Number("BENCH_ROWS", 1_000_000);

    /// <summary>The history of the replica that the part tiering adds.</summary>
    public static long HistoryBytes { get; } = (long)(Number("BENCH_GIGABYTES", 10) * 1e9);

    /// <summary>The size of the parts with many partitions.</summary>
    public static int Partitions { get; } = (int)Number("BENCH_PARTITIONS", 10_000);

    /// <summary>Whether Kafka and Debezium are measured too.</summary>
    public static bool HasPeer { get; } =
        Number("BENCH_ALONE", 0) == 0 && Peers.Find("bin", "kafka-broker") is not null;

    public static bool Has(string part) => Parts.Length == 0 || Parts.Contains(part);

    private static double Number(string name, double otherwise) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } text
            ? double.Parse(text, CultureInfo.InvariantCulture)
            : otherwise;
}
