using System.ComponentModel.DataAnnotations.Schema;
using System.Reflection;
using System.Text.Json;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Millrace.Integration.Connect;
using Millrace.Integration.Sql;
using Millrace.Shared;
using Millrace.Testing;
using Millrace.Testing.Sql;
using Npgsql;

namespace Millrace.Integration.Pipelines;

/// <summary>Generated classes, a test's events and a test's views, each against a real database and stream.</summary>
public sealed class TypedTableTests(PipelineServers servers) : IClassFixture<PipelineServers>
{
    private const string Tables = """
        CREATE TYPE state AS ENUM ('new', 'in_transit', 'done');
        CREATE TABLE orders (id bigint PRIMARY KEY, state state, states state[], total numeric(8, 2), rate numeric,
            rates numeric[], day date, due time, at timestamp, tz timestamptz, wait interval, doc jsonb, ratio float8,
            share real, tag uuid, photo bytea, is_new boolean, note text);
        CREATE TABLE audited (LIKE orders INCLUDING ALL);
        ALTER TABLE audited REPLICA IDENTITY FULL
        """;

    private const string View = """
        CREATE MATERIALIZED VIEW by_state AS SELECT state, max(states) AS states, sum(total) AS total,
            avg(rate) AS rate, min(day) AS day, min(due) AS due, min(at) AS at, max(tz) AS tz, sum(wait) AS wait,
            min(doc ->> 'a') AS a, min(jsonb_typeof(doc)) AS kind, sum(ratio) AS ratio, count(*) AS orders
            FROM orders GROUP BY state
        """;

    private static readonly Order First = new(1, State.InTransit, [State.New, State.Done], 19.9m, 1.50m,
        [0.1m, null], new(2026, 3, 1), new(10, 30, 0, 500), new(1969, 3, 1, 10, 0, 0, 500),
        new(2026, 3, 1, 8, 0, 0, TimeSpan.Zero), new(1, 2, 0, 0), JsonElement.Parse("""{"a": [1.10]}"""), 1e10,
        0.1f, Guid.Empty, [1, 2], true, "Zoë <\"😀\">");

    private static readonly Order Second = First with
    {
        Id = long.MaxValue,
        State = State.Done,
        Total = 0.125m,
        Wait = -new TimeSpan(3, 4, 5, 6, 7),
        Doc = JsonElement.Parse("\"12\""),
        Ratio = double.NaN,
        Note = null,
    };

    private static readonly (char Operation, Order Row)[] Changes =
    [
        ('r', First), ('c', Second), ('c', First with { Id = 3 }), ('u', First with { Rate = 7, Tz = null }),
        ('c', First with { Id = 4, State = State.New }), ('d', First with { Id = 4 }),
    ];

    public enum State
    {
        New,
        InTransit,
        Done,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task EventsAndViewsEqualThoseOfARealStreamAndSource()
    {
        var sqlPort = FreePort.Next();
        await using var server = await MillraceServer.Start("--sql", $"127.0.0.1:{sqlPort}", "--compatibility", "0.7");
        var postgres = await servers.PostgresAsync();
        var source = new OwnedSource(postgres);
        await source.CreateAsync();
        await source.RunAsync($"{Tables}; {View.Replace("MATERIALIZED ", "")}");
        var builder = new NpgsqlDataSourceBuilder(postgres.ConnectionString(source.Name));
        builder.MapEnum<State>("state");
        await using var database = builder.Build();
        var (stream, topic) = ($"{source.Name}_events", $"{source.Name}_events.public.orders");
        await ApplyAsync(database, Changes[0]);
        await server.RunAsync(0, "stream", source.Url);
        foreach (var change in Changes[1..])
            await ApplyAsync(database, change);
        await server.RunAsync(0, "pipeline", "wait", stream);
        await using var sql = await SqlOverPort.OpenAsync(sqlPort);
        await sql.RunAsync($"CREATE SOURCE db FROM '{source.Url}' FOR TABLES (orders); {View}; FLUSH");
        var classes = Compile(await server.RunAsync(0, "pipeline", "types", stream, "--language", "csharp"),
            await ChildProcess.Run("", MillraceServer.Program, "sql", "export", "db", "--csharp",
                "--sql", $"127.0.0.1:{sqlPort}"));

        // A class of the user's has the rows that Npgsql has written, and a generated one those that it has read.
        var written = Changes.Select(change => (change.Operation, (object)change.Row)).ToList();
        await CompareEventsAsync<Order>(server, topic, written);
        await CompareEventsAsync<Order>(server, $"{stream}.public.audited", written);
        var generated = TopicReader.Read(server.Bootstrap, [topic]).Where(it => it.Value is not null)
            .Select(record => (dynamic)JsonSerializer.Deserialize(record.Value!, Class("OrdersEvent"))!)
            .Select(change => (((string)change.Op)[0], (object)(change.After ?? change.Before))).ToList();
        await (Task)typeof(TypedTableTests).GetMethod(nameof(CompareEventsAsync), BindingFlags.NonPublic
            | BindingFlags.Static)!.MakeGenericMethod(Class("Events.OrdersRow"))
            .Invoke(null, [server, topic, generated])!;
        dynamic first = generated[0].Item2;
        Assert.Equal<object>([First.Rate, First.Due, First.Wait, "InTransit"],
            [first.Rate, first.Due, first.Wait, Enum.GetName(first.State)]);

        var expected = await ViewInPostgresAsync(database);
        var exported = TopicReader.Read(server.Bootstrap, ["by_state"]).Where(it => it.Value is not null)
            .Select(record => JsonSerializer.Deserialize(record.Value!, Class("DbRows.ByStateRow"))!);
        Assert.Equal(expected, exported.Select(TextOf).Order());
        Assert.Equal(expected, (await ViewInTestAsync()).Select(TextOf).Order());

        Type Class(string name) =>
            classes.GetTypes().Single(it => it.FullName!.EndsWith(name, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("Rate", "\"0.33333333333333333333333333333333\"")]
    [InlineData("Rate", "\"NaN\"")]
    [InlineData("Wait", "\"P0Y1M0DT0H0M0S\"")]
    [InlineData("Wait", "\"1 mon\"")]
    [InlineData("State", "\"lost\"")]
    public void AGeneratedClassRefusesWhatItCannotHold(string column, string json)
    {
        var error = Assert.Throws<JsonException>(
            () => JsonSerializer.Deserialize($$"""{"{{column}}": {{json}}}""", Refusing.Value));
        Assert.Equal($"$.{column}", error.Path);
    }

    private static Lazy<Type> Refusing { get; } = new(() =>
    {
        var file = new Web.EventCode.CSharpFile("Shop");
        file.Class("Row",
        [
            new("Rate", Web.EventCode.CSharpType.Decimal), new("Wait", Web.EventCode.CSharpType.Interval),
            new("State", file.Enum("type", ["new", "New", "a\"b"])),
        ]);
        return Compile($"{file}").GetType("Shop.Row")!;
    });

    private static async Task ApplyAsync(NpgsqlDataSource database, (char Operation, Order Row) change)
    {
        var values = typeof(Order).GetProperties().Select(it => it.GetValue(change.Row) ?? DBNull.Value).ToList();
        var row = $"({string.Join(", ", values.Select((_, i) => $"${i + 1}"))})";
        var columns = typeof(Order).GetProperties().Select(it => it.GetCustomAttribute<ColumnAttribute>()!.Name);
        foreach (var table in new[] { "orders", "audited" })
        {
            await using var command = database.CreateCommand(change.Operation switch
            {
                'u' => $"UPDATE {table} SET ({string.Join(", ", columns)}) = {row} WHERE id = $1",
                'd' => $"DELETE FROM {table} WHERE id = $1",
                _ => $"INSERT INTO {table} VALUES {row}",
            });
            values.ForEach(value => command.Parameters.AddWithValue(value));
            Assert.Equal(1, await command.ExecuteNonQueryAsync(Token));
        }
    }

    private static async Task CompareEventsAsync<TRow>(
        MillraceServer server, string topic, IEnumerable<(char, object)> changes)
        where TRow : notnull
    {
        await using var broker = await MillraceBroker.StartAsync();
        var table = await broker.CreateTableAsync<TRow>(topic, "id");
        table.HasFullReplicaIdentity = topic.EndsWith("audited", StringComparison.Ordinal);
        foreach (var (operation, row) in changes)
            await PublishAsync(table, operation, (TRow)row);
        Assert.Equal(StreamedTableTests.Read(server.Bootstrap, topic),
            StreamedTableTests.Read(broker.BootstrapServers, topic));
    }

    private static Task PublishAsync<TRow>(StreamedTable<TRow> table, char operation, TRow row)
        where TRow : notnull => operation switch
        {
            'r' => table.CopyAsync(row),
            'c' => table.InsertAsync(row),
            'u' => table.UpdateAsync(row),
            _ => table.DeleteAsync(row),
        };

    private static async Task<List<string>> ViewInPostgresAsync(NpgsqlDataSource database)
    {
        await using var command = database.CreateCommand("TABLE by_state");
        await using var reader = await command.ExecuteReaderAsync(Token);
        var rows = new List<string>();
        while (await reader.ReadAsync(Token))
        {
            rows.Add(TextOf(new ByState(Get<State>(0), Get<State[]>(1), Get<decimal>(2), Get<decimal>(3),
                Get<DateOnly>(4), Get<TimeOnly>(5), Get<DateTime>(6), Get<DateTimeOffset>(7), Get<TimeSpan>(8),
                reader[9] as string, Get<string>(10), Get<double>(11), Get<long>(12))));
        }
        return [.. rows.Order()];

        T Get<T>(int column) => reader.GetFieldValue<T>(column);
    }

    private static async Task<IReadOnlyList<ByState>> ViewInTestAsync()
    {
        var warnings = new System.Collections.Concurrent.ConcurrentQueue<string>();
        await using var broker = await MillraceBroker.StartAsync();
        await using var sql = await MillraceSql.StartAsync(broker, warnings.Enqueue);
        var orders = await broker.CreateTableAsync<Order>("shop.public.orders", "id");
        await orders.CopyAsync(First);
        await orders.InsertAsync(Second);
        await sql.AddTableAsync(orders);
        await sql.RunAsync(View);
        foreach (var (operation, row) in Changes[2..])
            await PublishAsync(orders, operation, row);
        var rows = await sql.QueryAsync<ByState>("SELECT * FROM by_state");
        Assert.Empty(warnings);
        await Assert.ThrowsAsync<JsonException>(() => sql.QueryAsync<ByState>("SELECT 1 AS totl"));
        return rows;
    }

    /// <summary>The values of a row, whichever class has them.</summary>
    private static string TextOf(object? value) => value switch
    {
        System.Collections.IDictionary others => others.Count == 0 ? "" : "unknown columns",
        System.Collections.IEnumerable items and not string => string.Join(' ', items.Cast<object>().Select(TextOf)),
        DateTime or DateTimeOffset or TimeOnly => ((IFormattable)value).ToString("O", null),
        null or string or ValueType => $"{value}",
        _ => TextOf(value.GetType().GetProperties().Select(property => property.GetValue(value))).TrimEnd(),
    };

    private static Assembly Compile(params string[] files)
    {
        var runtime = Path.GetDirectoryName(typeof(object).Assembly.Location)!;
        var references = Directory.GetFiles(runtime, "System.*.dll").Select(it => MetadataReference.CreateFromFile(it));
        var syntax = files.Select(code => CSharpSyntaxTree.ParseText(code, cancellationToken: Token));
        var options = new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary);
        using var image = new MemoryStream();
        var result =
            CSharpCompilation.Create("Shop", syntax, references, options).Emit(image, cancellationToken: Token);
        Assert.True(result.Diagnostics.All(it => it.Severity < DiagnosticSeverity.Warning),
            string.Join('\n', result.Diagnostics) + string.Concat(files));
        return Assembly.Load(image.ToArray());
    }

    private sealed record ByState(State State, State[] States, decimal Total, decimal Rate, DateOnly Day, TimeOnly Due,
        DateTime At, DateTimeOffset Tz, TimeSpan Wait, string? A, string Kind, double Ratio, long Orders);

    private sealed record Order(
        [property: Column("id")] long Id, [property: Column("state")] State State,
        [property: Column("states")] State[] States,
        [property: Column("total", TypeName = "numeric(8,2)")] decimal Total, [property: Column("rate")] decimal Rate,
        [property: Column("rates")] decimal?[] Rates, [property: Column("day")] DateOnly Day,
        [property: Column("due")] TimeOnly Due, [property: Column("at")] DateTime At,
        [property: Column("tz")] DateTimeOffset? Tz, [property: Column("wait")] TimeSpan Wait,
        [property: Column("doc")] JsonElement Doc, [property: Column("ratio")] double Ratio,
        [property: Column("share")] float Share, [property: Column("tag")] Guid Tag,
        [property: Column("photo")] byte[] Photo, [property: Column("is_new")] bool IsNew,
        [property: Column("note")] string? Note);
}
