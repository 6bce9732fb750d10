using Millrace.Connect.Postgres;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Transforms;

/// <summary>Topic names that come out of data.</summary>
internal static class TopicNames
{
    /// <summary>The name with what Kafka forbids replaced by '_'; refused where nothing sensible is left.</summary>
    public static string Valid(string name)
    {
        var topic = TopicNaming.Sanitised(name);
        return topic.Length is > 0 and <= TopicNaming.MaxLength && topic is not ("." or "..") ? topic
            : throw new ConnectorException($"'{name}' was to be the name of a topic",
                "a topic's name has 1 to 249 characters; correct the row or the transform's properties");
    }
}
