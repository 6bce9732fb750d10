using Millrace.Connect.Config;
using Millrace.Schemas.Converters;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's RegexRouter: another topic for records whose topic matches as a whole.</summary>
internal sealed class RegexRouter : ITransform
{
    private readonly UserPattern _regex;
    private readonly string _replacement;

    /// <summary>Records come in runs of one topic, and a match costs more than the rest of a record.</summary>
    private Route? _last;

    public RegexRouter(TransformOptions options)
    {
        _regex = options.Pattern("regex");
        _replacement = JavaRegex.Replacement(options.Required("replacement"), _regex.Groups);
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        if (_last is not { } route || route.From != record.Topic)
            _last = route = new Route(record.Topic, _regex.Replace(record.Topic, _replacement));
        return record with { Topic = route.To };
    }

    public ConnectRecord Locate(ConnectRecord row) => Apply(row);

    private sealed record Route(string From, string To);
}
