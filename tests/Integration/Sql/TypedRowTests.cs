using System.Net;
using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sql;

/// <summary>A value passes from a record through a view to a sink unchanged, or its readers are warned.</summary>
public sealed class TypedRowTests(Servers servers)
{
    private const string Columns = """
        id int PRIMARY KEY, price numeric(8, 2), free numeric, at timestamp, zoned timestamptz, day date, clock time,
        span interval, u uuid, doc jsonb, bytes bytea, tags text[], x float8, r real, flag boolean
        """;

    private const string Rows = """
        (1, -2.5, 1.000000000000000000001, '1969-12-31 23:59:59.000005', '2024-01-31 10:00+01', '2024-01-31',
            '10:00:01.25', '-1 day -02:00:00', '00112233-4455-6677-8899-aabbccddeeff', '"a"', '\x00ff', '{x,y}',
            0.1, 1.1, true),
        (2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, 'null', NULL, '{z}', NULL, NULL, NULL)
        """;

    private const string Database = "sql_typed";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ValuesKeepTheirTypesFromSourcesThroughViewsToSinks()
    {
        servers.Require();
        await servers.Postgres.CreateDatabaseAsync(Database);
        await using var server = await MillraceServer.Start();
        await ViewsReachSinksAsync(server);
        await FollowAsync(server, "framed", "debezium-json", "");
        await FollowAsync(server, "avro", "debezium-avro", "key.converter=avro value.converter=avro");
        await FollowAsync(
            server, "strings", "debezium-json", "value.converter.schemas.enable=false decimal.handling.mode=string");
        await FollowAsync(server, "flat", "json", "value.converter.schemas.enable=false transforms=f "
            + "transforms.f.type=io.debezium.transforms.ExtractNewRecordState");
        await FollowAsync(server, "renamed", "json", "transforms=f,r "
            + "transforms.f.type=io.debezium.transforms.ExtractNewRecordState transforms.r.renames=other:another "
            + "transforms.r.replace.null.with.default=false "
            + "transforms.r.type=org.apache.kafka.connect.transforms.ReplaceField$Value");

        using var http = SecuredHttp.Client($"http://{server.Http}");
        await http.Send("PUT /connectors/strings_source/pause");
        await Poll.Until(async () => (await NoticesAsync(server, "TABLE strings_view")).Contains("is PAUSED"),
            () => server.Errors);
        Assert.Contains("strings_source is PAUSED", await NoticesAsync(server, "FLUSH"), StringComparison.Ordinal);
        await servers.Postgres.SqlAsync(Database, "ALTER TABLE framed RENAME n TO m; UPDATE framed SET m = 5");
        await Poll.Until(
            async () => (await http.Send("POST /sql", "TABLE framed_view")).Body.Contains("has no field for column"),
            () => server.Errors);
    }

    private async Task ViewsReachSinksAsync(MillraceServer server)
    {
        await servers.Postgres.SqlAsync(
            Database, $"CREATE TABLE expected ({Columns}); INSERT INTO expected VALUES {Rows}");
        await RunAsync(server, $"CREATE TABLE t ({Columns}); INSERT INTO t VALUES {Rows}");
        var rows = await RunAsync(server, "SELECT *, doc IS NULL AS missing FROM t");
        Assert.DoesNotContain("\"missing\":true", rows, StringComparison.Ordinal);
        await using var connection = await servers.Postgres.HoldAsync(Database, "SELECT 1");
        foreach (var format in new[] { "json", "json-with-schema", "avro", "protobuf", "json-schema" })
        {
            var view = format.Replace('-', '_') + "_rows";
            await RunAsync(server, $"CREATE MATERIALIZED VIEW {view} WITH (format = '{format}') AS TABLE t");
            Assert.Equal(rows, await RunAsync(server, $"SELECT *, doc IS NULL AS missing FROM {view}"));
            await RunAsync(server, $"""
                CREATE SINK {view}_sink FROM {view} WITH (
                    connector.class = 'io.debezium.connector.jdbc.JdbcSinkConnector',
                    connection.url = 'jdbc:postgresql://127.0.0.1:{servers.Postgres.Port}/{Database}',
                    connection.username = 'postgres', 'insert.mode' = 'upsert', 'primary.key.mode' = 'record_key',
                    'schema.evolution' = 'basic')
                """);

            // A column of another type fails the comparison. The sink creates json, which has no equality.
            const string Compared =
                "id, price, free, at, zoned, day, clock, span, u, doc::jsonb, bytes, tags, x, r, flag";
            await Poll.Until(async () => await CountAsync(connection, $"pg_tables WHERE tablename = '{view}'") == 1
                && await CountAsync(connection, view) == 2, () => server.Errors);
            Assert.Equal(
                0, await CountAsync(connection, $"(SELECT {Compared} FROM {view} EXCEPT TABLE expected) AS differing"));
        }
    }

    /// <summary>Captures a new table, and expects a view of it to have the table's values after an update.</summary>
    /// <param name="settings">The connector's, separated by spaces.</param>
    private async Task FollowAsync(MillraceServer server, string name, string format, string settings)
    {
        await servers.Postgres.SqlAsync(Database, $"""
            CREATE TABLE {name} (id int, n int DEFAULT 1, yen numeric(10), code char(3), body text,
                embedding float8[], seen int, PRIMARY KEY (id, code));
            ALTER TABLE {name} ALTER body SET STORAGE EXTERNAL;
            INSERT INTO {name} SELECT id, NULL, 1200, 'DE', repeat('x', 9000), array_agg(sin(i)), 0
            FROM generate_series(1, 1536) i, generate_series(1, 2) id GROUP BY id
            """);
        var properties = ConnectorUnderTest.Properties(servers.Postgres, Database, $"{Database}_{name}");
        properties.Remove("name");
        properties["topic.prefix"] = properties["publication.name"] = name;
        properties["table.include.list"] = $"public.{name}";
        foreach (var setting in settings.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            properties[setting.Split('=')[0]] = setting.Split('=')[1];
        var options = string.Join(", ", properties.Select(it => $"'{it.Key}' = '{it.Value}'"));
        await RunAsync(server, $"CREATE SOURCE {name}_source WITH ({options})");
        var topic = $"{name}.public.{name}";
        await Poll.Until(
            async () => (await SqlClient.ReadAsync(server.Bootstrap, topic)).Count > 0, () => server.Errors);

        // With a schema the columns are inferred.
        var columns = !settings.Contains("schemas.enable=false") ? ""
            : "(id int, n int, yen numeric(10), code char(3), body text, embedding float8[], seen int, "
                + "PRIMARY KEY (id, code))";
        var notices = await NoticesAsync(
            server, $"CREATE TABLE {name} {columns} WITH (topic = '{topic}', format = '{format}')");
        Assert.Contains("skipped.operations=none", notices, StringComparison.Ordinal);
        Assert.Contains("is not compacted", notices, StringComparison.Ordinal);
        await RunAsync(server, $"""
            CREATE MATERIALIZED VIEW {name}_view AS
            SELECT seen, n, yen, length(body), cardinality(embedding) FROM {name} WHERE code = 'DE'
            """);
        await servers.Postgres.SqlAsync(Database, $"DELETE FROM {name} WHERE id = 2; UPDATE {name} SET seen = 1");
        var row = "";
        await Poll.Until(async () => (row = await RunAsync(server, $"TABLE {name}_view")).Contains("\"seen\":1"),
            () => $"{row}\n{server.Errors}");
        Assert.Equal("""{"seen":1,"n":null,"yen":1200,"length":9000,"cardinality":1536}""", row);
    }

    private static async Task<string> NoticesAsync(MillraceServer server, string sql)
    {
        using var http = SecuredHttp.Client($"http://{server.Http}");
        using var content = new StringContent(sql);
        using var response = await http.PostAsync(new Uri("/sql", UriKind.Relative), content, Cancellation);
        Assert.True(response.IsSuccessStatusCode, await response.Content.ReadAsStringAsync(Cancellation));
        return response.Headers.TryGetValues("Millrace-Notice", out var notices) ? string.Join('\n', notices) : "";
    }

    [System.Diagnostics.CodeAnalysis.SuppressMessage("Security", "CA2100", Justification = "The test writes the text.")]
    private static async Task<long> CountAsync(Npgsql.NpgsqlConnection connection, string rows)
    {
        await using var command = new Npgsql.NpgsqlCommand($"SELECT count(*) FROM {rows}", connection);
        return (long)(await command.ExecuteScalarAsync(Cancellation))!;
    }

    private static async Task<string> RunAsync(MillraceServer server, string sql)
    {
        using var http = SecuredHttp.Client($"http://{server.Http}");
        var (status, body) = await http.Send("POST /sql", sql);
        Assert.True(status == HttpStatusCode.OK, $"{body}\n{server.Errors}");
        return body.TrimEnd();
    }
}
