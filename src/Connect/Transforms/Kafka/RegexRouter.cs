using Millrace.Connect.Config;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's RegexRouter: another topic for records whose topic matches as a whole.</summary>
internal sealed class RegexRouter : ITransform
{
    private readonly UserPattern _regex;
    private readonly string _replacement;

    public RegexRouter(TransformOptions options)
    {
        _regex = options.Pattern("regex");
        _replacement = JavaRegex.Replacement(options.Required("replacement"), _regex.Groups);
    }

    public ConnectRecord Apply(ConnectRecord record) =>
        record with { Topic = _regex.Replace(record.Topic, _replacement) };

    public ConnectRecord Locate(ConnectRecord row) => Apply(row);
}
