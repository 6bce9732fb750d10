using Millrace.Connect.Config;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;

namespace Millrace.Connect.Mongo.Source;

/// <summary>What a change stream watches: a collection, a database, or without either the whole deployment.</summary>
internal sealed record CaptureScope(string? Database, string? Collection)
{
    private const int MaxNesting = 100;

    public string Name { get; } = $"{Database ?? "*"}.{Collection ?? "*"}";

    /// <exception cref="ConfigException">capture.target does not fit capture.scope.</exception>
    public static CaptureScope Of(ConnectorConfig config) =>
        (config[SourceSettings.Scope], config[SourceSettings.CaptureTarget].Split('.', 2)) switch
        {
            ("deployment", _) => new(null, null),
            ("database", [{ Length: > 0 } database]) => new(database, null),
            ("collection", [{ Length: > 0 } database, { Length: > 0 } collection]) => new(database, collection),
            var (scope, _) =>
                throw new ConfigException(SourceSettings.CaptureTarget, config[SourceSettings.CaptureTarget],
                $"must name the {scope} to watch{(scope == "collection" ? ", as database.collection" : "")}"),
        };

    /// <summary>Parses a user's filter or pipeline.</summary>
    /// <exception cref="FormatException">It is not extended JSON of that type.</exception>
    public static T Parse<T>(string json) where T : BsonValue
    {
        // The driver's parser recurses without a limit.
        var (depth, quote) = (0, '\0');
        for (var i = 0; i < json.Length; i++)
        {
            if (json[i] == '\\')
                i++;
            else if (quote != '\0')
                quote = json[i] == quote ? '\0' : quote;
            else if (json[i] is '"' or '\'' or '/')
                quote = json[i];
            else if ((depth = Math.Max(0, depth + (json[i] is '{' or '[' ? 1 : json[i] is '}' or ']' ? -1 : 0)))
                > MaxNesting)
                throw new FormatException($"it has more than {MaxNesting} levels");
        }
        try
        {
            using var reader = new MongoDB.Bson.IO.JsonReader(json);
            return BsonSerializer.Deserialize<T>(reader) is var value && reader.IsAtEndOfFile() ? value
                : throw new FormatException("text follows its end");
        }
        catch (Exception e) when (e is InvalidOperationException or ArgumentException or OverflowException
            or BsonException or EndOfStreamException)
        {
            throw new FormatException(e.Message, e);
        }
    }

    public bool Contains(string database, string collection) =>
        (Database ?? database) == database && (Collection ?? collection) == collection;

    /// <summary>Opens the change stream at a cluster time.</summary>
    /// <param name="server">The connection.</param>
    /// <param name="from">The first cluster time to read.</param>
    /// <param name="options">Further options of $changeStream.</param>
    /// <param name="stages">The stages after it.</param>
    /// <param name="awaitMs">How long the server waits for a change before it reports its progress.</param>
    /// <param name="collation">The collation of the stages; null for binary comparisons.</param>
    public RawCursor Watch(MongoServer server, ulong from, BsonDocument options, IEnumerable<BsonValue> stages,
        int awaitMs, BsonDocument? collation = null)
    {
        var start = new BsonDocument("startAtOperationTime", MongoServer.Timestamp(from))
            .Add("allChangesForCluster", true, Database is null).AddRange(options);
        return new RawCursor(server, Database ?? "admin", new BsonDocument
        {
            ["aggregate"] = Collection is null ? 1 : Collection,
            ["pipeline"] = new BsonArray(stages.Prepend(new BsonDocument("$changeStream", start))),
            ["cursor"] = new BsonDocument("batchSize", 1),
        }.Add("collation", collation, collation is not null), awaitMs);
    }
}
