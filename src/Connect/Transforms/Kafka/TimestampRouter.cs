using Millrace.Connect.Config;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>
/// Kafka Connect's TimestampRouter: the topic's name gets the record's timestamp. A record that has none yet gets the
/// present time, as it would when it is sent.
/// </summary>
internal sealed class TimestampRouter(TransformOptions options) : ITransform
{
    private readonly string _topic = options.Text("topic.format", "${topic}-${timestamp}");
    private readonly JavaDateFormat _format = options.DateFormat("timestamp.format", "yyyyMMdd");

    public ConnectRecord Apply(ConnectRecord record)
    {
        var timestamp = record.Timestamp ?? DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        var topic = NameTemplate.WithTopic(_topic, record.Topic)
            .Replace("${timestamp}", _format.Format(timestamp), StringComparison.Ordinal);
        return record with { Topic = TopicNames.Valid(topic), Timestamp = timestamp };
    }
}
