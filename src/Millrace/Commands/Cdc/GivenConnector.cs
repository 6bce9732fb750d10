using System.CommandLine;
using Millrace.Admin;
using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Commands.Cdc;

/// <summary>The connector that a command is about, wherever its properties are kept.</summary>
internal static class GivenConnector
{
    public const string Description =
        "A connector's file of properties; or its name, if it was made in the console or by REST, or is in --config.";

    public static Option<string?> ServerFile { get; } = new("--config")
    {
        Description = "The server's file of settings, for a connector that stands there.",
        HelpName = "FILE",
    };

    /// <exception cref="UsageException">There is no such connector.</exception>
    /// <exception cref="ConfigException">Its file can't be read.</exception>
    /// <exception cref="ClusterException">The cluster can't be asked for it.</exception>
    public static async Task<Dictionary<string, string>> PropertiesAsync(
        ParseResult result, string given, CancellationToken cancelled)
    {
        if (result.GetValue(ServerFile) is { } path)
        {
            var settings = ServerSettings.Of(
                [.. SettingsFile.Load(path), .. EnvironmentSettings.Read(Environment.GetEnvironmentVariables())], []);
            if (settings.Connectors.FirstOrDefault(connector => connector.Name == given) is { } found)
                return new(found.Given);
        }

        if (Path.GetExtension(given) is ".yaml" or ".yml")
            throw new UsageException($"{given} is a server's file: give the connector's name, and --config {given}.");
        if (File.Exists(given) || given.Contains('/') || Path.GetExtension(given) == ".properties")
            return PropertiesFile.Load(given);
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
