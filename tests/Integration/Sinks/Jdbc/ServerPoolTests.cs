using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Sinks.Jdbc;

/// <summary>A leased server has nothing of the test before it.</summary>
public sealed class ServerPoolTests
{
    [Fact]
    public async Task PostgresIsEmptiedOrRejected()
    {
        await using var server = await PrivatePostgres.LeaseAsync();
        await server.CreateDatabaseAsync("shop");
        await server.SqlAsync("shop", "SELECT pg_create_logical_replication_slot('shop', 'pgoutput')");
        await server.SqlAsync("postgres", "CREATE ROLE shop; CREATE TABLE shop (); ALTER TABLE shop OWNER TO shop");
        await using (await server.HoldAsync("shop", "SELECT 1"))
            Assert.False(await server.TryResetAsync());

        await Poll.Until(server.TryResetAsync, () => "the server is not reset");

        Assert.Equal(0, await server.ScalarAsync<long>("postgres", """
            SELECT count(*) FROM (
                SELECT datname FROM pg_database UNION SELECT slot_name FROM pg_replication_slots
                UNION SELECT rolname FROM pg_roles UNION SELECT relname FROM pg_class) objects (name)
            WHERE name = 'shop'
            """));
        await server.SqlAsync("postgres", "ALTER SYSTEM SET work_mem = '1MB'");
        Assert.False(await server.TryResetAsync());
    }

    [Theory]
    [InlineData("mysql")]
    [InlineData("mariadb")]
    public async Task MySqlIsEmptiedOrRejected(string product)
    {
        const string Contents = "SHOW DATABASES; SHOW TABLES; SELECT user FROM mysql.user ORDER BY 1";
        await using var server = await PrivateMySql.LeaseAsync(product);
        var before = await server.ScriptAsync(Contents);
        await server.ScriptAsync("CREATE DATABASE other; CREATE TABLE orders (id int); CREATE USER ann");

        await Poll.Until(server.TryResetAsync, () => "the server is not reset");

        Assert.Equal(before, await server.ScriptAsync(Contents));
        Assert.DoesNotContain("orders", await server.ScriptAsync("SHOW BINLOG EVENTS"), StringComparison.Ordinal);
        await server.ScriptAsync("SET GLOBAL binlog_row_image = MINIMAL");
        Assert.False(await server.TryResetAsync());
    }
}
