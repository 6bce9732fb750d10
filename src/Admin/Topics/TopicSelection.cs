using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Client;
using Millrace.Protocol;

namespace Millrace.Admin.Topics;

/// <summary>Topics that are chosen by name or by pattern, and need not exist yet.</summary>
public sealed class TopicSelection
{
    private readonly List<string> _names;
    private readonly List<(string Text, Regex Regex)> _patterns;

    /// <param name="topics">Names, or patterns. A pattern matches the whole name; one that begins with ^ matches the
    /// start of a name, as in librdkafka, and is a pattern in any case.</param>
    /// <param name="arePatterns">All of them are patterns.</param>
    /// <exception cref="FormatException">A pattern is invalid, or cannot be matched in linear time.</exception>
    public TopicSelection(IEnumerable<string> topics, bool arePatterns)
    {
        var isPattern = topics.Distinct().ToLookup(topic => arePatterns || topic.StartsWith('^'));
        _names = [.. isPattern[false]];
        _patterns = [.. isPattern[true].Select(text => (text, Compile(text)))];
    }

    /// <summary>How often readers look for topics that have appeared.</summary>
    public static TimeSpan RefreshInterval { get; } = TimeSpan.FromSeconds(1);

    /// <summary>Topics that no pattern matches, besides the internal ones.</summary>
    public Predicate<string> IsOnlyByName { get; init; } = _ => false;

    public bool HasPatterns => _patterns.Count > 0;

    public bool IsSeveral => HasPatterns || _names.Count > 1;

    /// <summary>The selected topics that exist now.</summary>
    /// <exception cref="ClusterException">A name is invalid, or the user may not describe its topic.</exception>
    public async Task<IReadOnlyList<Topic>> FindAsync(TopicAdmin topics, CancellationToken cancellation)
    {
        var found = new List<Topic>();
        foreach (var name in _names)
        {
            try
            {
                found.Add(await topics.DescribeAsync(name, cancellation));
            }
            catch (ClusterException absent) when (absent.Code == ErrorCode.UnknownTopicOrPartition)
            {
                // Missing() names it.
            }
        }

        if (HasPatterns)
            found.AddRange((await topics.ListAsync(cancellation)).Where(topic => Matches(topic.Name)));
        return [.. found.DistinctBy(topic => topic.Name)];
    }

    /// <summary>
    /// Finds the selected topics again. While no broker is reachable, it returns the previous result.
    /// </summary>
    public async Task<IReadOnlyList<Topic>> RefreshAsync(
        TopicAdmin topics, IReadOnlyList<Topic> before, CancellationToken cancellation)
    {
        try
        {
            return await FindAsync(topics, cancellation);
        }
        catch (ClusterUnreachableException)
        {
            return before;
        }
    }

    /// <summary>Whether a pattern selects the topic.</summary>
    public bool Matches(string topic) => !topic.StartsWith("__", StringComparison.Ordinal)
        && !IsOnlyByName(topic) && _patterns.Exists(pattern => pattern.Regex.IsMatch(topic));

    /// <summary>Returns an error if a named topic is absent or nothing matches; otherwise null.</summary>
    public ClusterException? Missing(IReadOnlyList<Topic> found) =>
        _names.Except(found.Select(topic => topic.Name)).ToList() is { Count: > 0 } absent
            ? ClusterException.Of(ErrorCode.UnknownTopicOrPartition, string.Join(", ", absent))
            : found.Count > 0 ? null : ClusterException.Of(ErrorCode.UnknownTopicOrPartition,
                string.Join(", ", _patterns.Select(pattern => pattern.Text)), "no topic's name matches");

    private static Regex Compile(string pattern)
    {
        const RegexOptions Options = RegexOptions.CultureInvariant;
        try
        {
            var alone = LinearRegex.Compile(pattern, Options); // an error then has its offset in what the user wrote
            return pattern.StartsWith('^') ? alone : LinearRegex.Compile($@"\A(?:{pattern})\z", Options);
        }
        catch (RegexParseException wrong)
        {
            throw new FormatException($"{wrong.Message} Write a regular expression, such as 'shop\\..*'.", wrong);
        }
        catch (NotSupportedException wrong)
        {
            throw new FormatException($"The pattern '{pattern}' cannot be matched in bounded time. Write it without "
                + "look-around, back references and large repetition counts.", wrong);
        }
    }
}
