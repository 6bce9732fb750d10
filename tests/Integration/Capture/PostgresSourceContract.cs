using Millrace.Connect.Postgres;
using Millrace.Connect.Runtime;
using Millrace.Integration.Connect;
using Npgsql;

namespace Millrace.Integration.Capture;

public sealed class PostgresSourceContract(Servers servers) : SourceContract(servers)
{
    private protected override async Task<TestSource> NewSourceAsync()
    {
        PrivatePostgres.Require();
        return new Source(await PrivatePostgres.LeaseAsync());
    }

    internal sealed class Source(PrivatePostgres postgres) : TestSource
    {
        private const string Database = "postgres";

        public override IConnectorPlugin Plugin { get; } = new PostgresPlugin();

        public override Dictionary<string, string> Properties(string name) =>
            new(ConnectorUnderTest.Properties(postgres, Database, name))
            {
                ["publication.name"] = name,
                ["gap.check.interval.ms"] = "200",
            };

        public override string FullName(string table) => $"public.{table}";

        public override Task CreateAsync(string table) =>
            SqlAsync($"""CREATE TABLE "{table}" (id bigint PRIMARY KEY, v text)""");

        public override Task ApplyAsync(IReadOnlyList<Write> writes) => SqlAsync("DO $$ BEGIN " + string.Concat(
            writes.Select(write => write.Value is null ? $"DELETE FROM {write.Table} WHERE id = {write.Id};"
                : $"INSERT INTO {write.Table} (id, v) VALUES ({write.Id}, '{write.Value}') "
                    + "ON CONFLICT (id) DO UPDATE SET v = excluded.v;")) + " END $$");

        public override Task AlterAsync(string table, int step) => SqlAsync($"ALTER TABLE {table} "
            + (step % 2 == 0 ? "ADD COLUMN IF NOT EXISTS extra int" : "DROP COLUMN IF EXISTS extra"));

        public override Task MoveAsync(string table, long from, long to) =>
            SqlAsync($"UPDATE {table} SET id = {to} WHERE id = {from}");

        public override async Task<Dictionary<long, string>> RowsAsync(string table)
        {
            await using var connection = await postgres.HoldAsync(Database, "SELECT");
            await using var command = new NpgsqlCommand($"SELECT id, v FROM {table}", connection);
            await using var reader = await command.ExecuteReaderAsync();
            var rows = new Dictionary<long, string>();
            while (await reader.ReadAsync())
                rows[reader.GetInt64(0)] = reader.GetString(1);
            return rows;
        }

        public override Task LoseLogAsync(string connector) => SqlAsync($"""
            DO $$ BEGIN
              WHILE EXISTS (SELECT FROM pg_replication_slots WHERE active) LOOP PERFORM pg_sleep(0.01); END LOOP;
              PERFORM pg_drop_replication_slot('{connector}');
            END $$
            """);

        public override string DataDirectory => postgres.Data;

        public override async Task<string[]> PlainUserAsync()
        {
            await SqlAsync("CREATE ROLE plain LOGIN REPLICATION; CREATE PUBLICATION given FOR ALL TABLES; "
                + "GRANT SELECT ON ALL TABLES IN SCHEMA public TO plain");
            return ["database.user=plain", "publication.name=given"];
        }

        public override Task KillAsync() => postgres.KillAsync();

        public override Task BootAsync() => postgres.BootAsync();

        public override ValueTask DisposeAsync() => postgres.DisposeAsync();

        private Task SqlAsync(string sql) => postgres.SqlAsync(Database, sql);
    }
}
