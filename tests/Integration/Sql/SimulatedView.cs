using Millrace.Streams.Catalogs;
using Millrace.Streams.Formats;
using Millrace.Streams.Inputs;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.State;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Integration.Sql;

/// <summary>
/// The real operators, feed and store of the view v over topics in memory. It commits an epoch to lists, and crashes
/// in the middle of others, after which it restores from its snapshot and the changelog.
/// </summary>
internal sealed class SimulatedView : IQueryLog, IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-sql-");
    private readonly List<(int Table, byte[] Key, byte[]? Value)> _changelog = [];
    private readonly Dictionary<string, string> _topic = [];
    private readonly (MemoryTopics Topics, Random Random, Relation View, StateLimits Limits) _of;
    private readonly TimeProvider _time;
    private StateStore _store = null!;
    private Execution _execution = null!;
    private int _committed;

    public SimulatedView(string sql, MemoryTopics topics, Random random, bool spills, TimeProvider? time = null)
        : this(CatalogOf(sql), topics, random, spills, time)
    {
    }

    public SimulatedView(Catalog catalog, MemoryTopics topics, Random random, bool spills, TimeProvider? time)
    {
        _time = time ?? TimeProvider.System;
        _of = (topics, random, catalog.RelationOf(catalog.Entries["v"]), spills ? new StateLimits(MemoryBytes: 0)
            : new());
        Restore();
    }

    public Positions Positions { get; private set; } = new();

    public List<string> Dropped { get; } = [];

    /// <summary>The committed rows, sorted, with their values separated by bars.</summary>
    public List<string> Rows => [.. _topic.Values.Order(StringComparer.Ordinal)];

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
        if (crashes)
        {
            Restore();
            return;
        }
        foreach (var (key, before, after) in changes)
        {
            _topic.Remove(key, out var published);
            Assert.Equal(published, before);
            if (after is not null)
                _topic[key] = after;
        }
        (_committed, Positions) = (_changelog.Count, _execution.Feed.Positions());
        if (_of.Limits.MemoryBytes == 0 && _of.Random.Next(4) == 0)
            _store.Snapshot($"{_committed}");
    }

    public void Drop(DroppedRecord record) => Dropped.Add(record.Message);

    public void Drop(DroppedRow row) => Dropped.Add(row.Message);

    public void Warn(string message) => Dropped.Add(message);

    public void Dispose()
    {
        _execution.Dispose();
        _store.Dispose();
        _folder.Delete(recursive: true);
    }

    /// <summary>Loses what is not committed, and starts again.</summary>
    public void Restore()
    {
        _execution?.Dispose();
        _store?.Dispose();
        _changelog.RemoveRange(_committed, _changelog.Count - _committed);
        _store = new StateStore(Path.Combine(_folder.FullName, "state"), _of.Limits, isTemporary: false);
        foreach (var (table, key, value) in _changelog.Skip(int.Parse(_store.Restore() ?? "0", null)))
        {
            if (value is null)
                _store.Table(table).Delete(key);
            else
                _store.Table(table).Put(key, value);
        }
        _store.Changelog = (table, key, value, isDeleted) =>
            _changelog.Add((table, key.ToArray(), isDeleted ? null : value.ToArray()));
        _execution = new Execution(
            _of.View.Plan!, _store, Positions.Watermarks, this, null, TestContext.Current.CancellationToken);
        _execution.Read(_of.Topics.Open, Positions, null, _time, maxHeld: 6);
    }

    private string? Text(Datum[]? row) => row is null ? null
        : string.Join('|', _of.View.Columns.Select((column, i) => SqlText.Format(row[i], column.Type)));
}
