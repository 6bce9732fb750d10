using Millrace.Integration.Migrations;
using Millrace.Integration.Restoring;
using Millrace.Integration.Sql;
using Millrace.Shared;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>
/// A release's source in SQL continues with its imported views, first from its journal alone and then from its
/// database. PostgreSQL's results are the expected values.
/// </summary>
public sealed class RecordedImportTests
{
    private const int PostgresPort = 11_406;
    private const int SourcePort = 11_416;

    private const string Shop = """
        CREATE TYPE state AS ENUM ('new', 'paid', 'done');
        CREATE TABLE customers (id int PRIMARY KEY, name text, profile text);
        ALTER TABLE customers ALTER profile SET STORAGE EXTERNAL;
        CREATE TABLE orders (
          id int PRIMARY KEY, customer int, state state, total numeric(10, 2), at timestamptz, tags text[],
          details jsonb, token uuid, is_gift boolean, weight float8, due date, delay interval, seal bytea);
        CREATE TABLE lines (id int PRIMARY KEY, order_id int, sku text);
        INSERT INTO customers VALUES (1, 'mia', repeat('long ', 2000)), (2, 'Zoë', NULL);
        INSERT INTO orders VALUES (1, 1, 'new', 10, '2024-02-28 23:30Z'), (2, 1, 'paid', 20, '2024-02-29 12:00Z'),
          (3, 2, 'done', 30, '2024-02-29 23:30Z');
        INSERT INTO lines VALUES (1, 1, 'pen'), (2, 1, 'ink'), (3, 2, 'pad'), (4, 3, 'pen');

        CREATE FUNCTION cents(amount numeric) RETURNS int LANGUAGE sql IMMUTABLE AS 'SELECT (amount * 100)::int';
        CREATE FUNCTION size_of(amount numeric) RETURNS text LANGUAGE plpgsql IMMUTABLE
          AS $$ BEGIN IF amount > 25 THEN RETURN 'large'; END IF; RETURN 'small'; END $$;
        CREATE VIEW settled AS SELECT id, customer, total FROM orders WHERE state > 'new';
        CREATE MATERIALIZED VIEW revenue AS SELECT customer, sum(cents(total)), count(*) FROM settled GROUP BY customer;
        CREATE UNIQUE INDEX ON revenue (customer);
        CREATE VIEW documents AS
          SELECT o.id, c.name, length(c.profile), size_of(o.total),
            (SELECT string_agg(sku, ',' ORDER BY l.id) FROM lines l WHERE l.order_id = o.id) AS skus
          FROM orders o LEFT JOIN customers c ON c.id = o.customer;
        CREATE VIEW ranks AS
          SELECT id, at::date::text AS day, rank() OVER (PARTITION BY customer ORDER BY total DESC) FROM orders
        """;

    private const string UnreadMigration =
        "ALTER TABLE customers RENAME name TO full_name; UPDATE customers SET full_name = 'Noé' WHERE id = 2";

    private static readonly string[] UnreadChanges =
    [
        "UPDATE customers SET name = 'ann' WHERE id = 1",
        "UPDATE orders SET id = 20 WHERE id = 2; DELETE FROM orders WHERE id = 3",
        """
        INSERT INTO orders VALUES (4, 2, 'paid', 40.05, '2024-03-01 01:02:03.456789Z', '{a,NULL}', '{"a": [1.50]}',
          '0e984725-c51c-4bf4-9960-e1c80e27aba0', true, 0.1, '2024-02-29', '1 month 2 seconds', '\x00ff')
        """,
        "TRUNCATE lines; INSERT INTO lines VALUES (1, 20, 'cap')",
    ];

    private static readonly string[] Views = ["revenue", "documents", "ranks"];
    private static readonly string[] Relations = ["customers", "orders", "lines", .. Views];

    [Fact]
    public Task ImportedViewsContinueFromTheJournalAndTheDatabase() => ContinueAsync(format: 4, compatibility: null);

    [Theory]
    [InlineData(null)]
    [InlineData("0.7")]
    public Task ViewsOfFormat5Continue(string? compatibility) => ContinueAsync(format: 5, compatibility);

    private static async Task ContinueAsync(int format, string? compatibility)
    {
        using var recording = await Recording.OpenAsync(format, "sql", RecordAsync);
        recording.SetCompatibility(compatibility);
        await using var postgres = new RecordedPostgres(PostgresPort);
        await postgres.StartFromAsync(recording);
        await using var sourcePort = new RecordedPort(SourcePort);
        await sourcePort.ForwardAsync(serverPort: null);
        var shop = postgres.Database("shop");

        var sqlPort = FreePort.Next();
        await using var server = await recording.StartServerAsync("--sql", $"127.0.0.1:{sqlPort}");
        await UntilTopicsAreEqualAsync(server, shop);
        await using var sql = await SqlOverPort.OpenAsync(sqlPort);

        sourcePort.Redirect(PostgresPort);
        await shop.RunAsync(
            "UPDATE orders SET state = 'done', total = 50 WHERE id = 1; DELETE FROM lines WHERE id = 1");
        await UntilTopicsAreEqualAsync(server, shop);
        await Poll.Until(async () =>
        {
            await sql.RunAsync("FLUSH");
            return sql.Notices.Length == 0; // It gives a notice while the source is starting.
        }, () => $"{sql.Notices}\n{server.Errors}");
        await using var database = await SqlOverPort.OpenAsync(postgres.ConnectionString("shop"));
        foreach (var relation in Relations)
        {
            Assert.Equal(await database.RunAsync($"TABLE {relation}"), await sql.RunAsync($"TABLE {relation}"));
            Assert.Equal("", sql.Notices);
        }
        TopicEvents.AssertBeginAsSaved(server, recording);
        await sql.RunAsync("VERIFY VIEW revenue");
    }

    private static async Task RecordAsync(Recording recording)
    {
        await using var postgres = new RecordedPostgres(PostgresPort);
        await postgres.StartEmptyAsync();
        await postgres.CreateDatabaseAsync("shop");
        await using var sourcePort = new RecordedPort(SourcePort);
        await sourcePort.ForwardAsync(PostgresPort);
        var shop = postgres.Database("shop");
        await shop.RunAsync(Shop);

        var sqlPort = FreePort.Next();
        await using (var importing = await recording.StartServerAsync("--sql", $"127.0.0.1:{sqlPort}"))
        {
            await using var sql = await SqlOverPort.OpenAsync(sqlPort);
            var url = postgres.UrlOf("shop").Replace($":{PostgresPort}/", $":{SourcePort}/");
            await sql.RunAsync($"CREATE SOURCE shop FROM '{url}' FOR ALL TABLES");
            await sql.RunAsync($"IMPORT VIEW {string.Join(", ", Views)} FROM SOURCE shop");
            await sql.RunAsync("FLUSH");
            await UntilTopicsAreEqualAsync(importing, shop);
            TopicEvents.Save(importing, recording, Views);
            Assert.Equal(0, await importing.Terminate());
        }

        // A migration would order a copy if the capture found it in the catalog before it has read the earlier changes.
        await using var server = await recording.StartWithoutTransactionsAsync();
        await shop.RunAsync(UnreadChanges);
        await postgres.UntilCapturedAsync(server);
        await shop.RunAsync(UnreadMigration);
        await postgres.UntilCapturedAsync(server);
        await TopicEvents.UntilAsSavedAsync(server, recording);
        Assert.Equal(0, await server.Terminate());
        await postgres.SaveAsync(recording);
    }

    /// <summary>Waits until the last records of each view's keys are PostgreSQL's rows.</summary>
    private static async Task UntilTopicsAreEqualAsync(MillraceServer server, TestDatabase shop)
    {
        await shop.RunAsync("REFRESH MATERIALIZED VIEW revenue");
        foreach (var view in Views)
        {
            var expected = await shop.LinesAsync($"SELECT to_jsonb({view}) FROM {view}");
            List<string> found = [];
            await Poll.Until(async () =>
            {
                var rows = Librdkafka.Read(server.Bootstrap, view).GroupBy(record => record.Message.Key)
                    .Select(history => history.Last().Message.Value).OfType<string>();
                found = await shop.LinesAsync($"SELECT jsonb_array_elements('[{string.Join(',', rows)}]')");
                return found.SequenceEqual(expected);
            }, () => string.Join('\n', [$"expected in {view}:", .. expected, "found:", .. found, server.Errors]));
        }
    }
}
