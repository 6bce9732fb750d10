using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Streams.Workers;
using Millrace.Web.Sources;
using Millrace.Web.Sql;

namespace Millrace.Integration.Sql;

/// <summary>An engine in the test's process, as a client of a broker, with one session.</summary>
internal sealed class SqlClient : IAsyncDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-sql-");
    private readonly SqlConnectors? _connectors;
    private SqlHost _host;

    public SqlClient(string bootstrap, StateLimits? limits = null, int? nodeId = null, string? registry = null,
        Parallelism? parallelism = null, Millrace.Connect.Runtime.IConnectors? connectors = null,
        Millrace.Base.Config.Compatibility? defaults = null)
    {
        var captures = connectors is null ? null : new SqlCaptures(connectors, () => Engine!);
        _connectors = connectors is null ? null : new SqlConnectors(connectors, connectors);
        _host = new SqlHost(_ => new ClientSettings(bootstrap), _folder.FullName, notice => Log.Enqueue(notice.Text))
        {
            Limits = limits ?? new(),
            Parallelism = parallelism ?? new(Threads: 1),
            NodeId = nodeId,
            Compatibility = defaults ?? Millrace.Base.Config.Compatibility.Current,
            Captures = captures,
            Feed = captures is null ? null : captures.FeedAsync,
            Registry = new(
                registry is null ? [] : new Dictionary<string, string> { ["schema.registry.url"] = registry }),
        };
        Engine = new SqlEngine(_host);
    }

    public SqlEngine Engine { get; private set; }

    public string Folder => _folder.FullName;

    public System.Collections.Concurrent.ConcurrentQueue<string> Log { get; } = [];

    /// <summary>Runs statements, and returns the rows of the last with their values separated by bars.</summary>
    public async Task<List<string>> RunAsync(string sql)
    {
        using var deadline = Shared.ChildProcess.Deadline();
        using var session = Engine.OpenSession(new SqlCaller(null) { Connectors = _connectors });
        session.Notice = Log.Enqueue;
        var rows = new List<string>();
        foreach (var statement in Parser.Parse(sql))
        {
            var result = await session.ExecuteAsync(statement, [], deadline.Token);
            rows = [.. (await result.Batches.ToListAsync(deadline.Token)).SelectMany(batch => Lines(result, batch))];
        }
        return rows;
    }

    /// <summary>The committed records of a topic; none if it does not exist.</summary>
    public static async Task<List<ReadRecord>> ReadAsync(string bootstrap, string topic)
    {
        using var deadline = Shared.ChildProcess.Deadline();
        using var router = new RequestRouter(new ClientSettings(bootstrap));
        using var fetches = new PartitionFetches(router, IsolationLevel.ReadCommitted);
        var ends = await router.OffsetsAsync(topic, OffsetSpec.LastStable, deadline.Token);
        fetches.Add(topic, ends.ToDictionary(end => end.Key, end => new OffsetRange(0, end.Value)));
        var records = new List<ReadRecord>();
        while (await fetches.NextAsync(deadline.Token) is { } fetched)
            records.AddRange(fetched.SelectMany(data => data.Records));
        return records;
    }

    /// <summary>Returns the notices and log messages since the last call.</summary>
    public string TakeLog()
    {
        var lines = new List<string>();
        while (Log.TryDequeue(out var line))
            lines.Add(line);
        return string.Join('\n', lines);
    }

    public static IEnumerable<string> Lines(SqlResult result, SqlBatch batch) => batch.Rows.Select(
        row => string.Join('|', row.Zip(result.Columns!, (value, column) => SqlText.Format(value, column.Type))));

    public Task<SqlException> FailsAsync(string sql) => Assert.ThrowsAsync<SqlException>(() => RunAsync(sql));

    /// <summary>Stops the engine and starts a new one.</summary>
    public async Task RestartAsync(Action? meanwhile = null, Parallelism? parallelism = null)
    {
        await Engine.DisposeAsync();
        meanwhile?.Invoke();
        _host = _host with { Parallelism = parallelism ?? _host.Parallelism };
        Engine = new SqlEngine(_host);
    }

    public async ValueTask DisposeAsync()
    {
        await Engine.DisposeAsync();
        _folder.Delete(recursive: true);
    }
}
