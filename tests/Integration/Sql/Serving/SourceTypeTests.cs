using System.Data;
using System.Diagnostics.CodeAnalysis;
using Millrace.Shared;
using Npgsql;

namespace Millrace.Integration.Sql.Serving;

/// <summary>Real clients get the same types and values from a source as from its database.</summary>
[SuppressMessage("Security", "CA2100", Justification = "The tests write the texts.")]
public sealed class SourceTypeTests(TypedShop shop) : IClassFixture<TypedShop>
{
    private const string Berlin = "SET TimeZone = 'Europe/Berlin';";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Warnings are part of the output, so there are none.</summary>
    [Fact]
    public async Task PsqlGetsTheSameDescriptionsAndRows()
    {
        var queries = ServedShop.Read("typed-queries.sql").Split(";\n", StringSplitOptions.RemoveEmptyEntries);
        var script = Berlin + string.Concat(queries.Select(query => $"\n{query} \\gdesc\n{query};"));
        Assert.Equal(await PsqlAsync(shop.PostgresUrl, script), await PsqlAsync(shop.Url, script));
    }

    /// <summary>Each value that Npgsql has read goes back as a parameter of its column's type, also in binary.
    /// </summary>
    [Theory]
    [InlineData("things")]
    [InlineData("addresses")]
    public async Task NpgsqlReadsAndSendsEachType(string table)
    {
        Assert.Equal(await ReadAsync(shop.PostgresConnection), await ReadAsync(shop.Connection));

        async Task<List<string>> ReadAsync(string server)
        {
            await using var source = new NpgsqlDataSourceBuilder(server).EnableUnmappedTypes().Build();
            await using var select = source.CreateCommand($"SELECT * FROM {table} ORDER BY 1");
            await using var reader = await select.ExecuteReaderAsync(Token);
            var lines = new List<string>();
            while (await reader.ReadAsync(Token))
            {
                foreach (var i in Enumerable.Range(0, reader.FieldCount).Where(i => !reader.IsDBNull(i)))
                {
                    var type = $"{reader.GetPostgresType(i).Namespace}.{reader.GetPostgresType(i).InternalName}";

                    // PostgreSQL has no operators for these domains, of which Npgsql names the base types.
                    var column = reader.GetName(i) switch
                    {
                        "quantities" => "quantities::int[]",
                        "final" => "final::state",
                        var name => name,
                    };
                    await using var find =
                        source.CreateCommand($"SELECT $1, (SELECT count(*) FROM {table} WHERE {column} = $1)");
                    find.Parameters.Add(new NpgsqlParameter { Value = reader.GetValue(i), DataTypeName = type });
                    find.AllResultTypesAreUnknown = true;
                    await using var found = await find.ExecuteReaderAsync(Token);
                    await found.ReadAsync(Token);
                    lines.Add($"{reader.GetName(i)} {type} {found.GetDataTypeName(0)} {found[0]} {found[1]}");
                }
            }
            return lines;
        }
    }

    [Fact]
    public async Task NpgsqlReadsMaskedColumnsAsText()
    {
        await using var source = NpgsqlDataSource.Create(shop.Connection);
        await using var select = source.CreateCommand("SELECT address, days FROM logins ORDER BY address");
        await using var reader = await select.ExecuteReaderAsync(Token);

        Assert.True(await reader.ReadAsync(Token));

        Assert.Equal(["***", "***"], [reader.GetString(0), reader.GetString(1)]);
    }

    [Fact]
    public async Task ParametersAreInferredAndKeysAreDescribed()
    {
        Assert.Equal(await DescribeAsync(shop.PostgresConnection), await DescribeAsync(shop.Connection));

        static async Task<List<string>> DescribeAsync(string server)
        {
            await using var source = NpgsqlDataSource.Create(server);
            await using var connection = await source.OpenConnectionAsync(Token);
            await using var command = new NpgsqlCommand("""
                SELECT id FROM things WHERE state = @a AND plan = ANY (@b) AND name = @c AND days && @d
                    AND address <<= @e AND mac = @f AND few = @g AND states @> @h AND days = @i AND address = @j
                """, connection);
            NpgsqlCommandBuilder.DeriveParameters(command);
            await using var select = new NpgsqlCommand(
                "SELECT t.state, t.id AS key, t.id + 1 AS next, v.things FROM (TABLE things) t, by_state v",
                connection);
            await using var reader = await select.ExecuteReaderAsync(CommandBehavior.KeyInfo, Token);
            return
            [
                .. command.Parameters.Select(parameter => $"{parameter.PostgresType}"),
                .. (await reader.GetColumnSchemaAsync(Token)).Cast<Npgsql.Schema.NpgsqlDbColumn>().Select(
                    it => $"{it.BaseTableName}.{it.BaseColumnName} {it.DataTypeName} {it.IsKey}"),
            ];
        }
    }

    /// <summary>An array has the OID of its elements, which only built-in types share with the database.</summary>
    [Theory]
    [InlineData("SELECT id, state, few, name, during, numbers, periods, gaps, addresses, net, mac8 FROM things")]
    [InlineData("SELECT id FROM things WHERE id < 0")]
    public async Task ABinaryCopyHasTheSameBytes(string query)
    {
        Assert.Equal(await CopyAsync(shop.PostgresConnection), await CopyAsync(shop.Connection));

        async Task<string> CopyAsync(string server)
        {
            await using var source = NpgsqlDataSource.Create(server);
            await using var connection = await source.OpenConnectionAsync(Token);
            var statement = $"COPY ({query} ORDER BY id) TO STDOUT (FORMAT binary)";
            using var bytes = new MemoryStream();
            await using (var copy = await connection.BeginRawBinaryCopyAsync(statement, Token))
                await copy.CopyToAsync(bytes, Token);
            await using var rows = await connection.BeginBinaryExportAsync(statement, Token);
            var count = 0;
            while (await rows.StartRowAsync(Token) is > 0 and var columns)
            {
                for (count++; columns-- > 0;)
                    await rows.SkipAsync(Token);
            }
            return $"{count} {Convert.ToHexString(bytes.ToArray())}";
        }
    }

    /// <summary>A merge join fails if the rows come in another order than that of their declared type.</summary>
    [Fact]
    public async Task PostgresFdwMergesByTheOrderOfEachType()
    {
        Assert.Equal("", await PsqlAsync(shop.PostgresUrl, $"""
            CREATE EXTENSION postgres_fdw;
            CREATE SERVER streams FOREIGN DATA WRAPPER postgres_fdw
              OPTIONS (host '127.0.0.1', port '{shop.Port}', dbname 'millrace');
            CREATE USER MAPPING FOR postgres SERVER streams;
            CREATE SCHEMA imported;
            IMPORT FOREIGN SCHEMA public FROM SERVER streams INTO imported;
            """));
        const string Queries = """
            SET enable_hashjoin = off; SET enable_nestloop = off; SET enable_sort = off;
            SELECT b.*, t.id FROM by_state b JOIN public.things t USING (state) ORDER BY state;
            SELECT address FROM addresses JOIN public.addresses local USING (address) ORDER BY address;
            SELECT * FROM things WHERE address <<= '10.0.0.0/8' AND days @> date '2026-01-20' AND state > 'new';
            """;
        Assert.Equal(await PsqlAsync(shop.PostgresUrl, Queries),
            await PsqlAsync(shop.PostgresUrl, $"SET search_path = imported, public; {Queries}"));
    }

    [Fact]
    public async Task TypesFollowMigrations()
    {
        const string Queries = """
            SELECT * FROM moving \gdesc
            SELECT * FROM moving ORDER BY shade;
            SELECT enumlabel FROM pg_enum WHERE enumtypid = 'shade'::regtype ORDER BY enumsortorder;
            """;
        await PsqlAsync(shop.PostgresUrl, """
            CREATE TYPE tone AS ENUM ('light', 'dark');
            ALTER TABLE moving ADD shade tone, ADD stock quantity[];
            INSERT INTO moving VALUES (1, 'light', '{1}'), (2, 'dark', '{}');
            ALTER TYPE tone ADD VALUE 'dim' BEFORE 'dark';
            ALTER TYPE tone RENAME TO shade;
            INSERT INTO moving VALUES (3, 'dim', NULL);
            """);
        Assert.Equal(await PsqlAsync(shop.PostgresUrl, Queries), await PsqlAsync(shop.Url, $"FLUSH; {Queries}"));
    }

    [Fact]
    public async Task EarlierDefaultsAndOurOwnClientKeepText()
    {
        await PsqlAsync(shop.Url,
            $"CREATE SOURCE old FROM '{shop.PostgresUrl}' FOR TABLES (earlier) WITH (compatibility = '0.6');");
        Assert.Equal("id|integer\nstate|text\nname|text\ndays|text\naddress|text\nfew|integer\n",
            await PsqlAsync(shop.Url, @"SELECT * FROM earlier \gdesc"));
        await PsqlAsync(shop.Url, "DROP SOURCE old CASCADE;");

        var printed = await ChildProcess.Run("", MillraceServer.Program, "sql", "--sql", $"127.0.0.1:{shop.Port}",
            "-o", "json", "SELECT states, quantities, net FROM things WHERE id = 1");
        Assert.Contains("""{"states":["new","done"],"quantities":[1,2],"net":"10.0.0.0/8"}""", printed);
    }

    /// <summary>It restores its packages and is compiled, outside the checkout and its build settings.</summary>
    [Fact(Explicit = true)]
    public async Task EfCoreGetsTheSameAnswersAndScaffoldsAView()
    {
        var folder = Directory.CreateTempSubdirectory("millrace-ef-");
        try
        {
            var project = Path.Combine(folder.FullName, "Types.csproj");
            File.Copy(Checkout.File("tests", "Clients", "ef", "Types.csproj.txt"), project);
            File.Copy(Checkout.File("tests", "Clients", "ef", "Types.csx"), Path.Combine(folder.FullName, "Types.cs"));
            await ChildProcess.Run("", "dotnet", "build", "--disable-build-servers", project);
            Assert.Equal(await QueryAsync(shop.PostgresConnection), await QueryAsync(shop.Connection));
            var classes = await ScaffoldAsync(shop.PostgresConnection);
            Assert.Contains("class ByState", classes);
            Directory.Delete(Path.Combine(folder.FullName, "Model"), recursive: true);
            Assert.Equal(classes, await ScaffoldAsync(shop.Connection));

            Task<string> QueryAsync(string server) =>
                ChildProcess.Run("", "dotnet", "run", "--no-build", "--project", project, "--", server);

            async Task<string> ScaffoldAsync(string server)
            {
                await ChildProcess.Run("", "dotnet", "tool", "exec", "--yes", "dotnet-ef@11.0.0", "--", "dbcontext",
                    "scaffold", server, "Npgsql.EntityFrameworkCore.PostgreSQL", "--project", project, "--no-build",
                    "--force", "--data-annotations", "--output-dir", "Model", "-t", "by_state", "-t", "things");

                // A relation's comment names its topic here.
                var lines = Directory.GetFiles(Path.Combine(folder.FullName, "Model")).Order()
                    .Where(file => !file.EndsWith("Context.cs", StringComparison.Ordinal)).SelectMany(File.ReadLines);
                return string.Join('\n', lines.Where(line => !line.StartsWith("///", StringComparison.Ordinal)));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static Task<string> PsqlAsync(string url, string script) =>
        ChildProcess.Run(script, "sh", "-c", "psql -XqAt \"$0\" 2>&1", url);
}
