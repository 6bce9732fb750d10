using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Sources;
using Millrace.Connect.SqlServer.Catalog;
using Millrace.Connect.SqlServer.Config;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Connect.SqlServer.Reading;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.SqlServer;

/// <summary>
/// A connection to the databases of one server. The change tables trail the commits, so a query always sees everything
/// that the stream has published.
/// </summary>
/// <param name="context">The connector.</param>
/// <param name="session">The connection, which this owns.</param>
/// <param name="connect">Opens another one.</param>
internal sealed class SqlServerSource(
    SourceContext context, Session session, Func<CancellationToken, Task<Session>> connect) : ISourceDatabase
{
    private readonly InstanceSchemas _schemas = new(context);
    private readonly Outlines _outlines = new(context.Config);

    private readonly List<DatabaseCatalog> _catalogs =
        [.. context.Config[SqlServerProperties.Databases].Select(name => new DatabaseCatalog(session, name))];

    public TimeSpan LogDelay { get; init; }

    private bool UsesSnapshotIsolation => context.Config[SqlServerProperties.SnapshotIsolationMode] == "snapshot";

    public Task<string> IdentityAsync(CancellationToken cancellation) => Task.FromResult(
        $"{context.Config[SqlServerProperties.Hostname]}:{context.Config[SqlServerProperties.Port]}/"
        + $"{context.Config[SqlServerProperties.Instance]}/{context.Config.TextOf(SqlServerProperties.Databases)}");

    public async Task<IReadOnlyList<SourceTable>> TablesAsync(CancellationToken cancellation)
    {
        var tables = new List<SourceTable>();
        foreach (var catalog in _catalogs)
            tables.AddRange((await catalog.TablesAsync(cancellation)).Select(listed => listed.Table));
        return tables;
    }

    public async Task<IReadOnlyList<Finding>> CheckAsync(
        IReadOnlyList<SourceTable> captured, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        foreach (var catalog in _catalogs)
            found.AddRange(await new DatabaseChecks(context, catalog).RunAsync(captured, cancellation));
        return found;
    }

    public async Task<LogPosition> EndAsync(CancellationToken cancellation)
    {
        var end = new SqlServerPosition(default(Lsn));
        foreach (var catalog in _catalogs)
        {
            var log = await ChangeStream.LogAsync(catalog, cancellation);
            end = end.With(catalog == _catalogs[0] ? null : catalog.Name, log.Last).Marked(catalog.Name, log);
        }

        return end;
    }

    public Task AwaitLogAsync(CancellationToken cancellation) =>
        Task.WhenAll(Task.Delay(LogDelay, cancellation), CaptureJob.AwaitScanAsync(_catalogs, cancellation));

    public Task<IReadOnlyList<LogGap>> GapsAsync(
        StreamStart start, IReadOnlyList<SourceTable> captured, CancellationToken cancellation) =>
        new ChangeStream(context, session, _catalogs, start).GapsAsync(cancellation);

    /// <summary>
    /// The position is read before the rows, so no change is missed. No LSN says what a query has seen, so the stream
    /// also brings the changes that were committed while the rows were read, and the topic still ends up right.
    /// </summary>
    public async Task<ISnapshotView> OpenViewAsync(int readers, LogPosition? published, CancellationToken cancellation)
    {
        var position = await EndAsync(cancellation);
        var instances = new List<CaptureInstance>();
        foreach (var catalog in _catalogs)
            instances.AddRange(await catalog.InstancesAsync(cancellation));
        return new View(this, position, instances.FindAll(it => context.Tables.Includes(it.Table)), readers);
    }

    public async Task<ITableReader> ReadAsync(TableQuery query, LogPosition published, CancellationToken cancellation)
    {
        var instances = await _catalogs.Find(it => it.Name == query.Table.Database)!.InstancesAsync(cancellation);
        var instance = instances.LastOrDefault(it => it.Table.FullName == query.Table.FullName);
        return await OpenReaderAsync(session, instance, query, mustReadVersions: false, cancellation);
    }

    public Task ExecuteAsync(string statement, CancellationToken cancellation) =>
        session.QueryAsync(_catalogs[0].Name, statement, cancellation);

    public Task StreamAsync(StreamStart start, IChangeOutput output, CancellationToken cancellation) =>
        new ChangeStream(context, session, _catalogs, start).RunAsync(output, cancellation);

    public ValueTask DisposeAsync() => session.DisposeAsync();

    private Task<Session> ConnectAsync(CancellationToken cancellation) => connect(cancellation);

    /// <summary>A long read that has no ranges takes row versions, if the database keeps them.</summary>
    private async Task<ITableReader> OpenReaderAsync(Session reader, CaptureInstance? instance, TableQuery query,
        bool mustReadVersions, CancellationToken cancellation)
    {
        if (instance is null)
            throw new UnreadableTableException(
                "UNKNOWN_SCHEMA", $"{query.Table.FullName} has no capture instance", "enable CDC for it");
        var catalog = new DatabaseCatalog(reader, query.Table.Database!);
        if (instance.Masked.Count > 0
            && new ReadChecks(context, await catalog.StateAsync(cancellation)).OfMasks(instance) is { } masks)
            throw new UnreadableTableException("SQL_EXCEPTION", masks.Problem, masks.Cure);
        var staysOpen = query.Limit is null && !TableReader.CanReadInRanges(instance, query);
        var readsVersions = mustReadVersions || (staysOpen && (await catalog.StateAsync(cancellation)).AllowsSnapshots);
        return await TableReader.OpenAsync(reader, instance, _schemas.Of(instance), query, readsVersions, cancellation);
    }

    private sealed class View(
        SqlServerSource source, LogPosition position, List<CaptureInstance> instances, int readers)
        : ISnapshotView
    {
        private readonly Session?[] _sessions = new Session?[readers];

        private readonly Dictionary<string, CaptureInstance> _newest =
            instances.Where(instance => instance.End is null).ToDictionary(instance => instance.Table.FullName);

        public LogPosition Position => position;

        public ISourceOffset State { get; } = Coverage.Empty.With(Coverage.Starts(instances));

        public async Task<IReadOnlyList<IReadOnlyList<string>>> SplitAsync(
            int reader, SourceTable table, int ranges, CancellationToken cancellation) =>
            !_newest.TryGetValue(table.FullName, out var instance) ? [] :
            [
                .. (await (await SessionAsync(reader, cancellation)).QueryAsync(table.Database!,
                    TableReader.BoundsSql(instance, (table.Rows ?? 0) / ranges + 1), cancellation))
                    .Select(key => key.OfType<string>().ToList()),
            ];

        public async Task<ITableReader> ReadAsync(int reader, TableQuery query, CancellationToken cancellation) =>
            await source.OpenReaderAsync(await SessionAsync(reader, cancellation),
                _newest.GetValueOrDefault(query.Table.FullName), query, source.UsesSnapshotIsolation, cancellation);

        public Task<(TableSchema Schema, Migration? Creation)> DefineAsync(
            SourceTable table, CancellationToken cancellation)
        {
            var instance = InstanceOf(table);
            var schema = source._schemas.Of(instance);
            return Task.FromResult<(TableSchema, Migration?)>((schema, source._outlines.Of(instance, schema)));
        }

        public Task<string> ConditionAsync(TableQuery range, CancellationToken cancellation) =>
            Task.FromResult(TableReader.Condition(InstanceOf(range.Table), range));

        public async Task<LogPosition> EndAsync(CancellationToken cancellation)
        {
            await source.AwaitLogAsync(cancellation);
            return await source.EndAsync(cancellation);
        }

        public async ValueTask DisposeAsync()
        {
            foreach (var session in _sessions.OfType<Session>())
                await session.DisposeAsync();
        }

        private CaptureInstance InstanceOf(SourceTable table) => _newest.GetValueOrDefault(table.FullName)
            ?? throw new ConnectorException($"{table.FullName} has no capture instance", "enable CDC for it");

        private async Task<Session> SessionAsync(int reader, CancellationToken cancellation) =>
            _sessions[reader] ??= await source.ConnectAsync(cancellation);
    }
}
