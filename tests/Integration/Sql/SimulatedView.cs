using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;
using Millrace.Streams.Workers;

namespace Millrace.Integration.Sql;

/// <summary>
/// The real operators, feed and store of the view v over topics in memory. It commits an epoch to lists, and crashes
/// in the middle of others, after which it restores from its snapshot and the changelog.
/// </summary>
internal sealed class SimulatedView : IQueryLog, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-sql-");
    private readonly List<(byte[] Key, byte[] Value)> _changelog = [];
    private readonly Dictionary<string, string> _topic = [];
    private readonly (MemoryTopics Topics, Random Random, Relation View, StateLimits Limits) _of;
    private readonly TimeProvider _time;
    private readonly CatalogEntry _entry;
    private readonly Func<Parallelism>? _parallelism;
    private ViewState _state = null!;
    private Shards? _shards;
    private Execution _execution = null!;
    private int _committed;

    public SimulatedView(string sql, MemoryTopics topics, Random random, bool spills, TimeProvider? time = null)
        : this(CatalogOf(sql), topics, random, spills, time)
    {
    }

    /// <param name="parallelism">Chooses the threads of each start; null for one.</param>
    public SimulatedView(Catalog catalog, MemoryTopics topics, Random random, bool spills, TimeProvider? time,
        Func<Parallelism>? parallelism = null)
    {
        _entry = catalog.Entries["v"];
        _parallelism = parallelism;
        _time = time ?? TimeProvider.System;
        _of = (topics, random, catalog.RelationOf(_entry), spills ? new StateLimits(MemoryBytes: 0)
            : new());
        Restore();
    }

    public Positions Positions { get; private set; } = new();

    public List<string> Dropped { get; } = [];

    /// <summary>The committed rows, sorted, with their values separated by bars.</summary>
    public List<string> Rows => [.. _topic.Values.Order(StringComparer.Ordinal)];

    /// <summary>The committed changes in their order.</summary>
    public List<string> Published { get; } = [];

    /// <summary>The records of the dropped rows.</summary>
    public List<RecordPlace?> DroppedAt { get; } = [];

    public long FailedRows => _execution.Failures.Count;

    public int ShardCount => _state.Stores.Shards.Count;

    /// <summary>The jobs that were offered to other threads since the last start.</summary>
    public long Jobs => _shards?.Workers.Started ?? 0;

    public bool IsCaughtUp => _execution.Feed is { IsFetched: true, Lag: 0 };

    public static Catalog CatalogOf(string sql, int rules = 0) => Parser.Parse(sql).Cast<CreateStatement>()
        .Select(it => new CatalogEntry(it.Name.Text, it.Kind, it.Text, it.Name.Text) { Rules = rules })
        .Aggregate(Catalog.Empty, (all, entry) => all.With(entry.Name, entry));

    public async Task EpochAsync(bool crashes)
    {
        do
        {
            await _execution.Feed.WaitAsync(TestContext.Current.CancellationToken);
            _execution.Feed.Process();
        }
        while (!_execution.Feed.IsAtBoundary);
        _execution.Flush();
        var keys = new RowEncoder(_of.View.Columns, _of.View.Key ?? []);
        var changes = _execution.Drain().Select(change => (
            Key: _of.View.Key is null ? $"{Guid.NewGuid()}"
                : System.Text.Encoding.UTF8.GetString(keys.Encode((change.After ?? change.Before)!, change.Copy)),
            Before: Text(change.Before), After: Text(change.After))).ToList();
        Assert.DoesNotContain(changes.SkipWhile(it => it.After is null), it => it.After is null);
        if (crashes)
        {
            Restore();
            return;
        }
        foreach (var (key, before, after) in changes)
        {
            _topic.Remove(key, out var published);
            Assert.Equal(published, before);
            Published.Add($"{before}>{after}");
            if (after is not null)
                _topic[key] = after;
        }
        (_committed, Positions) = (_changelog.Count, _execution.Feed.Positions());
        _state.Offset = _committed;
        if (_of.Limits.MemoryBytes == 0 && _of.Random.Next(4) == 0)
            _state.Snapshot(isStopping: true);
    }

    public void Drop(DroppedRecord record) => Dropped.Add(record.Message);

    public void Drop(DroppedRow row)
    {
        Dropped.Add(row.Message);
        DroppedAt.Add(row.Place ?? _execution.Place);
    }

    public void Warn(string message) => Dropped.Add(message);

    public void Dispose()
    {
        _execution.Dispose();
        _state.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>Loses what is not committed, and starts again.</summary>
    public void Restore()
    {
        _execution?.Dispose();
        _state?.Dispose();
        _changelog.RemoveRange(_committed, _changelog.Count - _committed);
        var host = new SqlHost(_ => throw new NotSupportedException(), _folder.FullName, _ => { })
        {
            Limits = _of.Limits,
            Parallelism = _parallelism?.Invoke() ?? new(Threads: 1),
        };
        _state = new ViewState(host, _entry, _of.View.Plan);
        foreach (var (key, value) in _changelog.Skip((int)_state.Resume(_committed)))
            _state.Apply(new() { HasKey = true, Key = key, HasValue = value.Length > 0, Value = value });
        _state.Log((key, value) => _changelog.Add((key.ToArray(), value.ToArray())));
        _shards = _state.NewShards();
        _execution = new Execution(_of.View.Plan!, _state.Store, Positions.Watermarks, this, null,
            TestContext.Current.CancellationToken, shards: _shards);
        _execution.Read(_of.Topics.Open, Positions, null, _time, maxHeld: 6);
    }

    private string? Text(Datum[]? row) => row is null ? null
        : string.Join('|', _of.View.Columns.Select((column, i) => SqlText.Format(row[i], column.Type)));
}
