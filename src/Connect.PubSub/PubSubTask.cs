using Google.Cloud.PubSub.V1;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;

namespace Millrace.Connect.PubSub;

/// <summary>
/// Publishes batches. Pub/Sub takes only one ordering key in a request, so the requests of a key follow each other,
/// and those of different keys or of none run at once.
/// </summary>
internal sealed class PubSubTask(ConnectorConfig config) : ISinkTask
{
    private const int MaxParallelRequests = 32;
    private readonly PubSubTopic _topic = new(config);
    private readonly MessageFormat _format = new(config);
    private readonly int _maxMessages = Math.Min(1000, config[PubSubProperties.MaxBufferSize]);
    private readonly int _maxBytes = config[PubSubProperties.MaxBufferBytes];

    public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
    {
        // All messages are made first, so that a record that cannot become one repeats no other.
        var lanes = batch.Records.Select(_format.MessageOf).ToList().GroupBy(message => message.OrderingKey)
            .SelectMany(same => same.Key.Length > 0 ? [[.. Requests(same)]] : Requests(same).Chunk(1));
        var options = new ParallelOptions
        {
            MaxDegreeOfParallelism = MaxParallelRequests,
            CancellationToken = cancellation,
        };
        await Parallel.ForEachAsync(lanes, options, async (requests, token) =>
        {
            foreach (var messages in requests)
                await _topic.PublishAsync(messages, token);
        });
    }

    public ValueTask DisposeAsync()
    {
        _topic.Dispose();
        return ValueTask.CompletedTask;
    }

    private List<List<PubsubMessage>> Requests(IEnumerable<PubsubMessage> messages)
    {
        var (requests, bytes) = (new List<List<PubsubMessage>>(), 0);
        foreach (var message in messages)
        {
            var size = message.CalculateSize();
            if (requests.Count == 0 || requests[^1].Count == _maxMessages || bytes + size > _maxBytes)
            {
                requests.Add([]);
                bytes = 0;
            }
            requests[^1].Add(message);
            bytes += size;
        }
        return requests;
    }
}
