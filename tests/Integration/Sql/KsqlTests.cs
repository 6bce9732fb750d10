using System.Text;
using Millrace.Shared;
using Millrace.Streams.Values;
using Millrace.Testing;

namespace Millrace.Integration.Sql;

/// <summary>ksqlDB's statements. The expected results follow its manual; <see cref="KsqlTrial"/> has its own.</summary>
public sealed class KsqlTests : IAsyncLifetime
{
    private MillraceBroker _broker = null!;
    private SqlClient _sql = null!;

    public async ValueTask InitializeAsync()
    {
        _broker = await MillraceBroker.StartAsync();
        _sql = new SqlClient(_broker.BootstrapServers);
        await _sql.RunAsync("""
            CREATE STREAM sales (id INT KEY, sku STRING, at BIGINT, buyer STRUCT<name STRING, age INT>)
                WITH (KAFKA_TOPIC = 'sales', VALUE_FORMAT = 'JSON', PARTITIONS = 1, TIMESTAMP = 'at');
            CREATE TABLE prices (sku STRING PRIMARY KEY, cents INT, note STRING)
                WITH (KAFKA_TOPIC = 'prices', VALUE_FORMAT = 'DELIMITED', PARTITIONS = 1);
            INSERT INTO prices VALUES ('tea', 100, 'green, "fine"');
            INSERT INTO sales VALUES (7, 'tea', 1000, STRUCT(age := 30, name := 'ann'))
            """);
    }

    public async ValueTask DisposeAsync()
    {
        await _sql.DisposeAsync();
        await _broker.DisposeAsync();
    }

    [Fact]
    public async Task RecordsHaveItsKeysFieldsAndTimes()
    {
        await _sql.RunAsync("""
            CREATE STREAM named AS SELECT buyer->name, sku + '!' AS `loud`, FROM_UNIXTIME(ROWTIME) AS sold
                FROM sales PARTITION BY buyer->name;
            CREATE STREAM ids WITH (VALUE_FORMAT = 'DELIMITED') AS SELECT id, at / 2.0E0, sku FROM sales
            """);
        Assert.Equal(["""00000007 {"SKU":"tea","AT":1000,"BUYER":{"NAME":"ann","AGE":30}}"""],
            await ReadAsync("sales"));
        Assert.Equal(["746561 100,\"green, \"\"fine\"\"\""], await ReadAsync("prices"));
        Assert.Equal(["""616E6E {"loud":"tea!","SOLD":1000}"""], await ReadAsync("NAMED"));
        Assert.Equal(["00000007 500.0,tea"], await ReadAsync("IDS"));
        Assert.Equal(["ann|1000"], await _sql.RunAsync("SELECT name, ROWTIME FROM named"));
        Assert.Equal(["tea|100|green, \"fine\""], await _sql.RunAsync("SELECT sku, cents, note FROM prices"));
    }

    [Fact]
    public async Task AJoinWithATableKeepsOldRowsAndAnInsertKeepsRunning()
    {
        await _sql.RunAsync("""
            CREATE STREAM billed AS SELECT s.sku, s.id, cents FROM sales s LEFT JOIN prices p ON s.sku = p.sku;
            CREATE STREAM ledger (id INT KEY, sku STRING) WITH (KAFKA_TOPIC = 'ledger', VALUE_FORMAT = 'JSON');
            INSERT INTO ledger SELECT sku, id FROM sales;
            INSERT INTO prices (sku, cents) VALUES ('tea', 250);
            FLUSH
            """);
        await _sql.RestartAsync();
        await _sql.RunAsync("INSERT INTO sales (id, sku, at) VALUES (8, 'tea', 2000); FLUSH");
        Assert.Equal(["tea|7|100", "tea|8|250"], await _sql.RunAsync("SELECT s_sku, id, cents FROM billed"));
        Assert.Equal(["7|tea", "8|tea"], await _sql.RunAsync("SELECT id, sku FROM ledger"));
    }

    [Fact]
    public async Task WindowsAndJoinsOfStreamsUseTheTimeThatAStreamPassesOn()
    {
        await _sql.RunAsync("""
            CREATE STREAM items AS SELECT id, sku FROM sales;
            CREATE TABLE counts AS SELECT sku, COUNT(*) AS n, LATEST_BY_OFFSET(id) AS last
                FROM items WINDOW TUMBLING (SIZE 10 SECONDS) GROUP BY sku EMIT CHANGES;
            CREATE STREAM payments (id INT KEY, at STRING) WITH (KAFKA_TOPIC = 'payments', VALUE_FORMAT = 'JSON',
                TIMESTAMP = 'at', TIMESTAMP_FORMAT = 'yyyy-MM-dd''T''HH:mm:ssX');
            INSERT INTO sales (id, sku, at) VALUES (8, 'tea', 9999), (9, 'tea', 10000), (10, NULL, 10000);
            INSERT INTO payments VALUES (7, '1970-01-01T01:00:06+01'), (9, '1970-01-01T00:00:16Z');
            CREATE STREAM paid AS SELECT i.id, TIMESTAMPTOSTRING(p.ROWTIME, 'HH:mm:ss Z', 'Asia/Kolkata') AS local
                FROM items i JOIN payments p WITHIN 5 SECONDS ON i.id = p.id;
            FLUSH
            """);
        Assert.Equal(["tea|0|10000|2|8", "tea|10000|20000|1|9"],
            (await _sql.RunAsync("SELECT sku, WINDOWSTART, WINDOWEND, n, last FROM counts")).Order());
        Assert.Contains("""7465610000000000002710 {"N":1,"LAST":9}""", await ReadAsync("COUNTS"));
        Assert.Equal(["7|05:30:06 +0530"], await _sql.RunAsync("SELECT i_id, local FROM paid"));
    }

    [Fact]
    public async Task AggregatesAndTermsHaveItsMeaning()
    {
        await _sql.RunAsync("""
            CREATE TABLE levels AS SELECT cents, COUNT(*) AS n FROM prices GROUP BY cents;
            CREATE TABLE sold AS SELECT id, SUM(at) / COUNT(*) AS mean, COLLECT_SET(sku) AS skus FROM sales GROUP BY id;
            CREATE STREAM terms AS SELECT id, CAST(buyer AS STRING) AS who, LN(id - 7) AS low,
                EXTRACTJSONFIELD('{"a": {"z": " ", "b": 2}}', '$.a') AS part, PARSE_DATE(sku, 'yyyy') AS day
                FROM sales WHERE (buyer->age > 1) = false;
            INSERT INTO prices (sku, cents) VALUES ('tea', 250);
            INSERT INTO sales VALUES (7, 'ale', 1001, STRUCT(name := 'bob'));
            FLUSH
            """);
        Assert.Equal(["100|0", "250|1"], await _sql.RunAsync("SELECT cents, n FROM levels ORDER BY 1"));
        Assert.Equal(["1000|{tea,ale}"], await _sql.RunAsync("SELECT mean, skus FROM sold"));
        Assert.Equal(["""Struct{NAME=bob}|-Infinity|{"z":" ","b":2}|"""],
            await _sql.RunAsync("SELECT who, low, part, day FROM terms"));
    }

    [Fact]
    public async Task AReleasedFormWithAnotherMeaningGetsANotice()
    {
        await _sql.RunAsync("""
            CREATE STREAM s (id int); CREATE TABLE t (id int PRIMARY KEY);
            CREATE STREAM joined AS SELECT id FROM s JOIN t USING (id)
            """);
        Assert.Contains("\"joined\" is no stream", _sql.TakeLog(), StringComparison.Ordinal);
        await _sql.RunAsync("CREATE STREAM copy (id int); INSERT INTO copy SELECT id FROM s");
        Assert.Contains("EMIT CHANGES", _sql.TakeLog(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("SELECT COUNT(*) FROM sales WINDOW SESSION (1 SECOND) GROUP BY id EMIT CHANGES", "Write EMIT FINAL")]
    [InlineData("SELECT * FROM sales a LEFT JOIN sales b WITHIN 1 HOUR ON a.id = b.id", "without GRACE PERIOD")]
    [InlineData("CREATE STREAM x AS SELECT sku FROM sales", "the key is missing from the select list")]
    [InlineData("CREATE STREAM x AS SELECT sku, COUNT(*) FROM sales GROUP BY sku", "it needs CREATE TABLE")]
    [InlineData("SELECT 1;\nCREATE STREAM x AS SELECT id,\n skew FROM sales", "line 3, column 2: column \"skew\"")]
    [InlineData("SELECT 1;\nCREATE STREAM x AS SELECT id, LEN(at) FROM sales", "line 2, column 1: function length")]
    [InlineData("CREATE STREAM x AS SELECT id, URL_DECODE_PARAM(sku) FROM sales", "url_decode_param is not supported")]
    [InlineData("CREATE STREAM x WITH (VALUE_FORMAT = 'DELIMITED') AS SELECT * FROM sales", "cannot hold the column")]
    [InlineData("CREATE STREAM x AS SELECT * FROM sales PARTITION BY id, sku", "KEY_FORMAT = 'JSON'")]
    public async Task AMistakeIsNamed(string sql, string expected) =>
        Assert.Contains(expected, (await _sql.FailsAsync(sql)).Describe(), StringComparison.Ordinal);

    [Fact]
    public async Task ColumnsGoThroughTheRegistry()
    {
        await using var server = await MillraceServer.Start();
        await using var sql = new SqlClient(server.Bootstrap, registry: $"http://{server.Http}");
        Assert.Equal(["7|tea|2.50"], await sql.RunAsync("""
            CREATE STREAM a (id BIGINT KEY, sku STRING, price DECIMAL(4, 2))
                WITH (KAFKA_TOPIC = 'a', VALUE_FORMAT = 'AVRO');
            INSERT INTO a VALUES (7, 'tea', 2.5);
            CREATE STREAM b AS SELECT * FROM a;
            CREATE TABLE c (id BIGINT PRIMARY KEY) WITH (KAFKA_TOPIC = 'B', VALUE_FORMAT = 'AVRO');
            SELECT id, sku, price FROM c
            """));
        Assert.Equal(SqlState.NotSupported, (await sql.FailsAsync("EXPORT VIEW b AS FLINK SQL")).State);
    }

    private async Task<IEnumerable<string>> ReadAsync(string topic) =>
        (await SqlClient.ReadAsync(_broker.BootstrapServers, topic))
            .Select(record => $"{Convert.ToHexString(record.Key!)} {Encoding.UTF8.GetString(record.Value!)}");
}
