using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Tls;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Decides which document of which collection a record changes.</summary>
internal sealed class MongoSettings
{
    private readonly MongoFlavor _flavor;
    private readonly string _strategy;
    private readonly bool _appliesTombstones;
    private readonly bool _keepsOwnId;

    /// <exception cref="ConfigException">The connection string or a name is invalid.</exception>
    public MongoSettings(ConnectorConfig config, MongoFlavor flavor)
    {
        var hasHandler = config[MongoProperties.Handler].Length > 0;
        (Config, _flavor, _appliesTombstones) =
            (config, flavor, hasHandler || config[MongoProperties.DeleteOnNullValues]);
        Events = MongoProperties.DocumentHandlers.GetValueOrDefault(config[MongoProperties.Handler]);
        _keepsOwnId = !config[MongoProperties.OverwritesId];
        _strategy = hasHandler ? "FullKeyStrategy"
            : config[MongoProperties.DocumentIdStrategy][MongoProperties.Ids.Length..];
        try
        {
            Url = new MongoUrl(config[MongoProperties.ConnectionUri]);
        }
        catch (Exception e) when (e is MongoConfigurationException or ArgumentException or FormatException)
        {
            // The driver's message quotes the string.
            throw new ConfigException(MongoProperties.ConnectionUri, null,
                "must be a connection string: mongodb://host:27017");
        }
        if (Url.AuthenticationMechanism?.ToUpperInvariant() is "MONGODB-AWS" or "MONGODB-OIDC" or "GSSAPI")
            throw new ConfigException(MongoProperties.ConnectionUri, null,
                "has an authMechanism that is not supported; use SCRAM");
        if (HasStores && !Url.UseTls)
            throw new ConfigException(MongoProperties.ConnectionUri, null,
                "must have tls=true, or the stores in connection.ssl.* would have no effect");
        if (config[MongoProperties.Database].AsSpan().ContainsAny("/\\. \"$\0"))
            throw new ConfigException(MongoProperties.Database, config[MongoProperties.Database],
                "must not have / \\ . \" $ or a space");
        foreach (var (key, name) in config.All.Where(property => property.Key.Split('.')[^1] == "collection"))
        {
            if ((name.Length > 0 || key != "collection") && !IsName(NameTemplate.WithTopic(name, "t")))
                throw new ConfigException(key, name, "is not a collection's name; its only variable is ${topic}");
        }
    }

    public ConnectorConfig Config { get; }

    public bool HasStores =>
        Config[StoreProperties.SslTruststore].Length > 0 || Config[StoreProperties.SslKeystore].Length > 0;

    public MongoUrl Url { get; }

    public MongoEvents Events { get; }

    /// <summary>Whether a key has one document. Otherwise each record's whole value is a new document.</summary>
    public bool IsKeyed => _strategy is not ("BsonOidStrategy" or "KafkaMetaDataStrategy");

    public bool KeysByOffset => _strategy == "KafkaMetaDataStrategy";

    /// <summary>The name of a topic's collection before its dots are replaced.</summary>
    public string GivenCollectionOf(string topic) => NameTemplate.WithTopic(FormatOf(topic), topic);

    public string CollectionOf(string topic) => NameTemplate.WithTopic(
        FormatOf(topic), _flavor == MongoFlavor.Debezium ? topic.Replace('.', '_') : topic)
        is var name && IsName(name) && name != Config[MongoProperties.OffsetsCollection]
            ? name : throw new SinkRecordException("the topic's name is not valid for a collection");

    /// <summary>Whether no other topic has the same collection.</summary>
    public bool OwnsCollection(string topic) => Config[SinkProperties.Topics] is [_, ..] topics
        ? topics.Count(other => CollectionOf(other) == CollectionOf(topic)) <= 1
            && (topics.Count == 1 || topics.Contains(topic)
                || NameTemplate.HasTopic(FormatOf(topic)))
        : NameTemplate.HasTopic(FormatOf(topic));

    /// <summary>Whether a record changes nothing.</summary>
    public bool Skips(SinkRecord record) => record.IsTombstone
        ? !IsKeyed || !_appliesTombstones || Events == MongoEvents.ChangeStream
        : IsKeyed && record.Kind == ChangeKind.Skip;

    /// <summary>Returns an _id that MongoDB takes, and that a query does not take for an operator.</summary>
    public static BsonValue Valid(BsonValue id, SinkRecord record) => id is BsonArray or BsonRegularExpression
        || (id as BsonDocument)?.Names.Any(name => name is ['$', ..] and not ("$ref" or "$id" or "$db")) == true
            ? throw new SinkRecordException("MongoDB does not allow this value as _id", "_id", record) : id;

    public BsonValue IdOf(SinkRecord record)
    {
        if (_strategy == "ProvidedInValueStrategy" && record.Source is not null)
            Fillers.RefuseAsKey(record, ["_id"]);
        var id = _strategy switch
        {
            _ when !IsKeyed && _keepsOwnId && Provided(record.Value.Struct, record.Value) is not BsonNull and var own =>
                own,
            "BsonOidStrategy" => ObjectId.GenerateNewId(),
            "KafkaMetaDataStrategy" => $"{record.Partition.Topic}#{record.Partition.Partition}#{record.Offset}",
            "FullKeyStrategy" => BsonValues.Of(record.KeySchema, record.Key),
            "ProvidedInValueStrategy" when !record.IsTombstone =>
                Provided(record.Row ?? record.Before, record.Value),

            // ExtractNewDocumentState has the _id of a deleted document as id in the key.
            "ProvidedInValueStrategy" when record.Key.Struct?.Schema.Fields is [{ Name: "id" } key] =>
                BsonValues.Of(key.Schema, record.Key.Struct.Values[0]),
            _ => Provided(record.Key.Struct, record.Key),
        };
        return id is not BsonNull ? Valid(id, record)
            : throw new SinkRecordException($"{_strategy} finds no valid _id in the record", "_id", record);

        static BsonValue Provided(Struct? holder, Value whole) =>
            holder is null ? whole.IsNull ? BsonNull.Value : RawDocuments.IdOf(BsonText.Parse(BsonValues.JsonOf(whole)))
            : holder.Schema.IndexOf("_id") is var at and >= 0
                ? BsonValues.Of(holder.Schema.Fields![at].Schema, holder.Values[at]) : BsonNull.Value;
    }

    private static bool IsName(string name) => name is { Length: > 0 and <= 200 } && name[0] != '.'
        && !name.AsSpan().ContainsAny('$', '\0') && !name.StartsWith("system.", StringComparison.Ordinal);

    private string FormatOf(string topic) =>
        Config.All.GetValueOrDefault($"{MongoProperties.Override}{topic}.collection")
        ?? (Config[MongoProperties.Collection] is { Length: > 0 } format ? format : NameTemplate.OfTopic);
}
