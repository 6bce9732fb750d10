using Millrace.Client;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// Keeps the rows that a repair removes, because no target shows who has written a row. Like dead letters, they never
/// expire, and only the readers of their topic may read them.
/// </summary>
internal sealed class RemovedRows(SinkContext context, RequestRouter router, string source)
{
    public const string Prefix = "millrace-removed-";

    public string Topic { get; } = Prefix + source;

    /// <summary>Stores each row under the connector's name. They are durable on return.</summary>
    public async Task KeepAsync(IEnumerable<byte[]> rows, CancellationToken cancellation)
    {
        const int RowsAtOnce = 20;
        var creation = KafkaProperties.All.ToDictionary(property => property.Name, property => property.Default ?? "");
        creation["topic.creation.default.retention.ms"] = "-1";
        await new Topics(router, new ConnectorConfig(creation, creation), context.Log)
            .EnsureAsync([Topic], cancellation);
        using var guard = new DeadLetterGuard(router, context.Config, Topic);
        await guard.BeforeWriteAsync([source], cancellation);
        var producer = new PlainProducer(router, TimeProvider.System) { MayRepeat = true };
        var key = System.Text.Encoding.UTF8.GetBytes(context.Name);
        foreach (var some in rows.Select(row => new PlainRecord(key, row)).Chunk(RowsAtOnce))
            await producer.AppendAsync(new TopicPartition(Topic, 0), some, cancellation);
    }
}
