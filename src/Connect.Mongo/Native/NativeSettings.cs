using System.Globalization;
using System.Text.Json.Nodes;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Mongo.Source;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Native;

/// <summary>The configuration of MongoDB's own source connector, parsed. Owned by one task.</summary>
internal sealed class NativeSettings
{
    private const string SplitStage = "$changeStreamSplitLargeEvent";
    private readonly BsonDocument? _collation;

    /// <exception cref="ConfigException">A property is malformed.</exception>
    public NativeSettings(ConnectorConfig config)
    {
        Config = config;
        Scope = new CaptureScope(NullIfEmpty(NativeProperties.Database), NullIfEmpty(NativeProperties.Collection));
        if (Scope is { Database: null, Collection: not null })
            throw new ConfigException(NativeProperties.Collection, Scope.Collection, "needs database");
        Pipeline = Stages(NativeProperties.Pipeline);
        CopyPipeline = Stages(Preferred(NativeProperties.CopyPipeline, NativeProperties.OldCopyPipeline));
        var filter = Preferred(NativeProperties.CopyNamespaceRegex, NativeProperties.OldCopyNamespaceRegex);
        _ = new UserPattern(filter, config[filter]);
        CopiedNamespaces = new UserPattern(filter, $".*(?:{config[filter]}).*");
        _collation = Json<BsonDocument>(NativeProperties.Collation);
        StartTime = NullIfEmpty(NativeProperties.StartTime) is { } time ? TimeOf(time) : null;
        Topics = new NamespaceTopics(config, Json<BsonDocument>(NativeProperties.TopicNamespaceMap) ?? []);
        Keys = new DocumentFormat(config, "key");
        Values = new DocumentFormat(config, "value");
    }

    public ConnectorConfig Config { get; }

    public CaptureScope Scope { get; }

    /// <summary>The user's stages, but for the splitting of large events, which the task asks for by itself.</summary>
    public List<BsonDocument> Pipeline { get; }

    public List<BsonDocument> CopyPipeline { get; }

    public UserPattern CopiedNamespaces { get; }

    /// <summary>The cluster time of startup.mode=timestamp; null for now.</summary>
    public ulong? StartTime { get; }

    public NamespaceTopics Topics { get; }

    public DocumentFormat Keys { get; }

    public DocumentFormat Values { get; }

    public string StartupMode =>
        NullIfEmpty(NativeProperties.StartupMode)
            ?? (Config[NativeProperties.CopyExisting] ? "copy_existing" : "latest");

    public bool CopyMayUseDisk =>
        Config[Preferred(NativeProperties.CopyAllowDiskUse, NativeProperties.OldCopyAllowDiskUse)];

    public bool ToleratesErrors =>
        Config[Preferred(NativeProperties.MongoErrorsTolerance, CaptureProperties.ErrorsTolerance)] == "all";

    public string DeadLetterTopic => Config[Preferred(NativeProperties.MongoDeadLetters, NativeProperties.DeadLetters)];

    /// <summary>The source partition. Its hosts are sorted and have a port only if connection.uri gives one.</summary>
    public JsonObject Partition
    {
        get
        {
            var uri = Config[NativeProperties.ConnectionUri].Split("://", 2);
            var hosts = uri[1].Split('/', '?')[0].Split('@')[^1].Split(',').Order(StringComparer.Ordinal);
            var collection = Scope.Collection is null ? "" : $".{Scope.Collection}";
            return new()
            {
                ["ns"] = NullIfEmpty(NativeProperties.OffsetPartitionName)
                    ?? $"{uri[0]}://{string.Join(',', hosts)}/{Scope.Database}{collection}",
            };
        }
    }

    /// <summary>Opens the change stream at a cluster time, optionally with large events in fragments.</summary>
    public RawCursor Watch(MongoServer server, ulong from, bool splits)
    {
        var after = Config[NativeProperties.PublishFullDocumentOnly] ? "updateLookup"
            : Config[NativeProperties.FullDocument];
        var before = Config[NativeProperties.FullDocumentBeforeChange];
        var options = new BsonDocument()
            .Add("fullDocument", after, after is not ("" or "default"))
            .Add("fullDocumentBeforeChange", before, before is not ("" or "default"))
            .Add("showExpandedEvents", true, Config[NativeProperties.ShowExpandedEvents]);
        var stages = splits ? Pipeline.Append(new BsonDocument(SplitStage, new BsonDocument())) : Pipeline;
        return Scope.Watch(server, from, options, stages, (int)Config[NativeProperties.PollAwaitTimeMs], _collation);
    }

    private static ulong TimeOf(string text)
    {
        var isInstant = DateTimeOffset.TryParseExact(text, "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK",
            CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var instant);
        var digits = isInstant ? instant.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture) : text;
        if (uint.TryParse(digits, CultureInfo.InvariantCulture, out var seconds))
            return (ulong)seconds << 32;
        try
        {
            return (ulong)CaptureScope.Parse<BsonTimestamp>(text).Value;
        }
        catch (FormatException)
        {
            throw new ConfigException(NativeProperties.StartTime, text,
                """must be seconds since 1970, a time such as 2024-01-31T12:00:00Z, or {"$timestamp":{"t":1,"i":0}}""");
        }
    }

    private string? NullIfEmpty(StringSetting key) => Config[key] is { Length: > 0 } value ? value : null;

    /// <summary>Chooses among two names of one property.</summary>
    private T Preferred<T>(T first, T second) where T : ConfigDefinition =>
        Config.Given.ContainsKey(first.Name) ? first : second;

    private List<BsonDocument> Stages(StringSetting key) =>
    [
        .. (Json<BsonArray>(key) ?? []).Select(stage => stage as BsonDocument
            ?? throw new ConfigException(key, null, "must be an array of stages"))
            .Where(stage => !stage.Contains(SplitStage)),
    ];

    /// <summary>As in MongoDB's connector, text that is invalid as it is gets its backslashes escaped.</summary>
    private T? Json<T>(StringSetting key) where T : BsonValue
    {
        if (NullIfEmpty(key) is not { } text)
            return null;
        FormatException? problem = null;
        foreach (var json in new[] { text, text.Replace(@"\", @"\\", StringComparison.Ordinal) })
        {
            try
            {
                return CaptureScope.Parse<T>(json);
            }
            catch (FormatException e)
            {
                problem ??= e;
            }
        }
        throw new ConfigException(key, null, $"is not valid extended JSON: {problem!.Message}");
    }
}
