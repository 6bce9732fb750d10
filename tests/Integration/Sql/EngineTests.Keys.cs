using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>Inferred and declared keys of views.</summary>
public sealed partial class EngineTests
{
    [Theory]
    [InlineData("(id)", "customer, id, sum(cents) FROM orders GROUP BY 1, 2")]
    [InlineData("(customer, id)", "customer, id, ksql_count(cents) FROM orders GROUP BY 1, 2")]
    [InlineData("(customer, cents)", "DISTINCT customer, cents FROM orders WHERE customer = 7")]
    [InlineData("(id)", "DISTINCT b.id, b.cents FROM orders a FULL JOIN orders b ON a.customer = b.id")]
    [InlineData("(customer, id)",
        "DISTINCT a.customer, b.id FROM orders a LEFT JOIN orders b ON a.customer = b.id AND a.cents > 1")]
    [InlineData("(customer, n)", "DISTINCT b.customer, n FROM orders a LEFT JOIN "
        + "(SELECT customer, count(*) AS n FROM orders GROUP BY 1) b ON a.id = n")]
    [InlineData("the whole row", "id, unnest(ARRAY[customer, customer]) FROM orders")]
    public async Task AKeyLacksOnlyTheColumnsThatTheOthersDetermine(string key, string query) => Assert.Contains(
        $"keyed by {key}", (await _sql.RunAsync($"CREATE MATERIALIZED VIEW v AS SELECT {query}; EXPLAIN v"))[^2]);

    [Fact]
    public async Task ANoticeSaysHowToKeepTheWholeGroupByAsTheKey()
    {
        const string Query = "SELECT id, customer, sum(cents) FROM orders GROUP BY id, customer";
        const string Option = "WITH (key = 'id, customer')";
        Assert.DoesNotContain("WITH (key", _sql.TakeLog());
        await _sql.RunAsync($"CREATE MATERIALIZED VIEW small AS {Query}");
        Assert.Contains(Option, _sql.TakeLog());

        await _sql.RunAsync($"CREATE MATERIALIZED VIEW whole {Option} AS {Query}; FLUSH");
        Assert.DoesNotContain("WITH (key", _sql.TakeLog());
        Assert.Contains(await SqlClient.ReadAsync(_broker.BootstrapServers, "whole"),
            record => record.Key.AsSpan().SequenceEqual("""{"id":1,"customer":7}"""u8));
    }

    [Fact]
    public async Task AReplacementKeepsAKeyThatIsWiderThanNecessary() => Assert.Contains(
        "Output: updating, keyed by (id, cents)", await _sql.RunAsync("""
            CREATE MATERIALIZED VIEW v WITH (key = 'id, cents') AS SELECT DISTINCT id, cents FROM orders;
            CREATE OR REPLACE MATERIALIZED VIEW v AS SELECT id, cents, customer FROM orders; EXPLAIN v
            """));

    [Fact]
    public async Task ADeclaredKeyIsCheckedAlsoAfterARestart()
    {
        const string Create = "CREATE MATERIALIZED VIEW v WITH";
        Assert.Equal(
            SqlState.UniqueViolation, (await _sql.FailsAsync($"{Create} (key = 'customer') AS TABLE orders")).State);
        Assert.Contains("columns are id,", (await _sql.FailsAsync($"{Create} (key = '') AS TABLE orders")).Message);
        Assert.Contains("needs an updating view",
            (await _sql.FailsAsync($"CREATE STREAM s (n int); {Create} (key = 'n') AS TABLE s")).Message);
        await _sql.RunAsync($"{Create} (key = 'cents') AS SELECT cents, id FROM orders");
        await _sql.RestartAsync();
        Assert.Equal(
            ["1|3"], await _sql.RunAsync("INSERT INTO orders VALUES (4, 8, 1); FLUSH; TABLE v ORDER BY 1 LIMIT 1"));
        Assert.Contains("several rows of the view have the key (cents)=(1)", _sql.TakeLog());
        Assert.Equal(["1|4", "2|3", "50|2", "100|1"],
            await _sql.RunAsync("INSERT INTO orders VALUES (3, 8, 2); PAUSE v; RESUME v; FLUSH; TABLE v ORDER BY 1"));
    }
}
