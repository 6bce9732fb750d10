using System.Text.RegularExpressions;
using Millrace.Connect.Config;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's RegexRouter: another topic for records whose topic matches as a whole.</summary>
internal sealed partial class RegexRouter : ITransform
{
    private readonly UserPattern _regex;
    private readonly string _replacement;

    public RegexRouter(TransformOptions options)
    {
        _regex = options.Pattern("regex");
        // Java reads \x as x, and takes a second digit after $ only if a group has that number.
        _replacement = JavaSyntax().Replace(options.Required("replacement"), found =>
            found.Value[0] == '\\' ? found.Value[1..].Replace("$", "$$", StringComparison.Ordinal)
            : (found.Value[1] - '0') * 10 + found.Value[2] - '0' <= _regex.Groups ? found.Value
            : $"${{{found.Value[1]}}}{found.Value[2]}");
    }

    public ConnectRecord Apply(ConnectRecord record) =>
        record with { Topic = _regex.Replace(record.Topic, _replacement) };

    public ConnectRecord Locate(ConnectRecord row) => Apply(row);

    [GeneratedRegex(@"\\.|\$[0-9]{2}")]
    private static partial Regex JavaSyntax();
}
