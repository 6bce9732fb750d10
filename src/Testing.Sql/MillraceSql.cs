using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Streams.Formats;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Testing.Sql;

/// <summary>
/// Streaming SQL for tests: Millrace's engine with the defaults of 0.7, as a client of a test's broker. Views write
/// their topics there. The test makes one call at a time, and disposes it before it resets or disposes the broker.
/// </summary>
public sealed class MillraceSql : IAsyncDisposable
{
    private readonly DirectoryInfo _state = Directory.CreateTempSubdirectory("millrace-testing-");
    private readonly HashSet<string> _enums = [], _schemas = ["public"];
    private readonly SqlEngine _engine;
    private readonly Action<string> _log;

    private MillraceSql(MillraceBroker broker, Action<string> log)
    {
        _log = log;
        var client = new ClientSettings(broker.BootstrapServers);
        _engine = new SqlEngine(new SqlHost(_ => client, _state.FullName, notice => log(notice.Text))
        {
            Compatibility = Compatibility.Find("0.7")!,
        });
    }

    /// <summary>Starts an engine on a broker.</summary>
    /// <param name="broker">Stores the definitions and the topics.</param>
    /// <param name="log">Receives the warnings of statements and views; by default standard error.</param>
    public static Task<MillraceSql> StartAsync(MillraceBroker broker, Action<string>? log = null) =>
        Task.FromResult(new MillraceSql(broker, log ?? Console.Error.WriteLine));

    /// <summary>Declares a table and its enums under their names in the database, as CREATE SOURCE does.</summary>
    /// <exception cref="InvalidOperationException">The name is taken, or SQL lacks a column's type.</exception>
    public async Task AddTableAsync<TRow>(StreamedTable<TRow> table)
        where TRow : notnull
    {
        foreach (var column in table.Row.Columns)
        {
            if (column.Type.Enum is var (name, labels) && _enums.Add(name))
                await RunAsync($"CREATE TYPE {SqlType.Quote(name)} AS ENUM ({Listed(labels.Select(SqlText.Quote))})");
        }
        var (schema, topic) = (SqlType.Quote(table.Topic.Names.Schema), table.Topic);
        var columns = table.Row.Columns.Select(column => $"{SqlType.Quote(column.Name)} {column.Type.SqlName}");
        if (_schemas.Add(topic.Names.Schema))
            await RunAsync($"CREATE SCHEMA IF NOT EXISTS {schema}");
        await RunAsync($"""
            CREATE TABLE {schema}.{SqlType.Quote(topic.Names.Table)}
              ({Listed(columns)}, PRIMARY KEY ({Listed(topic.Key.Select(SqlType.Quote))}))
              WITH (topic = {SqlText.Quote(await table.FeedSqlAsync())}, format = 'debezium-json',
                decimal_handling = 'string', transaction_topic = '')
            """);
    }

    /// <summary>Runs statements, such as CREATE MATERIALIZED VIEW. FLUSH waits for the views' topics.</summary>
    /// <exception cref="InvalidOperationException">A statement fails; the message says where and why.</exception>
    public Task RunAsync(string statements) => ExecuteAsync(statements, _ => { });

    /// <summary>Returns a query's rows, once the views have every change that the test has published.</summary>
    /// <typeparam name="TRow">A class with a property for each column, such as a generated one.</typeparam>
    /// <exception cref="InvalidOperationException">The query fails; the message says where and why.</exception>
    /// <exception cref="System.Text.Json.JsonException">The class lacks a column, or cannot hold a value.</exception>
    public async Task<IReadOnlyList<TRow>> QueryAsync<TRow>(string query)
    {
        var rows = new List<TRow>();
        await RunAsync("FLUSH");
        await ExecuteAsync(query, json => rows.Add(ResultRows.Read<TRow>(json)));
        return rows;
    }

    public async ValueTask DisposeAsync()
    {
        await _engine.DisposeAsync();
        _state.Delete(recursive: true);
    }

    private static string Listed(IEnumerable<string> items) => string.Join(", ", items);

    /// <param name="take">Receives the JSON of each row.</param>
    private async Task ExecuteAsync(string statements, Action<byte[]> take)
    {
        using var session = _engine.OpenSession(new SqlCaller(User: null));
        session.Notice = _log;
        try
        {
            foreach (var statement in Parser.Parse(statements))
            {
                if (statement is SubscribeStatement)
                    throw SqlException.Unsupported("a subscription in a test", statement.At, "Consume the topic.");
                var result = await session.ExecuteAsync(statement, [], CancellationToken.None);
                var encoder = new RowEncoder(result.Columns ?? []);
                await foreach (var row in result.Batches.SelectMany(batch => batch.Rows))
                    take(encoder.Encode(row).ToArray());
            }
        }
        catch (SqlException failure)
        {
            throw new InvalidOperationException(failure.Describe(), failure);
        }
    }
}
