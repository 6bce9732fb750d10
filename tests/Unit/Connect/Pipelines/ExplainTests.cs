using Millrace.Configuration;
using Millrace.Connect.Config;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Postgres;
using Millrace.Connect.Jdbc.Target;
using Millrace.Connect.MySql.Ddl;
using Millrace.Connect.MySql.Explaining;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Explaining;
using Millrace.Connect.Postgres.Migrations;
using Millrace.Pipelines.Explaining;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using Millrace.Web.Sources;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>Each row has its last statement's steps in a PostgreSQL target, a warehouse and the topics.</summary>
public sealed class ExplainTests
{
    private const string Unknown = "unknown unknown unknown", Copy = "copy copy copy";

    private static readonly ConnectorConfig Capture = PostgresConfig.Of(new Dictionary<string, string>
    {
        ["topic.prefix"] = "shop",
        ["database.hostname"] = "h",
        ["database.user"] = "u",
        ["database.dbname"] = "d",
        ["column.mask.with.3.chars"] = @"public\.t\.secret",
    });

    private static readonly ConnectorConfig Sink = Plugins.All.Validate(new Dictionary<string, string>
    {
        ["name"] = "shop",
        ["connector.class"] = "io.debezium.connector.jdbc.JdbcSinkConnector",
        ["topics"] = "t",
        ["connection.url"] = "jdbc:postgresql://h/d",
        ["connection.username"] = "u",
        ["quote.identifiers"] = "true",
        ["migrations.enabled"] = "true",
        [PipelineSettings.CaptureProperty] = "shop-source",
    });

    [Theory]
    [InlineData("ALTER TABLE \"t\" ADD \"x\" character varying", "alter alter nothing")]
    [InlineData("ALTER TABLE T ADD COLUMN x boolean DEFAULT FALSE NOT NULL", "fill fill nothing")]
    [InlineData("ALTER TABLE public.t ADD x TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP", "fill fill nothing")]
    [InlineData("CREATE TYPE \"E\" AS ENUM ('A'); ALTER TABLE t ADD x \"E\" DEFAULT 'A'", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x interval DEFAULT '1 day'", "fill copy nothing")]
    [InlineData("ALTER TABLE t ADD x uuid DEFAULT gen_random_uuid()", Copy)]
    [InlineData("ALTER TABLE t ADD x bigserial", Copy)]
    [InlineData("ALTER TABLE t ADD x int DEFAULT mine()", Unknown)]
    [InlineData("ALTER TABLE t ADD x text DEFAULT 'a'::text || random()", Unknown)]
    [InlineData("ALTER TABLE t ADD x int REFERENCES t ON DELETE SET DEFAULT DEFAULT random()", Unknown)]
    [InlineData("ALTER TABLE t ADD x my_domain", Unknown)]
    [InlineData("ALTER TABLE t ALTER COLUMN v TYPE varchar(80) USING v::varchar(80)", "alter unknown nothing")]
    [InlineData("ALTER TABLE t ALTER v TYPE text USING lower(v)", Unknown)]
    [InlineData("ALTER TABLE t ALTER COLUMN n SET DATA TYPE BIGINT", Copy)]
    [InlineData("ALTER TABLE t ALTER n SET NOT NULL, ALTER v SET DEFAULT 'a,b'", "alter nothing nothing")]
    [InlineData("ALTER TABLE t RENAME COLUMN v TO w", "alter alter nothing")]
    [InlineData("ALTER TABLE t RENAME secret TO shown", "stop stop stop")]
    [InlineData("ALTER TABLE t DROP COLUMN v CASCADE", "stop nothing nothing")]
    [InlineData("DROP TABLE t", "stop nothing nothing")]
    [InlineData("ALTER TABLE t DROP CONSTRAINT t_pkey", Unknown)]
    [InlineData("CREATE UNIQUE INDEX CONCURRENTLY i ON t (v); DROP INDEX i", "alter nothing nothing")]
    [InlineData("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES t (id) ON DELETE CASCADE", "alter nothing nothing")]
    [InlineData("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES other (id)", Unknown)]
    [InlineData("CREATE TABLE u (id SERIAL NOT NULL, CONSTRAINT k PRIMARY KEY (id))", "create create create")]
    [InlineData("ALTER TABLE other ADD x serial", "nothing nothing nothing")]
    [InlineData("ALTER TABLE missing ADD x int", Unknown)]
    [InlineData("UPDATE t SET n = 1", "stream stream stream")]
    [InlineData("BEGIN; ALTER TABLE t ADD x int; ALTER TABLE t ADD y int; COMMIT", "alter alter nothing")]
    [InlineData("ALTER TABLE t ADD x int; ALTER TABLE t ADD y int", Unknown)]
    [InlineData("BEGIN; ALTER TABLE t ADD x int; ALTER TABLE t DROP x", "stop unknown unknown")]
    [InlineData("BEGIN; ALTER TABLE t ADD x int; ALTER TABLE t DROP n", "stop nothing nothing")]
    [InlineData("BEGIN; UPDATE t SET n = 1; ALTER TABLE t ADD y int", Unknown)]
    [InlineData("DO $$ BEGIN END $$; ALTER TABLE t ADD x int", Unknown)]
    public async Task APostgresStatementHasItsSteps(string script, string expected) =>
        Assert.Equal(expected, await StepsOfAsync(OfPostgres(script)[^1]));

    [Theory]
    [InlineData("ALTER TABLE `t` ADD COLUMN `x` VARCHAR(191) NULL", "alter alter nothing")]
    [InlineData("ALTER TABLE t ADD x bool DEFAULT 0 NOT NULL", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x bool DEFAULT b'0', ADD y varchar(3) DEFAULT ''", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x decimal(5, 1) DEFAULT '1.50'", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x decimal(5, 1) DEFAULT 1.55", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x varchar(3) DEFAULT 007", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x varchar(3) DEFAULT _utf16'ab'", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x varchar(10) DEFAULT DATE '2024-1-2'", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x date DEFAULT '0000-00-00'", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x int NOT NULL", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x date NOT NULL", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x longtext DEFAULT ('a') NOT NULL", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x longtext DEFAULT ('a' + id) NOT NULL", Copy)]
    [InlineData("ALTER TABLE t ADD x longtext DEFAULT ''", "copy copy nothing")]
    [InlineData("ALTER TABLE t ADD x double DEFAULT 0.1e0", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x double(3, 1) DEFAULT 0.15", "copy copy nothing")]
    [InlineData("ALTER TABLE t MODIFY v varchar(5)", Copy)]
    [InlineData("ALTER TABLE t MODIFY v varchar(50)", "alter unknown nothing")]
    [InlineData("ALTER TABLE t MODIFY v varchar(50) DEFAULT 'a'", "alter unknown nothing")]
    [InlineData("ALTER TABLE t ADD x int DEFAULT 1, ADD INDEX i (x)", "fill fill nothing")]
    [InlineData("ALTER TABLE t ADD x int DEFAULT 1, MODIFY v varchar(40)", "fill fill nothing")]
    [InlineData("ALTER TABLE t ALTER COLUMN `v` DROP DEFAULT", "nothing nothing nothing")]
    [InlineData("CREATE INDEX i ON t (v)", "alter nothing nothing")]
    [InlineData("RENAME TABLE t TO u", "alter copy fill")]
    [InlineData("# a;\nALTER TABLE t DROP COLUMN v; -- b", "stop nothing nothing")]
    [InlineData("CREATE TABLE u (id int PRIMARY KEY)", "create create create")]
    [InlineData("CREATE TABLE elsewhere.u (id int PRIMARY KEY)", Unknown)]
    [InlineData("ALTER TABLE t DROP COLUMN missing", Unknown)]
    [InlineData("SET sql_log_bin = 0; ALTER TABLE t ADD x int", Unknown)]
    [InlineData("DELIMITER //\nDROP TABLE t//", Unknown)]
    [InlineData("ALTER TABLE t COMMENT 'a", Unknown)]
    public async Task AMySqlStatementHasItsSteps(string script, string expected) =>
        Assert.Equal(expected, await StepsOfAsync(OfMySql(RequestOf(script))[^1]));

    [Theory]
    [InlineData("/* Added the column `x` without a default value. */ ALTER TABLE t ADD x int NOT NULL", false)]
    [InlineData("-- default value\nALTER TABLE t ADD x int # default (1)", false)]
    [InlineData("ALTER TABLE t ADD x int DEFAULT NULL COMMENT 'the default size'", false)]
    [InlineData("ALTER TABLE t ADD defaultSize int, ADD `default` int", false)]
    [InlineData("ALTER TABLE t ADD x int, ADD y bool DEFAULT false, ADD z char DEFAULT _utf8mb4'a'", false)]
    [InlineData("ALTER TABLE t ADD x double DEFAULT rand()", true)]
    [InlineData("ALTER TABLE t ADD x double /*!80013 DEFAULT (rand()) */", true)]
    [InlineData("ALTER TABLE t ADD x double DEFAULT /* any */ (rand())", true)]
    [InlineData("ALTER TABLE t ADD x int DEFAULT `id`", true)]
    public void OnlyADefaultExpressionRewritesTheRowsOfMySql(string script, bool expected) =>
        Assert.Equal(expected, Assert.Single(OfMySql(RequestOf(script))).Migration!.RewritesRows);

    [Theory]
    [InlineData("ALTER TABLE t MODIFY v varchar(40) NOT NULL", true, false)]
    [InlineData("ALTER TABLE t MODIFY v varchar(40) NOT NULL", false, true)]
    [InlineData("ALTER IGNORE TABLE t MODIFY v varchar(40) NOT NULL", true, true)]
    [InlineData("ALTER TABLE t DROP PRIMARY KEY, ADD PRIMARY KEY (v)", true, true)]
    [InlineData("CREATE TABLE u (x timestamp NULL); ALTER TABLE u MODIFY x timestamp NOT NULL", true, true)]
    public void NotNullRewritesTheRowsOfMySqlUnlessItRefusesNulls(string script, bool isStrict, bool expected)
    {
        var changes = OfMySql(RequestOf(script), isStrict ? StatementContext.StrictModes : 0);

        Assert.Equal(expected, changes[^1].Migration!.RewritesRows);
    }

    [Theory]
    [InlineData("column.mask.with.3.chars", "int", "int NOT NULL", true)]
    [InlineData("column.mask.with.3.chars", "int NOT NULL", "int", true)]
    [InlineData("column.mask.with.3.chars", "varchar(9) NOT NULL", "varchar(9)", false)]
    [InlineData("column.truncate.to.3.chars", "int NOT NULL", "int", false)]
    public void NotNullChangesTheMaskOfANumber(string rule, string before, string after, bool expected)
    {
        var capture = PostgresConfig.Of(new Dictionary<string, string>(Capture.Given) { [rule] = @"d\.u\.pin" });
        var script = $"CREATE TABLE u (id int PRIMARY KEY, pin {before}); ALTER TABLE u MODIFY pin {after}";

        var changes = OfMySql(new ScriptRequest(script, capture, _ => true), StatementContext.StrictModes);

        Assert.Equal(expected, changes[^1].Migration!.RewritesRows);
    }

    [Theory]
    [InlineData("field.name.adjustment.mode", "none", "alter alter fill")]
    [InlineData("field.name.adjustment.mode", "avro", "copy unknown unknown")]
    [InlineData("message.key.columns", "d.t:v", "copy unknown unknown")]
    public void AStoresStepsDependOnTheCapturesSettings(string property, string value, string expected)
    {
        var capture = PostgresConfig.Of(new Dictionary<string, string>(Capture.Given) { [property] = value });
        var context = new TargetContext(Sink, capture, BootstrapServers: "") { Notes = null! };
        var store = new StoreForecast(context, FollowedAlterations.OfTopic);
        string[] scripts =
            ["RENAME TABLE t TO u", "ALTER TABLE t RENAME COLUMN v TO w", "ALTER TABLE t ADD x int DEFAULT 1"];

        var steps = scripts.Select(script => OfMySql(RequestOf(script))[^1].CostIn(store.Of).Step);

        Assert.Equal(expected, string.Join(' ', steps));
    }

    [Fact]
    public void ACanceledRequestIsNotAnalyzed()
    {
        var request = RequestOf("DROP TABLE t") with { Cancellation = new CancellationToken(canceled: true) };
        var postgres = new PostgresScript(request, new DatabaseFacts("postgresql"), []);

        Assert.Throws<OperationCanceledException>(() => OfMySql(request));
        Assert.Throws<OperationCanceledException>(postgres.Read);
    }

    [Theory]
    [InlineData("\uFEFF-- a;\r\n\r\nDELETE FROM t;\rDELETE FROM t", "3 stream, 4 stream")]
    [InlineData("/* a /* b; */ c; */\nUPDATE t SET v = E'\\';' || ';'", "2 stream")]
    [InlineData("CREATE FUNCTION f() AS $f$ a; $$; $f$;\nDELETE FROM t", "1 unknown, 2 stream")]
    [InlineData("\\set ON_ERROR_STOP on\nDELETE FROM t;\n\\i more.sql", "2 stream, 3 unknown")]
    [InlineData("\nUPDATE t SET v = 'a; DROP TABLE t", "2 unknown")]
    [InlineData("/* DROP TABLE t;", "1 unknown")]
    [InlineData("CREATE;\nALTER TABLE t;\nDROP TABLE;\n)", "1 unknown, 2 unknown, 3 unknown, 4 unknown")]
    [InlineData(" ;; -- nothing", "")]
    public void EachStatementHasItsLine(string script, string expected) =>
        Assert.Equal(expected, string.Join(", ", OfPostgres(script).Select(it => $"{it.Line} {it.FixedCost.Step}")));

    [Theory]
    [InlineData("ALTER TABLE t ADD x int", "alter")]
    [InlineData("ALTER TABLE t ADD x int DEFAULT 7", "fill")]
    [InlineData("ALTER TABLE t DROP COLUMN v", "alter")]
    [InlineData("ALTER TABLE t MODIFY v varchar(5)", "copy")]
    [InlineData("ALTER TABLE t MODIFY v varchar(80)", "unknown")]
    [InlineData("CREATE UNIQUE INDEX by_v ON t (v)", "copy")]
    [InlineData("CREATE TABLE u (id int PRIMARY KEY)", "create")]
    [InlineData("DROP TABLE t", "alter")]
    public void ASourceInSqlHasItsOwnSteps(string script, string step) =>
        Assert.Equal(step, OfMySql(RequestOf(script))[^1].CostIn((_, migration) => SqlForecast.Of(migration)).Step);

    private static ScriptRequest RequestOf(string script) => new(script, Capture, table => table != "public.other");

    private static List<PlannedChange> OfMySql(ScriptRequest request, ulong sqlMode = 0)
    {
        var session = new StatementContext("d") { SqlMode = sqlMode };
        var catalog = new Catalog(name => name.Database == "d", ignoresCase: false);
        catalog.PutDatabase("d", "utf8mb4");
        catalog.Apply(StatementParser.Parse("CREATE TABLE t (id int PRIMARY KEY, v varchar(40))", session));
        return new MySqlScript(request, catalog, session).Read();
    }

    private static List<PlannedChange> OfPostgres(string script)
    {
        ColumnDefinition[] columns =
        [
            new(1, "id", "integer"), new(2, "v", "character varying(40)"), new(3, "n", "integer"),
            new(4, "secret", "text"),
        ];
        var table = new TableDefinition("public", "t", columns, ["id"]) { KeyName = "t_pkey", KeyId = "p1", Uses = [] };
        var tracked = new TrackedTable(1, table.Remembered()) { LastNumber = columns.Length };
        var facts = new DatabaseFacts("postgresql") { SearchPath = ["public"] };
        return new PostgresScript(RequestOf(script), facts, [tracked]).Read();
    }

    private static async Task<string> StepsOfAsync(PlannedChange change)
    {
        var context = new TargetContext(Sink, Capture, BootstrapServers: "") { Notes = null! };
        await using var unopened = new PostgresDatabase(new JdbcSettings(Sink, JdbcFlavor.Debezium));
        Forecast[] readers =
        [
            new JdbcForecast(unopened, context).Of,
            new StoreForecast(context, Alterations.OfColumns | Alterations.FillColumn).Of,
            (_, migration) => ExplainControl.OfTopics(migration),
        ];
        return string.Join(' ', readers.Select(reader => change.CostIn(reader).Step));
    }
}
