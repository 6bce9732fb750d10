using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Jdbc.Checking;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Cutover;
using Millrace.Connect.Jdbc.Fitting;
using Millrace.Connect.Jdbc.MySql;
using Millrace.Connect.Jdbc.MySql.Cutover;
using Millrace.Connect.Jdbc.Objects;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Postgres.Cutover;
using Millrace.Connect.Jdbc.Redshift;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.SqlServer;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.Jdbc.Writing;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Explaining;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Verifying;

namespace Millrace.Connect.Jdbc;

/// <summary>The sink for PostgreSQL, MySQL, MariaDB, SQL Server and Redshift, under Debezium's or Confluent's names.
/// </summary>
public sealed partial class JdbcSink(JdbcFlavor flavor) : ISink, ITargetFactory, ISchemaPlanner, IChecksumTarget,
    ICastTarget, ICutoverTarget, IForecastTarget
{
    public IEnumerable<ConfigDefinition> Properties => JdbcProperties.Of(flavor);

    internal Func<ISqlServerDriver> NewSqlServerDriver { get; init; } = () => new DriverProcess();

    public bool IsFamily(string key) =>
        flavor == JdbcFlavor.Debezium ? JdbcProperties.IsStorePassword(key) : JdbcProperties.IsDriverParameter(key);

    public OriginalProperties Original => JdbcOriginals.All;

    public IReadOnlyDictionary<string, string> Translate(
        IReadOnlyDictionary<string, string> given, ConfigReport report) => JdbcOriginals.Translate(given, report);

    public void Check(ConnectorConfig config, ConfigReport report) => new JdbcSettings(config, flavor).Check(report);

    public IEnumerable<string> Hosts(ConnectorConfig config)
    {
        var settings = new JdbcSettings(config, flavor);
        return settings.Url.Servers.Select(server => server.Host)
            .Concat(settings is { Url.Product: Product.Redshift, Staging: { } bucket } ? [bucket.Host] : []);
    }

    public bool IsKeyed(ConnectorConfig config) => new JdbcSettings(config, flavor).IsKeyed;

    public TargetKey KeyOf(ConnectorConfig config)
    {
        var settings = new JdbcSettings(config, flavor);
        return new TargetKey(settings.KeyFieldsProperty, settings.KeyFields)
        {
            IsFromValue = settings.Keys == KeyMode.RecordValue,
            MayExceedKey = settings.Keys == KeyMode.RecordKey,
            SettingForDeletions = settings.Deletes ? null : $"{JdbcProperties.DeleteEnabled}=true",
        };
    }

    public bool KeysByOffset(ConnectorConfig config) => new JdbcSettings(config, flavor).Keys == KeyMode.Kafka;

    public bool DeletesFlaggedRows(ConnectorConfig config) => config[JdbcProperties.DeleteEnabled];

    public bool KeepsAbsentFields => true;

    public bool TakesVerbatim => true;

    public bool KeepsRecords(ConnectorConfig config) => false;

    public IReadOnlyList<string> SourceFields(ConnectorConfig config) =>
        [.. SourceTable.NameFields.Append("connector").Union(new JdbcSettings(config, flavor).Names.SourceFields)];

    public bool HoldsTransactions(ConnectorConfig config) => config[JdbcProperties.OffsetsTable].Length > 0;

    public bool FollowsMigrations(ConnectorConfig config) => config[JdbcProperties.MigrationsEnabled];

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(config, cancellation);
        return await JdbcPreflight.RunAsync(database, cancellation);
    }

    async Task<List<JournalTable>> IChecksumTarget.CompareAsync(
        VerificationPass pass, IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(pass.Config, cancellation);
        await using var source = pass.NewScanner();
        return await new ChecksumVerification(database, source, pass)
            .RunAsync([.. tables.Select(table => table.WithoutOutline())], cancellation);
    }

    bool IChecksumTarget.HasChecksums(ConnectorConfig config) =>
        new JdbcSettings(config, flavor).Url.Product is Product.Postgres or Product.MySql;

    ISliceReader IChecksumTarget.NewSliceReader(VerificationPass pass) =>
        new ChecksumSlices(NewDatabase(pass.Config), pass);

    async Task<SchemaPlan> ISchemaPlanner.PlanAsync(ConnectorConfig sink, ConnectorConfig capture,
        IReadOnlyList<DescribedTable> tables, SourceScheme scheme, SourceTest isOfOwnSource, bool adopts,
        CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(sink, cancellation);
        tables = RowTables.Of(database, tables);
        var others = new OtherOwners(database, sink, isOfOwnSource);
        await others.ReadAsync(cancellation);
        var refusal = new SchemaPlan();
        refusal.Findings.AddRange(
            tables.Select(it => others.ConflictOf(it.Table.Names, exists: false)).OfType<Finding>());
        if (refusal.Findings.Count > 0)
            return refusal;
        var objects = await ObjectPlan.OfAsync(ObjectReaders.Of(database, scheme, capture), sink.Name,
            new PipelineSettings(sink.Given).FollowsObjects, cancellation);
        return objects.AddTo(
            await new TargetPlanner(database, adopts) { Objects = objects.Before }.PlanAsync(tables, cancellation));
    }

    async Task<List<string>> ISchemaPlanner.CheckNamesAsync(
        ConnectorConfig sink, IReadOnlyList<DescribedTable> tables, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(sink, cancellation);
        var naming = new Tables(database, _ => { });
        return [.. tables.Select(it => it.Table.Names)
            .Select(it => VersionTables.ProblemOf(it.FullName, naming.NameOf(it), database.Dialect)).OfType<string>()];
    }

    ITargetWatch? ICutoverTarget.NewWatch(TargetContext context, IReadOnlyList<JournalTable> tables) =>
        new JdbcSettings(context.Config, flavor).Url.Product switch
        {
            Product.Postgres => new PostgresWatch(token => ConnectAsync(context.Config, token), tables, context.Found),
            Product.MySql => new MySqlWatch(token => ConnectAsync(context.Config, token), tables),
            _ => null,
        };

    async Task<ICutoverSession> ICutoverTarget.OpenCutoverAsync(
        CutoverContext context, CancellationToken cancellation) =>
        new JdbcCutover(await ConnectAsync(context.Target.Config, cancellation),
            context with { Tables = [.. context.Tables.Select(table => table.WithoutOutline())] });

    async Task<List<Finding>> ICastTarget.CheckCastsAsync(
        ConnectorConfig sink, CastSurvey survey, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(sink, cancellation);
        return await new CastChecks(database, survey).RunAsync(cancellation);
    }

    async Task<Forecast> IForecastTarget.ForecastAsync(TargetContext context, CancellationToken cancellation)
    {
        await using var database = NewDatabase(context.Config);
        var forecast = new JdbcForecast(database, context);
        await forecast.PrepareAsync(cancellation);
        return forecast.Of;
    }

    public async Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        new JdbcTask(await ConnectAsync(context.Config, cancellation), context.Partitions, context.Log, context.Found);

    public async Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        if (!IsKeyed(config))
            return null;
        var database = await ConnectAsync(config, cancellation);
        return database.Settings.Documents == DocumentMode.None ? new JdbcReader(database)
            : new DocumentReader(database);
    }

    Task<ITarget?> ITargetFactory.OpenTargetAsync(TargetContext context, CancellationToken cancellation) =>
        JdbcTarget.OpenAsync(() => NewDatabase(context.Config), this, context, cancellation);

    async Task<Checkpoint?> ITargetFactory.ReadCheckpointAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(config, cancellation);
        return await TargetWriter.ReadCheckpointAsync(database, cancellation);
    }

    async Task<TargetRelease> ITargetFactory.ReleaseAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(config, cancellation);
        var store = new PipelineStore(database);
        if (!await store.ExistsAsync(cancellation))
            return TargetRelease.Complete;
        await store.ClaimAsync(cancellation);
        return await ObjectRelease.RunAsync(database, new StoredTexts(database, prefix: ""), cancellation);
    }

    async Task ITargetFactory.ForgetAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var database = await ConnectAsync(config, cancellation);
        await TargetWriter.ForgetAsync(database, cancellation);
        if (database.Settings.Url.Product == Product.Postgres)
            await PostgresWatch.RemoveAsync(database, cancellation);
    }

    internal async Task<Database> ConnectAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        var database = NewDatabase(config);
        try
        {
            await database.OpenAsync(cancellation);
            return database;
        }
        catch
        {
            await database.DisposeAsync();
            throw;
        }
    }

    private Database NewDatabase(ConnectorConfig config)
    {
        var settings = new JdbcSettings(config, flavor);

        // Each product is named only inside a lambda, so that only its own driver is loaded.
        Func<Database> create = settings.Url.Product switch
        {
            Product.Postgres => () => new PostgresDatabase(settings),
            Product.MySql => () => new MySqlDatabase(settings),
            Product.SqlServer => () => new SqlServerDatabase(settings, NewSqlServerDriver()),
            _ => () => new RedshiftDatabase(settings),
        };
        var database = create();
        database.WithOriginsAsync = new CastColumns(database).WithOriginsAsync;
        database.ClaimFieldsAsync = new FieldColumns(database).ClaimAsync;
        return database;
    }
}
