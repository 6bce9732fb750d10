using Millrace.Connect.Config;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Source;

/// <summary>Sorts the driver's errors into those that may pass and those that the user must fix.</summary>
internal static class MongoErrors
{
    public const int HistoryLost = 286;
    public const int TooLarge = 10334;
    private const int Unauthorized = 13;
    private const int AtlasRefusal = 8000;

    public static bool IsRefusal(MongoCommandException error) => error.Code is Unauthorized or AtlasRefusal;

    public static bool IsRetriable(Exception error) => error switch
    {
        MongoAuthenticationException => error.InnerException is { } cause && IsRetriable(cause),
        MongoCommandException command => TransientErrors.OfMongo(command.Code)
            || command.HasErrorLabel("ResumableChangeStreamError"),
        _ => error is MongoConnectionException or MongoClientException or MongoCursorNotFoundException
            or MongoExecutionTimeoutException or TimeoutException or IOException or System.Net.Sockets.SocketException
            && error is not (MongoConfigurationException or MongoIncompatibleDriverException),
    };

    public static ConnectorException? Explain(Exception error, ConnectorConfig config) => error switch
    {
        _ when IsRetriable(error) => null,
        MongoAuthenticationException => new("MongoDB refused the login",
            "correct mongodb.user, mongodb.password and mongodb.authsource, or the connection string", error),
        MongoCommandException command when IsRefusal(command) => new(
            "the user may not list, read or watch the captured collections", Grant(config), error),
        MongoCommandException { Code: TooLarge } => new("a change event is larger than 16 MiB",
            "set cursor.oversize.handling.mode=split, which needs MongoDB 7.0, or choose a capture.mode with fewer "
            + "copies of the document", error),
        MongoCommandException { CodeName: "SnapshotTooOld" } => new(
            "a read has outlasted MongoDB's history of snapshots",
            "raise minSnapshotHistoryWindowInSeconds. A pipeline's resync of the collection needs no snapshot", error),
        MongoCommandException command => new($"MongoDB refused a command: {command.ErrorMessage} ({command.CodeName})",
            "check cursor.pipeline and the snapshot filters; the connector needs MongoDB 6.0 or later", error),
        MongoException => new($"cannot use MongoDB: {error.Message}",
            $"check {ClientSettings.Url}; the connector needs MongoDB 6.0 or later", error),
        _ => null,
    };

    /// <summary>The statement that lets the user read the scope.</summary>
    public static string Grant(ConnectorConfig config)
    {
        if (ClientSettings.LoginOf(config) is not var (user, source))
            return "set mongodb.user and mongodb.password";
        var role = CaptureScope.Of(config).Database is { } database
            ? $"{{role: \"read\", db: {Quoted(database)}}}" : "{role: \"readAnyDatabase\", db: \"admin\"}";
        return $"db.getSiblingDB({Quoted(source)}).grantRolesToUser({Quoted(user)}, [{role}])";
    }

    /// <summary>A name as a string of the MongoDB shell.</summary>
    public static string Quoted(string name) => System.Text.Json.JsonSerializer.Serialize(name);
}
