namespace Millrace.Demo.Services;

/// <summary>A service's status report, sent as one JSON line.</summary>
/// <param name="Applied">Initial rows and row changes applied.</param>
/// <param name="Reread">Redelivered records that it had already applied.</param>
/// <param name="Repeated">Changes found more than once in the topics.</param>
/// <param name="Gaps">Changes missing by the versions of the rows.</param>
/// <param name="Position">The sum of the next offsets of all partitions it has read.</param>
/// <param name="Lag">Records in its partitions after that position.</param>
/// <param name="Partitions">Partitions it is assigned.</param>
/// <param name="NewestCommitMicros">Commit time of the newest change it has.</param>
/// <param name="Latencies">Commit-to-service latencies since the last report, as counts by microseconds.</param>
internal sealed record ConsumerReport(
    long Applied, long Reread, long Repeated, long Gaps, long Position, long Lag, int Partitions,
    long NewestCommitMicros, Dictionary<long, long> Latencies);
