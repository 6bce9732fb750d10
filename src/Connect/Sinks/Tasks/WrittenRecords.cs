using System.Runtime.CompilerServices;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>Reads the records that a sink has written last, for <see cref="ISinkTask.RecallAsync"/>.</summary>
internal sealed class WrittenRecords(ISink sink, ConnectorConfig config, RequestRouter router)
{
    private const int MaxRecords = 100;

    /// <summary>Leaves out the records that cannot be converted, which the target has not got either.</summary>
    public async IAsyncEnumerable<SinkRecord> BeforeAsync(
        TopicPartition partition, long offset, [EnumeratorCancellation] CancellationToken cancellation)
    {
        var first = await router.AllOffsetsAsync([partition], OffsetSpec.Earliest, cancellation);
        var stable = await router.AllOffsetsAsync([partition], OffsetSpec.LastStable, cancellation);
        var to = Math.Min(offset, stable[partition]);
        var from = Math.Max(first[partition], to - MaxRecords);
        if (from >= to)
            yield break;
        var pipeline = new SinkPipeline(config, _ => { }, sink);
        await foreach (var (_, raw) in router.ScanAsync([(partition, from, to)], cancellation))
        {
            if (pipeline.Convert(partition, raw).Record is { } record)
                yield return record;
        }
    }
}
