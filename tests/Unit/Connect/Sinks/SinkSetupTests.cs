using System.Text;
using Millrace.Admin.Checks;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Mongo;
using Millrace.Connect.Objects.Layout;
using Millrace.Connect.Postgres;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.ObjectStores;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using static System.StringComparison;

namespace Millrace.Unit.Connect.Sinks;

/// <summary>Sinks with configurations as people post them. Nothing here opens a connection.</summary>
public sealed class SinkSetupTests
{
    internal const string Jdbc = "connection.url=jdbc:postgresql://127.0.0.1/shop";
    private const string S3 = "s3.bucket.name=b store.url=http://127.0.0.1:1";
    private const string Mongo = "connection.uri=mongodb://127.0.0.1 database=d";
    private const string Unwrap = "transforms=u transforms.u.type=io.debezium.transforms.ExtractNewRecordState";
    private const string Avro = "value.converter=avro value.converter.schema.registry.url=http://127.0.0.1:1";

    [Theory]
    [InlineData("", "replace.null.with.default=false")]
    [InlineData(Avro, "ignore.default.for.nullables=true")]
    [InlineData("value.converter.replace.null.with.default=false", null)]
    [InlineData(Avro + " value.converter.ignore.default.for.nullables=true", null)]
    public void ASourceNamesTheSettingThatKeepsNull(string properties, string? setting)
    {
        var config = PostgresConfig.Of(Parse("name=s connector.class=PostgresConnector database.hostname=127.0.0.1 "
            + $"database.user=u database.dbname=d topic.prefix=p {properties}"));
        Assert.Equal(setting is null ? null : $"set value.converter.{setting} to keep NULL",
            NullDefaults.Check(config, ["public.t.c"]).SingleOrDefault()?.Cure);
        Assert.Empty(NullDefaults.Check(config, []));
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("transforms.u.replace.null.with.default=true", "5")]
    public void TransformsOfASinkKeepNull(string property, string? expected)
    {
        var config = Validate(new S3Sink(), $"{S3} {Unwrap} {property}");
        var unwrapped = Millrace.Connect.Transforms.TransformChain.Of(config.All, _ => { })!
            .Apply(Transforms.Records.Created(1, "null"));
        Assert.Equal(expected, unwrapped!.Value.Struct!.Values[2].Text); // qty
    }

    [Theory]
    [InlineData("string", "time.ZonedTimestamp", "\"1970-01-01T00:00:00.000000Z\"", false)]
    [InlineData("int64", "time.MicroTimestamp", "0", false)]
    [InlineData("int32", "time.Date", "0", false)]
    [InlineData("string", "data.Uuid", "\"00000000-0000-0000-0000-000000000000\"", false)]
    [InlineData("string", "time.ZonedTimestamp", "\"1970-01-01T00:00:01.000000Z\"", true)]
    [InlineData("int32", "time.Date", "1", true)]
    [InlineData("int32", "Other", "0", true)]
    public void AStandInForAFunctionIsNoDefault(string type, string name, string standard, bool isConstant)
    {
        var field = new RecordField("c", new Schema(type) { Name = $"io.debezium.{name}", Default = standard },
            _ => default);
        var (dialect, table) = (new PostgresDialect(new Dictionary<string, string>()), new TableName(null, "t"));
        var text = new ValueText(dialect, TimeZoneInfo.Utc, Loss.None);
        Assert.Equal(isConstant, dialect.AddColumn(table, "c", field, text).Contains("DEFAULT", Ordinal));
        Assert.Equal(isConstant, dialect.CreateTable(table, [("c", field)], text).Contains("NOT NULL", Ordinal));
    }

    [Theory]
    [InlineData("connect-orders", false)]
    [InlineData("billing", true)]
    public void DoctorNeverSuggestsDeletingASinksGroup(string group, bool suggests) =>
        Assert.Equal(suggests, GroupChecks.StoppedFix(group).Contains("delete", Ordinal));

    [Theory]
    [InlineData("", null)]
    [InlineData(Unwrap, null)]
    [InlineData("partitioner.class=FieldPartitioner partition.field.name=a", null)]
    [InlineData("store.kafka.keys=true", "KEY_CONVERTER")]
    [InlineData("behavior.on.null.values=write", "KEY_CONVERTER")]
    [InlineData("transforms=k transforms.k.type=org.apache.kafka.connect.transforms.HoistField$Key "
        + "transforms.k.field=f", "KEY_CONVERTER")]
    public void OnlyAKeyThatIsUsedMustBeReadable(string properties, string? stage)
    {
        ISink sink = new S3Sink();
        var config = Validate(sink, $"{S3} key.converter=org.apache.kafka.connect.storage.StringConverter "
            + $"value.converter.schemas.enable=false {properties}");
        var item = new SinkPipeline(config, _ => { }, sink).Convert(new("t", 0),
            new ReadRecord(0, 0, DateTimeOffset.UnixEpoch, [0, 0x80], Encoding.UTF8.GetBytes("""{"a":1}"""), []));
        Assert.Equal(stage, item.Failure?.Stage);
        Assert.Equal(stage is null, item.Record is not null);
    }

    [Theory]
    [InlineData("auto.create=true", "schema.evolution")]
    [InlineData("auto.evolve=true", "schema.evolution")]
    [InlineData("pk.mode=record_key", "primary.key.mode")]
    [InlineData("schemas.enable=false", "value.converter.schemas.enable")]
    [InlineData("database.type=mysql", "connection.url")]
    [InlineData("s3.path.style.access=true", "store.url")]
    [InlineData("refresh.topics.enabled=true", "always found")]
    public void ALeftoverIsAWarningThatNamesWhatApplies(string property, string named)
    {
        var config = property.Split('.')[0] is "s3" or "refresh" ? Validate(new S3Sink(), $"{S3} {property}")
            : Validate(new JdbcSink(JdbcFlavor.Debezium), $"{Jdbc} {property}");
        Assert.Contains(named, Assert.Single(config.Ignored), Ordinal);
    }

    [Theory]
    [InlineData("s3.access.key.id=a", " Did you mean aws.access.key.id?")]
    [InlineData("s3.path.style.other=a", "")]
    public void OnlyCloseNamesAreSuggested(string property, string hint) => Assert.Equal(
        $"is not a known property.{hint}",
        Assert.ThrowsAny<ConfigException>(() => Validate(new S3Sink(), $"{S3} {property}")).Remedy);

    [Fact]
    public void TheEnvironmentProviderUsesNothingElse()
    {
        var config = Validate(new S3Sink(),
            $"{S3} s3.credentials.provider.class=com.amazonaws.auth.EnvironmentVariableCredentialsProvider");
        var context = new SinkStoreContext(config.Context);
        Assert.Equal("AWS_ACCESS_KEY_ID", S3Kind.SettingsOf(config, context, name => name).AccessKey);
        Assert.Throws<ConnectorException>(() => S3Kind.SettingsOf(config, context, _ => null));
        Assert.Empty(S3Kind.SettingsOf(Validate(new S3Sink(), S3), context, name => name).AccessKey);
    }

    [Fact]
    public void MongoInsertsWhereEachRecordHasANewId()
    {
        var (sink, insert) = (new MongoSink(MongoFlavor.MongoDb), $"writemodel.strategy={MongoProperties.InsertOne}");
        Assert.Empty(Validate(sink, $"{Mongo} {insert}").Ignored);
        Assert.Equal("writemodel.strategy", Assert.ThrowsAny<ConfigException>(
            () => Validate(sink, $"{Mongo} {insert} document.id.strategy={MongoProperties.Ids}FullKeyStrategy")).Key);
        Assert.Contains("must be one of com.", Assert.ThrowsAny<ConfigException>(
            () => Validate(sink, $"{Mongo} {MongoProperties.Handler}=x")).Remedy, Ordinal);
    }

    internal static ConnectorConfig Validate(ISink sink, string properties) =>
        new SinkPlugin(sink).Validate(Parse($"name=s connector.class=c topics=t {properties}"));

    private static Dictionary<string, string> Parse(string properties) => properties
        .Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(property => property.Split('=', 2))
        .ToDictionary(pair => pair[0], pair => pair[1]);
}
