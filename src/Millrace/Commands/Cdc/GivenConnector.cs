using System.CommandLine;
using Millrace.Admin;
using Millrace.Configuration;
using Millrace.Protocol;

namespace Millrace.Commands.Cdc;

/// <summary>The connector that a command is about, wherever its properties are kept.</summary>
internal static class GivenConnector
{
    public const string Description =
        "A connector's .properties or JSON file; or its name, if it was made in the console, by REST or in --config.";

    public static Option<string?> ServerFile { get; } = new("--config")
    {
        Description = "The server's file of settings, for a connector that stands there.",
        HelpName = "FILE",
    };

    /// <exception cref="UsageException">There is no such connector, or its file cannot be read.</exception>
    /// <exception cref="ClusterException">The cluster can't be asked for it.</exception>
    public static async Task<GivenProperties> PropertiesAsync(
        ParseResult result, string given, CancellationToken cancelled)
    {
        if (result.GetValue(ServerFile) is { } path)
        {
            var report = new SettingsReport();
            var variables = EnvironmentSettings.Read(Environment.GetEnvironmentVariables());
            var settings = ServerSettings.Of([.. SettingsFile.OfServer(path, report), .. variables], [], report);
            report.PrintWarnings();
            if (settings.Connectors.FirstOrDefault(connector => connector.Name == given) is { } found)
                return new(found.Given);
        }

        if (File.Exists(given) || given.Contains('/') || SettingsFormats.OfName(given) is not null)
            return new GivenProperties().WithConnectorFile(given);
        return new((await StoredAsync(result, cancelled)).GetValueOrDefault(given)?.Properties
            ?? throw new UsageException($"{given} is no file, and no connector of the console, of REST or in "
                + "--config. Give its file of properties, or the server's with --config."));
    }

    private static async Task<Dictionary<string, StoredConnector>> StoredAsync(
        ParseResult result, CancellationToken cancelled)
    {
        using var cluster = ClusterOptions.Connect(result);
        try
        {
            return await new ConnectorConfigs(cluster).ReadAsync(cancelled);
        }
        catch (ClusterException none) when (none.Code == ErrorCode.UnknownTopicOrPartition)
        {
            return [];
        }
    }
}
