using System.Collections.Concurrent;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Queries;

/// <summary>
/// This node's copies of the updating views that SELECT reads. A copy is built from the view's topic at the first read
/// and brought to the last committed epoch before each, so it does not matter which node or engine computes the view.
/// One that is not read for a while is discarded. Thread-safe.
/// </summary>
internal sealed class Replicas(SqlHost host, RequestRouter server) : IDisposable
{
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(30);

    private readonly ConcurrentDictionary<string, Replica> _replicas = [];
    private ITimer? _timer;

    /// <summary>Copies a view's rows into a table, as values under ascending keys.</summary>
    /// <param name="id">The id of the view's catalog entry.</param>
    /// <param name="prefix">The values of the first key columns.</param>
    public async Task CopyAsync(
        string id, Relation view, Datum[] prefix, StateTable into, IQueryLog log, CancellationToken cancellation)
    {
        var ends = await server.OffsetsAsync(view.Topic!, OffsetSpec.LastStable, cancellation);
        if (ends.Count == 0)
            throw new SqlException(SqlState.IoError, $"topic {view.Topic} of view \"{view.Name}\" does not exist")
            {
                Hint = "If it was deleted, rebuild the view with CREATE OR REPLACE.",
            };
        var replica = _replicas.GetOrAdd(id, _ => new Replica());
        lock (_replicas)
            _timer ??= host.Time.CreateTimer(_ => Discard(IdleTimeout), null, IdleTimeout, IdleTimeout / 10);
        await replica.Turn.WaitAsync(cancellation);
        try
        {
            replica.UsedAt = host.Time.GetTimestamp();
            await CatchUpAsync(replica, view, ends, log, cancellation);
            var key = new RowWriter();
            var count = 0L;
            for (var rows = replica.Source!.Rows(key.Values(prefix).Span); rows.MoveNext();)
            {
                cancellation.ThrowIfCancellationRequested();
                into.Put(key.Reset().Long(count++).Span, rows.Value);
            }
        }
        finally
        {
            replica.Turn.Release();
        }
    }

    public void Dispose()
    {
        _timer?.Dispose();
        Discard(TimeSpan.Zero);
    }

    private void Discard(TimeSpan idle)
    {
        foreach (var replica in _replicas.Values)
        {
            if (host.Time.GetElapsedTime(replica.UsedAt) < idle || !replica.Turn.Wait(0))
                continue;
            replica.Clear();
            replica.Turn.Release();
        }
    }

    private async Task CatchUpAsync(
        Replica replica, Relation view, Dictionary<int, long> ends, IQueryLog log, CancellationToken cancellation)
    {
        if (replica.Source is null)
        {
            replica.Store = StateStore.Temporary(host.Directory, host.Limits);
            replica.Source = new Source(view, new OperatorContext(replica.Store, _ => { }, CancellationToken.None));
            replica.Source.Add(Enumerable.Range(0, view.Columns.Count), (_, _) => { });
        }
        var offsets = replica.Positions.Offsets.GetValueOrDefault(view.Name) ?? [];
        if (ends.All(end => end.Value <= offsets.GetValueOrDefault(end.Key)))
            return;
        try
        {
            var until = new Positions { Offsets = { [view.Name] = ends } };
            using var feed = new Feed([replica.Source], TopicReader.On(server), replica.Positions, until, host.Time)
            {
                Drop = log.Drop,
                Warn = log.Warn,
            };
            for (; !feed.IsDone; feed.Process())
                await feed.WaitAsync(cancellation);
            replica.Positions = feed.Positions();
        }
        catch
        {
            replica.Clear(); // It may hold part of an epoch.
            throw;
        }
    }

    private sealed class Replica
    {
        public SemaphoreSlim Turn { get; } = new(1);

        public StateStore? Store { get; set; }

        public Source? Source { get; set; }

        public Positions Positions { get; set; } = new();

        public long UsedAt { get; set; }

        public void Clear()
        {
            Store?.Dispose();
            Store = null;
            Source = null;
            Positions = new();
        }
    }
}
