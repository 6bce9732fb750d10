using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Config;
using Millrace.Connect.Cdc.Records;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Runtime;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Native;

/// <summary>MongoDB's own source connector, whose records are the change stream's events as they are.</summary>
public static class NativeSource
{
    public const string Class = "com.mongodb.kafka.connect.MongoSourceConnector";

    public static IConnectorPlugin Create() => new RecordPlugin(new NativeKind());
}

/// <summary>Describes MongoDB's own source connector to the runtime.</summary>
internal sealed class NativeKind : RecordSource
{
    public override SourceProperties Properties => NativeProperties.All;

    public override IEnumerable<string> Hosts(ConnectorConfig config) =>
        NativeConnection.UrlOf(config).Servers.Select(server => server.Host);

    public override async Task ConnectAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var server = await NativeConnection.OpenAsync(config, cancellation);
    }

    public override async Task<(IReadOnlyList<Finding> Findings, IReadOnlyList<string> Topics)> CheckAsync(
        ConnectorConfig config, CancellationToken cancellation)
    {
        var settings = new NativeSettings(config);
        using var server = await NativeConnection.OpenAsync(config, cancellation);
        var (end, _) = await server.EndAsync(cancellation);
        await using (var cursor = settings.Watch(server, end.Next - 1, splits: false))
            await cursor.FetchAsync(cancellation, wantsMore: false);
        return ([], settings.Scope is { Database: { } database, Collection: { } collection }
            ? [settings.Topics.Of(database, collection)] : []);
    }

    public override async Task RunAsync(RecordOutput output, CancellationToken cancellation)
    {
        using var server = await NativeConnection.OpenAsync(output.Config, cancellation);
        await new NativeTask(server, new NativeSettings(output.Config), output).RunAsync(cancellation);
    }

    public override void CheckOffset(JsonObject partition, JsonObject offset)
    {
        if (partition.Count != 1 || partition["ns"] is null)
            throw new FormatException("""A partition is {"ns":"mongodb://HOSTS/DATABASE.COLLECTION"}""");
        _ = NativeOffset.Parse(offset);
    }

    public override bool IsRetriable(Exception error) => MongoErrors.IsRetriable(error);

    public override ConnectorException Explain(Exception error, ConnectorConfig config) => error switch
    {
        _ when IsRetriable(error) => new(error.Message, "start MongoDB, or correct connection.uri", error),
        MongoAuthenticationException =>
            new("MongoDB refused the login", "correct the user, password and authSource in connection.uri", error),
        MongoCommandException command when MongoErrors.IsRefusal(command) => new(
            "the user may not list, read or watch the collections",
            config[NativeProperties.Database] is { Length: > 0 } database ? $"grant the role read on {database}"
                : "grant the role readAnyDatabase, or set database", error),
        MongoCommandException { Code: MongoErrors.TooLarge } => new("a change event is larger than 16 MiB",
            "use MongoDB 7.0, which can split it, or remove fields with pipeline", error),
        MongoCommandException command => new($"MongoDB refused a command: {command.ErrorMessage} ({command.CodeName})",
            "check pipeline, collation and change.stream.*; the connector needs MongoDB 6.0 or later", error),
        _ => new($"cannot read from MongoDB: {error.Message}",
            "check connection.uri; the connector needs MongoDB 6.0 or later", error),
    };
}
