using System.Globalization;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// Writes time series collections. They take no transactions and have no unique _id, so delivery is at least once. A
/// collection's kind is read once, and again after the task has failed. Owned by one task.
/// </summary>
internal sealed class TimeSeries(MongoConnection mongo)
{
    private const int NamespaceExists = 48;
    private const int MaxCollections = 10_000;

    private static readonly string[] TimeFormats =
        ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm:ss.FFFK", "yyyy-MM-dd HH:mm:ss.FFFK"];

    public static readonly SettingList Properties = new();

    public static readonly StringSetting TimeField = new(Properties, "timeseries.timefield", "",
        "Creates missing collections as time series with this field as time.");
    public static readonly StringSetting MetaField = new(Properties, "timeseries.metafield", "",
        "The field that names the series, in a new time series collection.");
    public static readonly StringSetting Granularity = new(Properties, "timeseries.granularity", "",
        "The usual time between the measurements of a new time series.",
        ConfigRule.Among("", "seconds", "minutes", "hours"));
    public static readonly LongSetting Expiry = new(Properties, "timeseries.expire.after.seconds", 0,
        "The age at which a new time series drops documents; 0 for never.", ConfigRule.AtLeast(0));
    public static readonly BoolSetting Converts = new(Properties, "timeseries.timefield.auto.convert", false,
        "Whether milliseconds or ISO 8601 text in the time field become a date.");

    private readonly ConnectorConfig _config = mongo.Settings.Config;
    private readonly Dictionary<string, bool> _isTimeSeries = [];

    public static void Check(MongoSettings settings, ConfigReport report)
    {
        var hasTimeField = settings.Config[TimeField].Length > 0;
        if (hasTimeField && settings.IsKeyed)
            report.Add(TimeField, null, $"needs a document for each record: remove {MongoProperties.Handler} and "
                + "document.id.strategy");
        foreach (var set in Properties.Where(it => !hasTimeField && settings.Config.TextOf(it) != it.Default))
            report.Warn(set.Name, $"it needs {TimeField}");
    }

    /// <summary>Returns "collection", "timeseries" or "view"; null if there is none of that name.</summary>
    public async Task<string?> KindOfAsync(string name, CancellationToken cancellation)
    {
        var list = new BsonDocument
        {
            ["listCollections"] = 1,
            ["filter"] = new BsonDocument("name", name),
            ["nameOnly"] = true,
            ["authorizedCollections"] = true,
        };
        var found = await mongo.Database.RunCommandAsync<BsonDocument>(list, cancellationToken: cancellation);
        return found["cursor"]["firstBatch"].AsBsonArray.FirstOrDefault()?["type"].AsString;
    }

    /// <summary>Returns whether a collection is a time series, and creates it as one if the properties say so.
    /// </summary>
    /// <exception cref="ConnectorException">The collection's kind does not suit the properties.</exception>
    public async ValueTask<bool> OpenAsync(string name, CancellationToken cancellation)
    {
        if (_isTimeSeries.TryGetValue(name, out var known))
            return known;
        var isWanted = _config[TimeField].Length > 0;
        if (isWanted && await KindOfAsync(name, cancellation) is null)
            await CreateAsync(name, cancellation);
        var isTimeSeries = await KindOfAsync(name, cancellation) == "timeseries";
        if (isWanted && !isTimeSeries)
            throw new ConnectorException($"collection {name} is not a time series", $"drop it, or remove {TimeField}");
        if (isTimeSeries && mongo.Settings.IsKeyed)
            throw new ConnectorException($"collection {name} is a time series, whose documents cannot be replaced",
                $"write to another, or remove {MongoProperties.Handler} and document.id.strategy");
        if (_isTimeSeries.Count >= MaxCollections)
            _isTimeSeries.Clear();
        return _isTimeSeries[name] = isTimeSeries;
    }

    public Task InsertAsync(string name, IEnumerable<SinkRecord> records, CancellationToken cancellation)
    {
        var allowed = _config.AllowedLosses;
        var documents = records.Select(record =>
            WithDate(BsonValues.Document(record, mongo.Settings.IdOf(record), isWhole: true, null, allowed))).ToList();
        return mongo.Collection(name).InsertManyAsync(documents, null, cancellation);
    }

    /// <summary>Another form stays, and the server refuses it.</summary>
    private BsonDocument WithDate(BsonDocument document)
    {
        var field = _config[TimeField];
        var date = !_config[Converts] ? null : document.GetValue(field, BsonNull.Value) switch
        {
            (BsonInt32 or BsonInt64) and var millis => new BsonDateTime(millis.ToInt64()),
            BsonString text when DateTimeOffset.TryParseExact(text.Value, TimeFormats, CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal, out var time) => new BsonDateTime(time.ToUnixTimeMilliseconds()),
            _ => null,
        };
        return date is null ? document : new BsonDocument(document.Elements).Set(field, date);
    }

    private async Task CreateAsync(string name, CancellationToken cancellation)
    {
        var series = new BsonDocument("timeField", _config[TimeField])
            .Add("metaField", _config[MetaField], _config[MetaField].Length > 0)
            .Add("granularity", _config[Granularity], _config[Granularity].Length > 0);
        var create = new BsonDocument("create", name).Add("timeseries", series)
            .Add("expireAfterSeconds", _config[Expiry], _config[Expiry] > 0);
        try
        {
            await mongo.Database.RunCommandAsync<BsonDocument>(create, cancellationToken: cancellation);
        }
        catch (MongoCommandException e) when (e.Code == NamespaceExists)
        {
            // Another task has created it.
        }
    }
}
