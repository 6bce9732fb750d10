using System.Globalization;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Config;

/// <summary>Validates the values in <see cref="CaptureProperties"/> that need more than their definition.</summary>
internal static class CommonChecks
{
    private const long MinQueueBytes = 65536;
    private const string DefaultQueueBytes = "16777216";
    private const string Include = ".include.list";

    /// <summary>Checks the values that depend on each other, and derives those that follow from others.</summary>
    public static void Check(Dictionary<string, string> values, ConfigReport report)
    {
        foreach (var (key, _) in values.Where(p => p.Key.EndsWith(Include, StringComparison.Ordinal) && p.Value != ""))
        {
            var exclude = key[..^Include.Length] + ".exclude.list";
            if (values.GetValueOrDefault(exclude) is { Length: > 0 } excluded)
                report.Add(exclude, excluded, $"cannot be set together with {key}; keep one of them");
        }

        var channels = values[SnapshotProperties.NotificationEnabledChannels]
            .Split(',', StringSplitOptions.TrimEntries);
        if (channels.Contains("sink") && values[SnapshotProperties.NotificationSinkTopicName].Length == 0)
            report.Add(SnapshotProperties.NotificationSinkTopicName, null,
                "is required by notification.enabled.channels=sink");
        if (channels.Contains("http")
            && !(Uri.TryCreate(values[SnapshotProperties.NotificationHttpUrl], UriKind.Absolute, out var url)
            && url.Scheme is "http" or "https"))
            report.Add(SnapshotProperties.NotificationHttpUrl, values[SnapshotProperties.NotificationHttpUrl],
                "must be an address such as https://example.org/hook");
        foreach (var (list, known) in new[]
        {
            ("signal.enabled.channels", "source,kafka,file"), ("notification.enabled.channels", "sink,log,http"),
        })
        {
            var others = values[list].Split(',', StringSplitOptions.TrimEntries)
                .Except(["", .. known.Split(',')]).ToList();
            if (others.Count > 0)
                report.Warn(list, $"unknown channel {string.Join(", ", others)}; supported: {known}");
        }
        report.Check(() => values[SnapshotProperties.Mode] = SnapshotProperties.ModeOf(values));
        foreach (var operation in values[CaptureProperties.SkippedOperations]
            .Split(',', StringSplitOptions.TrimEntries))
        {
            if (operation is not ("" or "none" or "c" or "u" or "d" or "t"))
                report.Add(CaptureProperties.SkippedOperations, operation, "must be a list of c, u, d, t, or none");
        }
    }

    /// <summary>Checks the values that every source has, whatever the form of its records.</summary>
    public static void CheckRuntime(Dictionary<string, string> values, ConfigReport report)
    {
        if (long.Parse(values[CaptureProperties.MaxQueueSizeInBytes], CultureInfo.InvariantCulture) < MinQueueBytes)
            values[CaptureProperties.MaxQueueSizeInBytes] = DefaultQueueBytes;
        report.Check(() => PropertyChecks.CheckAddresses(values[KafkaProperties.BootstrapServers]));
        if (values[KafkaProperties.BootstrapServers].Length == 0 && values["security.protocol"] != "PLAINTEXT")
            report.Add("security.protocol", values["security.protocol"],
                "applies only to an external cluster; set bootstrap.servers, or remove this property");
        var prefix = values[CaptureProperties.TopicPrefix];
        if (prefix.Any(c => !(char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-')))
            report.Add(CaptureProperties.TopicPrefix, prefix, "may contain letters, digits, '.', '_' and '-' only");
    }
}
