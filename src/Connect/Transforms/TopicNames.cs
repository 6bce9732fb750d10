using Millrace.Connect.Config;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Transforms;

/// <summary>Validates topic names derived from record data.</summary>
internal static class TopicNames
{
    /// <summary>Replaces characters that Kafka forbids with '_'; throws if the result is still invalid.</summary>
    public static string Valid(string name)
    {
        var topic = TopicCharacters.Sanitised(name);
        return topic.Length is > 0 and <= TopicNaming.MaxLength && topic is not ("." or "..") ? topic
            : throw new ConnectorException($"'{name}' is not a valid topic name",
                "a topic's name has 1 to 249 characters; correct the row or the transform's properties");
    }
}
