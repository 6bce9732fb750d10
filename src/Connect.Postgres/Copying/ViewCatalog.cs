using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Postgres.Checks;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Migrations;
using Millrace.Connect.Postgres.Migrations.Io;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Postgres.Publications.Io;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Snapshots;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Millrace.Connect.Runtime;
using Npgsql;

namespace Millrace.Connect.Postgres.Copying;

/// <summary>A view's tables, as the catalog of its snapshot has them. Thread-safe once it is open.</summary>
/// <param name="hasRows">False for a view that only describes the tables of a capture that may not run yet.</param>
internal sealed class ViewCatalog(SnapshotContext context, string id, HeldSnapshot snapshot, bool hasRows)
    : IAsyncDisposable
{
    /// <summary>A table that was never analyzed has only the count of the statistics. This takes no lock.</summary>
    private const string RowsSql = """
        SELECT oid, CASE WHEN reltuples > 0 THEN reltuples::bigint ELSE pg_stat_get_live_tuples(oid) END
        FROM pg_class WHERE relkind = 'r'
        """;

    private readonly IntermittentSession _session =
        new(context.Endpoint, ViewSessions.WorkerNameOf(id)) { Settings = ViewSessions.IdleLimit };

    private readonly ReaderNumbers _turns = new(1);
    private readonly ConcurrentDictionary<uint, TableRead> _reads = new();
    private Dictionary<string, TableDescription> _chosen = [];
    private List<TableDescription> _all = [];
    private PublicationState? _earlier;
    private PublicationState? _publication;

    public IReadOnlyList<ViewTable> Tables { get; private set; } = [];

    public IReadOnlyList<string> Unpublished { get; private set; } = [];

    public bool IsUtf8 { get; private set; }

    private NpgsqlConnection Sql => _session.Sql;

    private Definitions Definitions => new(Sql, context.Filter);

    public static IOException Changed(string? table) =>
        new($"{table} was altered or truncated in the source after its copy began");

    /// <summary>Takes the snapshot, and lists its tables.</summary>
    public async Task OpenAsync(CancellationToken cancellation)
    {
        await using (await _session.UseAsync(SessionUse.Control, cancellation))
        {
            IsUtf8 = SqlSession.EncodingOf(Sql) is null;
            _earlier = await new Publication(Sql, context.Config).StateAsync(cancellation);
        }
        await snapshot.TakeAsync(hasRows, cancellation);
        Tables = await InSnapshotAsync(() => ListAsync(cancellation), cancellation);
    }

    /// <inheritdoc cref="ISourceSnapshot.AgreesAsync"/>
    public async Task<bool> AgreesAsync(
        string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation)
    {
        var json = Encoding.UTF8.GetBytes(state ?? "null");
        var stored = PublicationState.FromJson(json);
        if (stored?.Coverage is not { } coverage || _earlier is null || _publication is null)
            return false;
        var wanted = tables?.ToHashSet();
        var chosen = _chosen.Values.Where(it => !it.IsUnlogged && wanted?.Contains(it.FullName) != false).ToList();
        if (!ViewCoverage.Agrees(stored, _earlier, _publication, chosen, _all))
            return false;
        var postponed = chosen.ExceptBy(coverage.Tables, table => table.Oid).Select(table => table.FullName).ToList();
        Tables = [.. Tables.ExceptBy(postponed, table => table.Names.FullName)];
        var tracked = TrackedTables.Parse(json)?.Tables.Values.Select(table => table.State.FullName) ?? [];
        var compared = (tables ?? _chosen.Keys.Union(tracked)).Except(postponed).ToList();
        using var turn = await _turns.AcquireAsync(cancellation);
        return await InSnapshotAsync(
            () => new TableCreations(Sql, context.Filter, context.Config).AgreesAsync(state, compared, cancellation),
            cancellation);
    }

    public async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation)
    {
        using var turn = await _turns.AcquireAsync(cancellation);
        await using var use = await _session.UseAsync(SessionUse.Control, cancellation);
        uint[] oids = [.. tables.Select(OidOf)];
        var (fingerprints, creations) = await InSnapshotAsync(async () =>
        {
            await PlanAsync(oids, cancellation);
            return (await Definitions.FingerprintsAsync(oids, cancellation),
                await new TableCreations(Sql, context.Filter, context.Config).ReadAsync(oids, cancellation));
        }, cancellation);

        // The server's functions that print DDL see the latest catalog.
        var latest = hasRows ? await Definitions.FingerprintsAsync(oids, cancellation) : fingerprints;
        return [.. tables.Zip(oids, (table, oid) => fingerprints[oid] == latest.GetValueOrDefault(oid)
            ? SnapshotEvents.Describe(table, _reads[oid].Schema, creations[oid])
            : throw Changed(table.Names.FullName))];
    }

    /// <summary>How a table is read; null until it is described.</summary>
    public TableRead? ReadOf(ViewTable table) => _reads.GetValueOrDefault(OidOf(table));

    /// <inheritdoc cref="TableAccess.OpenPolicies"/>
    public string? OpenPoliciesOf(uint table) => _reads.GetValueOrDefault(table)?.Access.OpenPolicies;

    public ValueTask DisposeAsync() => _session.DisposeAsync();

    private static long Number(string? text) => long.Parse(text ?? "0", CultureInfo.InvariantCulture);

    private string? SelectOf(TableDescription table) => hasRows ? SnapshotSelect.Override(context.Config, table) : null;

    private uint OidOf(ViewTable table) => _chosen[table.Names.FullName].Oid;

    private async Task<List<ViewTable>> ListAsync(CancellationToken cancellation)
    {
        _publication = await new Publication(Sql, context.Config).StateAsync(cancellation);
        context.Filter.ViaRoot = _publication?.ViaRoot ?? context.Filter.ViaRoot;
        _all = await new Catalog(Sql) { ListsUnlogged = context.Filter.HasUnlogged }.NamesAsync(null, cancellation);
        _chosen = context.Filter.Captured(_all).DistinctBy(table => table.FullName).ToDictionary(it => it.FullName);
        var own = (await Definitions.QueryAsync(RowsSql, cancellation))
            .ToDictionary(row => Number(row[0]), row => Number(row[1]));
        var rows = _all.SelectMany(part => part.Ancestors.Append(part.Oid), (part, table) => (part, table))
            .ToLookup(it => it.table, it => own.GetValueOrDefault(it.part.Oid));
        var published = new PublishedTables(_publication);
        Unpublished = _publication is null ? []
            : [.. _chosen.Values.Where(it => !it.IsUnlogged && !published.Names(it)).Select(it => it.FullName)];
        return
        [
            .. from table in _chosen.Values
               where !hasRows || !Unpublished.Contains(table.FullName)
               let topic = context.Schemas.TopicOf(table.Schema, table.Name)
               select new ViewTable(new JournalTable(table.FullName, table.Schema, table.Name, topic),
                   rows[table.Oid].Sum()),
        ];
    }

    private async Task PlanAsync(uint[] oids, CancellationToken cancellation)
    {
        var tables = await new Catalog(Sql).TablesAsync(oids, cancellation);
        var publication = context.Config[PostgresProperties.PublicationName];
        var reads = await new ReadPlanner(Sql, context.Schemas, publication, inTransaction: true)
            .PlanAsync(tables.ConvertAll(table => new SnapshotTable(table, SelectOf(table))), cancellation);
        if (hasRows && ReadFindings.Of(reads, context.Endpoint.User).ToList() is { Count: > 0 } obstacles)
            throw new ConnectorException(obstacles);
        foreach (var read in reads)
            _reads[read.Table.Oid] = read;
    }

    private async Task<T> InSnapshotAsync<T>(Func<Task<T>> read, CancellationToken cancellation)
    {
        await using var use = await _session.UseAsync(SessionUse.Control, cancellation);
        try
        {
            await Definitions.QueryAsync(snapshot.BeginSql, cancellation);
            return await read();
        }
        finally
        {
            if (Sql.State == System.Data.ConnectionState.Open)
                await Definitions.QueryAsync("ROLLBACK", cancellation);
        }
    }
}
