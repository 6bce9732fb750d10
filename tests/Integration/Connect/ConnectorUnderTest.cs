using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Runtime;
using Millrace.Shared;

namespace Millrace.Integration.Connect;

/// <summary>A connector in this process with its log lines.</summary>
internal sealed class ConnectorUnderTest : IAsyncDisposable
{
    private readonly SourceConnector _connector;
    private readonly CancellationTokenSource _stop = new();

    public ConnectorUnderTest(
        IReadOnlyDictionary<string, string> properties, string bootstrap, bool flushOnStop = true,
        IConnectorLease? lease = null)
    {
        _connector = new SourceConnector(new PostgresKind(), PostgresConfig.Of(properties), bootstrap,
            notice => Log.Enqueue(notice.Text))
        {
            FlushOnStop = flushOnStop,
            Lease = lease,
        };
        Run = _connector.RunAsync(_stop.Token);
    }

    public ConcurrentQueue<string> Log { get; } = new();

    public Task Run { get; }

    public ConnectorStatus Status => _connector.Status;

    public static Dictionary<string, string> Properties(PrivatePostgres postgres, string database, string slot) => new()
    {
        ["name"] = database,
        ["connector.class"] = "io.debezium.connector.postgresql.PostgresConnector",
        ["topic.prefix"] = database,
        ["database.hostname"] = "127.0.0.1",
        ["database.port"] = $"{postgres.Port}",
        ["database.user"] = "postgres",
        ["database.dbname"] = database,
        ["slot.name"] = slot,
        ["status.update.interval.ms"] = "100",
        ["errors.retry.delay.initial.ms"] = "100",
        ["errors.retry.delay.max.ms"] = "500",
        ["offset.storage.topic"] = $"offsets-{database}",
    };

    public void Send(string type, params string[] tables) => _connector.Send(SignalOf(type, tables));

    public void Send(Signal signal) => _connector.Send(signal);

    /// <summary>The same, and waits for the answer.</summary>
    public Task<SignalRefusal?> AskAsync(string type, params string[] tables) =>
        _connector.AskAsync(SignalOf(type, tables));

    /// <summary>Waits for a line of the log.</summary>
    public Task LoggedAsync(string text) => UntilAsync(() => Log.Any(l => l.Contains(text, StringComparison.Ordinal)));

    /// <summary>Waits until the connector ends by itself, and throws what it failed with.</summary>
    public async Task EndAsync()
    {
        await UntilAsync(() => Run.IsCompleted);
        await Run;
    }

    public Task StreamingAsync() => UntilAsync(() => Status.State == ConnectorState.Streaming);

    /// <summary>Waits until everything committed so far is in the log and confirmed, and no table is being read. The
    /// mark is set in a database where the connectors of <see cref="Golden.GoldenRun"/> do not see it.</summary>
    public async Task CaughtUpAsync(PrivatePostgres postgres, string database)
    {
        await StreamingAsync();
        await using var session = await postgres.HoldAsync("postgres", "SELECT");
        await using var mark = session.CreateCommand();
        mark.CommandText =
            "SELECT pg_current_wal_insert_lsn()::text FROM pg_logical_emit_message(true, 'caught-up', '')";
        await PassedAsync();
        await PassedAsync(); // The end of a table's reading is told before it is committed.
        await PassedAsync(); // A commit is answered before its markers are written; the next one waits for them.

        async Task PassedAsync()
        {
            var target = Lsn.Parse((string)(await mark.ExecuteScalarAsync())!);
            await UntilAsync(() => Lsn.Parse(Status.Position) >= target && Status.Snapshot.Length == 0);
        }
    }

    /// <summary>Waits until the condition holds; a connector that fails meanwhile fails the test.</summary>
    public Task UntilAsync(Func<bool> condition) => Poll.Until(
        async () =>
        {
            if (condition())
                return true;
            if (Run.IsFaulted)
                await Run;
            return false;
        },
        () => $"{Status}\n{string.Join('\n', Log)}");

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _connector.DisposeAsync();
        _stop.Dispose();
    }

    private static Signal SignalOf(string type, string[] tables) => new(type, type, new JsonObject
    {
        ["data-collections"] = new JsonArray([.. tables.Select(t => (JsonNode)JsonValue.Create(t))]),
    });
}
