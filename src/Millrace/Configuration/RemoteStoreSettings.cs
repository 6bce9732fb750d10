using Millrace.Broker.Io.Disk;
using Millrace.Core.Configs;
using Millrace.Tiering;

namespace Millrace.Configuration;

/// <summary>Validates the settings that give a server its remote store.</summary>
internal static class RemoteStoreSettings
{
    /// <summary>Returns null if tiered storage is off, or after reporting a problem.</summary>
    public static RemoteLocation? Read(
        BrokerSettings broker, IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
    {
        var url = given.GetValueOrDefault(RemoteStoreConfigs.Url);
        switch (broker[TieringConfigs.SystemEnable], HasUrl: broker[RemoteStoreConfigs.Url].Length > 0)
        {
            case (true, HasUrl: true):
                return Parse(broker, url!, report);
            case (true, HasUrl: false):
                report.Refuse(given[TieringConfigs.SystemEnable], $"needs {RemoteStoreConfigs.Url}, such as "
                    + "s3://BUCKET/PREFIX. Segments that a plugin of Kafka has uploaded cannot be read");
                break;
            case (false, _) when broker[TieringConfigs.TiersNewTopics]:
                report.Refuse(given[TieringConfigs.TiersNewTopics],
                    $"needs a store: set {TieringConfigs.SystemEnable}=true and {RemoteStoreConfigs.Url}");
                break;
            case (false, HasUrl: true):
                report.Warn(url!, $"no effect without {TieringConfigs.SystemEnable}=true");
                break;
        }

        return null;
    }

    private static RemoteLocation? Parse(BrokerSettings broker, GivenValue url, SettingsReport report)
    {
        try
        {
            var location = RemoteLocation.Parse(broker[RemoteStoreConfigs.Url]);
            foreach (var data in DataDirectories.Paths(broker[LogDirConfigs.Directories]))
            {
                var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(data));
                if ($"{location.Directory}/".StartsWith($"{folder}/", StringComparison.Ordinal))
                    report.Refuse(url, $"must not be inside the data directory {data}");
            }

            return location;
        }
        catch (FormatException wrong)
        {
            report.Refuse(url, wrong.Message);
            return null;
        }
    }
}
