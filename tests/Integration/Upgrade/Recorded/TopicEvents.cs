using System.Text;
using System.Text.RegularExpressions;
using Confluent.Kafka;
using Millrace.Integration.Restoring;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>Keeps what librdkafka has read from a release's topics, and compares this build's with it.</summary>
internal static partial class TopicEvents
{
    private const string Folder = "events";

    /// <summary>The topics of a capture's tables and transactions.</summary>
    public static List<string> TopicsOf(MillraceServer server, string prefix)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = server.Bootstrap }).Build();
        var topics = admin.GetMetadata(Librdkafka.Timeout).Topics.Select(topic => topic.Topic);
        return [.. topics.Where(topic => topic.StartsWith($"{prefix}.", StringComparison.Ordinal))];
    }

    public static void Save(MillraceServer server, Recording recording, IEnumerable<string> topics)
    {
        Directory.CreateDirectory(recording.PathOf(Folder));
        foreach (var topic in topics)
            File.WriteAllLines(recording.PathOf($"{Folder}/{topic}"), Read(server, topic));
    }

    /// <param name="isMadeOfRows">
    /// A journal of rows has no events, so <c>source.version</c> is that of the program which reads it.
    /// </param>
    public static async Task UntilAsSavedAsync(MillraceServer server, Recording recording, bool isMadeOfRows = false)
    {
        foreach (var (topic, saved) in Saved(recording))
        {
            List<string> found = [];
            await Poll.Until(() => (found = Read(server, topic)).Count >= saved.Length,
                () => $"{topic} has {found.Count} of {saved.Length} records\n{server.Errors}");
            Assert.Equal(saved.Select(Compared), found.Select(Compared));
        }

        string Compared(string line) => isMadeOfRows ? SourceVersion().Replace(line, "") : line;
    }

    public static void AssertBeginAsSaved(MillraceServer server, Recording recording)
    {
        foreach (var (topic, saved) in Saved(recording))
            Assert.Equal(saved, Read(server, topic).Take(saved.Length));
    }

    public static void AssertHaveSavedKeys(MillraceServer server, Recording recording)
    {
        foreach (var (topic, saved) in Saved(recording))
            Assert.Empty(saved.Select(KeyOf).Except(Read(server, topic).Select(KeyOf)));

        static string KeyOf(string line) => line.Split('\t')[0];
    }

    [GeneratedRegex("""(?<="source":\{"version":")[^"]+""")]
    private static partial Regex SourceVersion();

    private static IEnumerable<(string Topic, string[] Records)> Saved(Recording recording) =>
        Directory.GetFiles(recording.PathOf(Folder)).Select(file => (Path.GetFileName(file), File.ReadAllLines(file)));

    /// <summary>A line for each record, with its key, value and headers. The archives have this form.</summary>
    private static List<string> Read(MillraceServer server, string topic) =>
        Librdkafka.Read(server.Bootstrap, topic).ConvertAll(record =>
        {
            var message = record.Message;
            var headers = message.Headers.Select(it => $"{it.Key}={Encoding.UTF8.GetString(it.GetValueBytes() ?? [])}");
            return string.Join('\t', [message.Key ?? "(none)", message.Value ?? "(none)", .. headers]);
        });
}
