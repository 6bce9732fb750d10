using Millrace.Connect.Config;

namespace Millrace.Connect.Transforms;

/// <summary>Kafka Connect's RegexRouter: another topic for records whose topic matches as a whole.</summary>
internal sealed class RegexRouter(TransformOptions options) : ITransform
{
    private readonly UserPattern _regex = options.Pattern("regex");
    private readonly string _replacement = options.Required("replacement");

    public ConnectRecord Apply(ConnectRecord record) =>
        record with { Topic = _regex.Replace(record.Topic, _replacement) };

    public ConnectRecord Locate(ConnectRecord row) => Apply(row);
}
