using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Planning;
using Millrace.Streams.Serving;
using Millrace.Streams.Sources;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>
/// The moments at which a session reads sources.
/// 1. A statement has one moment of each source that it names, from its binding until it is released.
/// 2. While reads are repeatable, that is the moment at which the transaction first named the source.
/// 3. No moment is older than one that the session has had before.
/// </summary>
internal sealed class SourceReads(SessionContext session) : IDisposable
{
    /// <summary>A node that loses a source to another may open its copy just before the last commit.</summary>
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(30);

    private readonly HashSet<Snapshot> _open = [];
    private readonly Dictionary<string, long> _epochs = [];
    private Snapshot? _transaction;

    /// <summary>A snapshot without moments. The session's end releases it at the latest.</summary>
    public Snapshot Open()
    {
        var snapshot = new Snapshot();
        lock (_open)
            _open.Add(snapshot);
        return snapshot;
    }

    public void Release(Snapshot snapshot)
    {
        lock (_open)
            _open.Remove(snapshot);
        snapshot.Dispose();
    }

    public bool IsOpen(Snapshot snapshot)
    {
        lock (_open)
            return _open.Contains(snapshot);
    }

    public void EndTransaction()
    {
        _transaction?.Dispose();
        _transaction = null;
    }

    /// <summary>Gives a snapshot its moment of a source. Returns null if that must be waited for.</summary>
    public Moment? TryTake(Snapshot snapshot, CatalogEntry source)
    {
        if (snapshot.MomentOf(source) is { } taken)
            return taken;
        var repeated = _transaction?.MomentOf(source);
        if ((repeated?.Retain() ?? session.Engine.Sources.TryMoment(source)) is not { } moment)
            return null;
        var history = SourceEpochs.HistoryOf(moment) ?? source.Id;
        if (moment.Epoch < _epochs.GetValueOrDefault(history))
        {
            moment.Dispose();
            return null;
        }
        _epochs[history] = moment.Epoch;
        snapshot.Add(source, moment);
        if (repeated is null && session.Reads is not null)
            (_transaction ??= new Snapshot()).Add(source, moment.Retain());
        return moment;
    }

    /// <summary>Binds a statement to the definitions of the moments that it takes.</summary>
    public async Task<T> BindAsync<T>(Snapshot snapshot, Catalog catalog, BindContext context,
        Func<BindContext, T> bind, CancellationToken cancellation)
    {
        CatalogEntry? awaited = null;
        var stored = new Dictionary<string, Catalog>();
        while (true)
        {
            try
            {
                return await session.Hidden.BindAsync(catalog, context with { Find = Find }, bind, cancellation);
            }
            catch (SqlException e) when (awaited is not null && e.State != SqlState.InsufficientPrivilege)
            {
                await TakeAsync(snapshot, awaited, cancellation);
                awaited = null;
            }
        }

        Relation? Find(Name name)
        {
            var relation = context.Find(name);
            if (relation is not { Source: { } source, Topic: not null })
                return relation;
            if (TryTake(snapshot, catalog.Entries[source]) is null)
            {
                awaited = catalog.Entries[source];
                throw NotReady(awaited);
            }
            if (!snapshot.Has(relation))
                return NotStored(relation, catalog.Entries[source], name.At);
            if (!stored.TryGetValue(source, out var definitions))
                stored[source] = definitions = snapshot.Over(catalog);
            return definitions.RelationOf(catalog.Entries[relation.Name]);
        }
    }

    public void Dispose()
    {
        EndTransaction();
        lock (_open)
        {
            foreach (var snapshot in _open)
                snapshot.Dispose();
        }
    }

    private static SqlException NotReady(CatalogEntry source) => new(SqlState.SerializationFailure,
        $"this node has not reached the moment of source \"{source.Name}\" that the session has read")
    {
        Hint = "Run the statement again, or connect again.",
    };

    /// <summary>A relation is read from its topic until it is stored. Then that has later rows than the moment.
    /// </summary>
    private Relation NotStored(Relation relation, CatalogEntry source, Position at)
    {
        using var newest = session.Reads is null ? null : session.Engine.Sources.TryMoment(source);
        return newest?.Relations.ContainsKey(relation.StoreId) != true ? relation
            : throw new SqlException(
                SqlState.SerializationFailure, $"\"{relation.Name}\" is newer than the transaction's moment", at)
            {
                Hint = "Commit first, or use READ COMMITTED.",
            };
    }

    private async Task TakeAsync(Snapshot snapshot, CatalogEntry source, CancellationToken cancellation)
    {
        while (true)
        {
            using var moment = await session.Engine.Sources.MomentAsync(source, cancellation);
            var changed = moment.Store.Changed;
            if (TryTake(snapshot, source) is not null)
                return;
            await changed.WaitAsync(CatchUpTimeout, cancellation)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellation.ThrowIfCancellationRequested();
            if (!changed.IsCompleted)
                throw NotReady(source);
        }
    }
}
