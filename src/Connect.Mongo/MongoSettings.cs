using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Tls;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using MongoDB.Bson;
using MongoDB.Bson.Serialization;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Decides which document of which collection a record changes.</summary>
internal sealed class MongoSettings
{
    private readonly MongoFlavor _flavor;
    private readonly string _strategy;
    private readonly bool _appliesTombstones;

    /// <exception cref="ConfigException">The connection string or a name is invalid.</exception>
    public MongoSettings(ConnectorConfig config, MongoFlavor flavor)
    {
        var hasHandler = config[MongoProperties.Handler].Length > 0;
        (Config, _flavor, _appliesTombstones) =
            (config, flavor, hasHandler || config[MongoProperties.DeleteOnNullValues]);
        Events = MongoProperties.DocumentHandlers.GetValueOrDefault(config[MongoProperties.Handler]);
        HandlesRows = hasHandler && Events == MongoEvents.None;
        KeepsOwnId = !config[MongoProperties.OverwritesId];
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

    /// <summary>Whether a handler applies the events of a relational source.</summary>
    public bool HandlesRows { get; }

    /// <summary>Whether a value's _id takes precedence over the strategy's.</summary>
    public bool KeepsOwnId { get; }

    /// <summary>Whether a value whose _id has a document is refused.</summary>
    public bool OnlyInserts =>
        _strategy == "BsonOidStrategy" && Config[MongoProperties.WritemodelStrategy] == MongoProperties.InsertOne;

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
        ? !IsKeyed || !_appliesTombstones || Events == MongoEvents.ChangeStream || (HandlesRows && record.Key.IsNull)
        : (IsKeyed && record.Kind == ChangeKind.Skip) || (HandlesRows && IsSchemaChange(record));

    /// <summary>Whether a record is a change event of a table without a key.</summary>
    public bool IsKeyless(SinkRecord record) => HandlesRows && record is { Key.IsNull: true, Operation: not null };

    /// <summary>Returns an _id that MongoDB takes, and that a query does not take for an operator.</summary>
    public static BsonValue Valid(BsonValue id, SinkRecord record) => id is BsonArray or BsonRegularExpression
        || (id as BsonDocument)?.Names.Any(name => name is ['$', ..] and not ("$ref" or "$id" or "$db")) == true
            ? throw new SinkRecordException("MongoDB does not allow this value as _id", "_id", record) : id;

    /// <summary>The document that a key has as JSON text; null for any other key.</summary>
    public static BsonDocument? DocumentInText(Value key)
    {
        if (key.Kind != DataKind.String || key.Utf8.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..])
            return null;
        try
        {
            var bytes = BsonText.Parse(key.Utf8);
            return RawDocuments.HasReservedName(bytes) ? null : BsonSerializer.Deserialize<BsonDocument>(bytes);
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException)
        {
            return null;
        }
    }

    public BsonValue IdOf(SinkRecord record)
    {
        var own = OwnIdOf(record);
        var isOfRow = _strategy == "ProvidedInValueStrategy" ? record.Source is not null : IsKeyed && own is not null;
        if (isOfRow)
            Fillers.RefuseAsKey(record, ["_id"]);
        var id = own ?? StrategyIdOf(record);
        return id is not BsonNull ? Valid(id, record)
            : throw new SinkRecordException($"{_strategy} finds no valid _id in the record", "_id", record);
    }

    /// <summary>The text of a JSON key, which is its _id in a collection that 0.3.0 wrote; null for other keys.
    /// </summary>
    public BsonString? TextIdOf(SinkRecord record) => _strategy == "FullKeyStrategy"
        && DocumentInText(record.Key) is not null && OwnIdOf(record) is null ? new(record.Key.Text) : null;

    /// <summary>The _id that 0.3.0 took from the key, if the value's own differs from it; otherwise null.</summary>
    public BsonValue? OverriddenIdOf(SinkRecord record)
    {
        if (!IsKeyed || OwnIdOf(record) is not { } own)
            return null;
        var ofKey = _strategy == "FullKeyStrategy" ? BsonValues.Of(record.KeySchema, record.Key)
            : record.Key.Struct is { } key ? Provided(key, record.Key)
            : DocumentInText(record.Key)?.GetValue("_id", BsonNull.Value);
        return ofKey is null or BsonNull || ofKey.CompareTo(own) == 0 ? null : ofKey;
    }

    /// <summary>Whether a row has a field _id whose value is neither the document's _id nor a part of it.</summary>
    public bool LeavesOutId(SinkRecord record)
    {
        var takesIdFromKey = IsKeyed && _strategy != "ProvidedInValueStrategy";
        return takesIdFromKey && KeepsOwnId && (HandlesRows || record.Operation is not null)
            && record.Row?["_id"] is { IsNull: false, IsUnchanged: false } id
            && record.Key != id && record.Key.Struct?.Values.AsSpan().Contains(id) != true
            && DocumentInText(record.Key)?.Contains("_id") != true;
    }

    /// <summary>A handler ignores the value's _id, and ProvidedInValueStrategy finds it by itself.</summary>
    private BsonValue? OwnIdOf(SinkRecord record) =>
        KeepsOwnId && !HandlesRows && _strategy != "ProvidedInValueStrategy"
        && Provided(record.Value.Struct, record.Value) is not BsonNull and var own ? own : null;

    private BsonValue StrategyIdOf(SinkRecord record) => _strategy switch
    {
        "BsonOidStrategy" => ObjectId.GenerateNewId(),
        "KafkaMetaDataStrategy" => $"{record.Partition.Topic}#{record.Partition.Partition}#{record.Offset}",
        "FullKeyStrategy" => DocumentInText(record.Key) ?? BsonValues.Of(record.KeySchema, record.Key),
        "ProvidedInValueStrategy" when !record.IsTombstone => Provided(record.Row ?? record.Before, record.Value),

        // ExtractNewDocumentState has the _id of a deleted document as id in the key.
        "ProvidedInValueStrategy" when record.Key.Struct?.Schema.Fields is [{ Name: "id" } key] =>
            BsonValues.Of(key.Schema, record.Key.Struct.Values[0]),
        _ => Provided(record.Key.Struct, record.Key),
    };

    private static BsonValue Provided(Struct? holder, Value whole) =>
        holder is null ? whole.IsNull ? BsonNull.Value : RawDocuments.IdOf(BsonText.Parse(BsonValues.JsonOf(whole)))
        : holder.Schema.IndexOf("_id") is var at and >= 0 && !holder.Values[at].IsUnchanged
            ? BsonValues.Of(holder.Schema.Fields![at].Schema, holder.Values[at]) : BsonNull.Value;

    /// <summary>Without a schema's name, only its fields and its key show Debezium's schema change event.</summary>
    private static bool IsSchemaChange(SinkRecord record) => record is { Operation: null, Row: { } value }
        && record.Key.Struct?.Schema.Fields is [{ Name: "databaseName" }] && value.Schema.IndexOf("ddl") >= 0
        && value["source"].Struct is not null;

    private static bool IsName(string name) => name is { Length: > 0 and <= 200 } && name[0] != '.'
        && !name.AsSpan().ContainsAny('$', '\0') && !name.StartsWith("system.", StringComparison.Ordinal);

    private string FormatOf(string topic) =>
        Config.All.GetValueOrDefault($"{MongoProperties.Override}{topic}.collection")
        ?? (Config[MongoProperties.Collection] is { Length: > 0 } format ? format : NameTemplate.OfTopic);
}
