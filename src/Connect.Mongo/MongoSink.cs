using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Mongo.Source;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>The sink for MongoDB, under the names of MongoDB's or Debezium's connector.</summary>
public sealed partial class MongoSink(MongoFlavor flavor) : ISink, ISchemaPlanner, ITargetFactory, ICutoverTarget
{
    public IEnumerable<ConfigDefinition> Properties => MongoProperties.Of(flavor);

    public bool IsFamily(string key) => key.StartsWith(MongoProperties.Override, StringComparison.Ordinal);

    public OriginalProperties Original => MongoOriginals.All;

    public IReadOnlyDictionary<string, string> Translate(IReadOnlyDictionary<string, string> given, ConfigReport report)
    {
        var properties = new Dictionary<string, string>(given);
        OriginalTolerance.Translate(properties, report, "mongo.errors.tolerance", "all", "data");
        return properties;
    }

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        foreach (var (key, _) in config.Family(MongoProperties.Override).Where(p => !MongoProperties.IsOverride(p.Key)))
            report.Add(key, null, "is not supported; only a topic's collection can be overridden, so give the topic a "
                + "connector of its own");
        TimeSeries.Check(new MongoSettings(config, flavor), report);
        if (!IsKeyed(config) && config[MongoProperties.DeleteOnNullValues])
            report.Add(MongoProperties.DeleteOnNullValues, "true",
                "needs a document.id.strategy that takes _id from the key");
        if (config[MongoProperties.WritemodelStrategy] != MongoProperties.InsertOne)
            return;
        if (config[MongoProperties.Handler].Length > 0)
            report.Warn(MongoProperties.WritemodelStrategy,
                $"{MongoProperties.Handler} decides how documents are written");
        else if (IsKeyed(config))
            report.Add(MongoProperties.WritemodelStrategy, MongoProperties.InsertOne, "needs BsonOidStrategy or "
                + "KafkaMetaDataStrategy as document.id.strategy; with the others, documents are replaced");
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) =>
        new MongoSettings(config, flavor).Url.Servers.Select(server => server.Host);

    public bool IsKeyed(ConnectorConfig config) => new MongoSettings(config, flavor).IsKeyed;

    public TargetKey KeyOf(ConnectorConfig config)
    {
        if (config[MongoProperties.Handler].Length > 0)
            return TargetKey.Whole;
        var isProvided = config[MongoProperties.DocumentIdStrategy].Contains("ProvidedIn", StringComparison.Ordinal);
        return new TargetKey(MongoProperties.DocumentIdStrategy, isProvided ? ["_id"] : [])
        {
            SettingForDeletions =
                config[MongoProperties.DeleteOnNullValues] ? null : $"{MongoProperties.DeleteOnNullValues}=true",
        };
    }

    public bool KeysByOffset(ConnectorConfig config) => new MongoSettings(config, flavor).KeysByOffset;

    public bool KeepsRecords(ConnectorConfig config) => false;

    public bool HoldsTransactions(ConnectorConfig config) => IsKeyed(config);

    public bool TakesDocumentEvents(ConnectorConfig config) =>
        new MongoSettings(config, flavor).Events == MongoEvents.Debezium;

    public bool DeletesFlaggedRows(ConnectorConfig config) =>
        flavor == MongoFlavor.Debezium || config[MongoProperties.Handler].Length > 0 || !IsKeyed(config);

    public bool IsTransient(Exception error) => error switch
    {
        MongoAuthenticationException => error.InnerException is { } cause && IsTransient(cause),
        MongoConnectionException or MongoNotPrimaryException or MongoNodeIsRecoveringException
            or MongoConnectionPoolPausedException or MongoExecutionTimeoutException or MongoWriteConcernException
            or MongoCursorNotFoundException or MongoBulkWriteException { WriteConcernError: not null } => true,
        MongoCommandException command when TransientErrors.OfMongo(command.Code) => true,
        MongoBulkWriteException bulk when bulk.WriteErrors.Any(write => TransientErrors.OfMongo(write.Code)) => true,
        MongoException other => other.HasErrorLabel("TransientTransactionError")
            || other.HasErrorLabel("UnknownTransactionCommitResult"),
        _ => false,
    };

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(config, flavor), cancellation);
        await mongo.Collection(config[MongoProperties.OffsetsCollection]).Find(new BsonDocument())
            .AnyAsync(cancellation);
        var findings = new List<Finding>();
        var status = new BsonDocument { ["connectionStatus"] = 1, ["showPrivileges"] = true };
        var login = (await mongo.AdminAsync(status, cancellation))["authInfo"];
        var missing = ((string[])["insert", "update", "remove"]).Except(login["authenticatedUserPrivileges"].AsBsonArray
            .Where(right => right["resource"].AsBsonDocument.GetValue("db", "").AsString is var database
                && (database.Length == 0 || database == config[MongoProperties.Database]))
            .SelectMany(right => right["actions"].AsBsonArray.Select(action => action.AsString))).ToList();
        if (login["authenticatedUsers"].AsBsonArray.Count > 0 && missing.Count > 0)
            findings.Add(new Finding("mongodb_privileges", $"the user may not {string.Join(", ", missing)} documents",
                $"grant the role readWrite on {config[MongoProperties.Database]}"));
        if (!mongo.HasTransactions)
            findings.Add(Hint("offsets_not_in_target", "the server has no transactions, so records may be written "
                + "twice after a crash, a frozen task is not fenced, and readers can see a part of a "
                + "source transaction",
                "run it as a replica set; one node is enough"));
        if (await WritesTimeSeriesAsync(mongo, cancellation))
            findings.Add(Hint("time_series", "a time series collection takes no transactions, so records may be "
                + "written twice after a failure", "for exactly once, write to an ordinary collection"));
        else if (!mongo.Settings.IsKeyed)
            findings.Add(Hint("documents_not_keyed", "each record becomes a new document",
                $"to keep one document for each key, set {MongoProperties.Handler} or document.id.strategy"));
        if (config.Family("transforms.").Any(it =>
            it.Value.EndsWith("ExtractNewDocumentState", StringComparison.Ordinal)))
            findings.Add(Hint("bson_types_not_kept",
                "ExtractNewDocumentState turns ObjectIds and decimals into strings",
                $"for an equal collection, remove it and set {MongoProperties.Handler}={MongoProperties.Copier}"));
        return findings;
    }

    public async Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation)
    {
        var mongo = await MongoConnection.OpenAsync(new MongoSettings(context.Config, flavor), cancellation);
        return new MongoTask(mongo, await mongo.Client.StartSessionAsync(null, CancellationToken.None), context);
    }

    public async Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var settings = new MongoSettings(config, flavor);
        if (!settings.IsKeyed || settings.Events == MongoEvents.ChangeStream)
            return null;
        var mongo = await MongoConnection.OpenAsync(settings, cancellation);
        return settings.Events == MongoEvents.Debezium ? new CopyReader(mongo) : new RowReader(mongo);
    }

    async Task<SchemaPlan> ISchemaPlanner.PlanAsync(ConnectorConfig sink, ConnectorConfig capture,
        IReadOnlyList<DescribedTable> tables, SourceScheme scheme, SourceTest isOfOwnSource, bool adopts,
        CancellationToken cancellation)
    {
        using var source = await MongoServer.OpenAsync(capture, cancellation);
        using var target = await MongoConnection.OpenAsync(new MongoSettings(sink, flavor), cancellation);
        var records = new TableRecords(this, sink);
        var names = tables.Select(table => table.Table.Names)
            .ToDictionary(table => table, table => target.Settings.CollectionOf(records.RoutedTopicOf(table)));
        return await new CollectionCopier(source, target).PlanAsync(names, adopts, cancellation);
    }

    Task<ICutoverSession> ICutoverTarget.OpenCutoverAsync(CutoverContext context, CancellationToken cancellation) =>
        MongoCutover.OpenAsync(this, new MongoSettings(context.Target.Config, flavor), context, cancellation);

    async Task<ITarget?> ITargetFactory.OpenTargetAsync(TargetContext context, CancellationToken cancellation)
    {
        if (!IsKeyed(context.Config))
            return null;
        var mongo = await MongoConnection.OpenAsync(new MongoSettings(context.Config, flavor), cancellation);
        var session = await mongo.Client.StartSessionAsync(null, CancellationToken.None);
        return new PipelineTarget(this, mongo, session, context);
    }

    async Task<Checkpoint?> ITargetFactory.ReadCheckpointAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(config, flavor), cancellation);
        return await new PipelineStore(mongo).ReadAsync(cancellation);
    }

    async Task ITargetFactory.ForgetAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(config, flavor), cancellation);
        await new PipelineStore(mongo).ForgetAsync(cancellation);
    }

    private static async Task<bool> WritesTimeSeriesAsync(MongoConnection mongo, CancellationToken cancellation)
    {
        var config = mongo.Settings.Config;
        var writes = config[TimeSeries.TimeField].Length > 0;

        // Transforms may change the topics' names.
        foreach (var topic in config[SinkProperties.Transforms] is [] ? config[SinkProperties.Topics] : [])
            writes |= await new TimeSeries(mongo).KindOfAsync(mongo.Settings.CollectionOf(topic), cancellation)
                == "timeseries";
        return writes;
    }

    private static Finding Hint(string name, string problem, string cure) =>
        new(name, problem, cure) { Severity = Severity.Hint };
}
