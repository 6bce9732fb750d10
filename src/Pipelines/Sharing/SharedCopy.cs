using System.Collections.Concurrent;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Sharing;

/// <summary>
/// One view of the source, for the copies of a target and of the tables' topics. Thread-safe. Invariants:
/// 1. The view is opened after both requests, so it is as good for each reader as a view of its own.
/// 2. Each step runs with the cancellation of the reader that comes first. If it fails, the other reader tries it.
/// 3. The view is closed when both readers have left.
/// </summary>
internal sealed class SharedCopy(ViewRequest target, ViewRequest topics)
{
    /// <summary>The sources that spool transactions have this property.</summary>
    private const string DirectoryProperty = "streaming.spool.directory";

    private readonly Lock _lock = new();

    /// <summary>A view has one connection for all but its reads.</summary>
    private readonly ReaderNumbers _catalog = new(1);
    private readonly ConcurrentDictionary<string, SharedTable> _tables = [];
    private readonly HashSet<CopyReader> _left = [];

    /// <summary>The full names of the tables that each reader copies, once it has chosen them.</summary>
    private readonly Dictionary<CopyReader, HashSet<string>> _chosen = [];
    private ISourceSnapshot? _view;

    public ICopySource Source => target.Source;

    /// <summary>Both readers search the journal from here, so they find the same place and the same state.</summary>
    public JournalPosition Before => target.Before.Offset > topics.Before.Offset ? target.Before : topics.Before;

    /// <summary>The view's tables before any <see cref="AgreesAsync"/>.</summary>
    public IReadOnlyList<ViewTable> Listed { get; private set; } = [];

    private BlockSpool Spool { get; } = new(
        target.Capture.Given.GetValueOrDefault(DirectoryProperty) is { Length: > 0 } own ? own : Path.GetTempPath(),
        target.Capture[JournalProperties.CopySpoolBytes]);

    private IBlockView View => _view as IBlockView ?? throw new InvalidOperationException("the view is not open");

    /// <summary>Returns null if the reader has to open a view of its own. Without a view, the reader has left.
    /// </summary>
    public async Task<SharedView?> OpenAsync(ViewRequest request, CancellationToken cancellation)
    {
        SharedView? shared = null;
        try
        {
            using var turn = await _catalog.AcquireAsync(cancellation);
            if (_view is null)
            {
                _view = await Source.OpenViewAsync(target.Jobs + topics.Jobs, Before.Source, cancellation);
                Listed = _view.Tables;
            }
            return shared = View.HasAllReaders || request.Reader == CopyReader.Target ? new(this, View, request) : null;
        }
        finally
        {
            if (shared is null)
                await LeaveAsync(request.Reader);
        }
    }

    /// <summary>The table must be described.</summary>
    public SharedTable TableOf(ViewTable table) => _tables[table.Names.FullName];

    public async Task<bool> AgreesAsync(
        string? state, IReadOnlyCollection<string>? tables, CancellationToken cancellation)
    {
        using var turn = await _catalog.AcquireAsync(cancellation);
        return await View.AgreesAsync(state, tables, cancellation);
    }

    /// <summary>Describes each table once, before any read of it.</summary>
    public async Task<IReadOnlyList<DescribedTable>> DescribeAsync(
        IReadOnlyList<ViewTable> tables, CancellationToken cancellation)
    {
        using var turn = await _catalog.AcquireAsync(cancellation);
        List<ViewTable> unknown = [.. tables.Where(table => !_tables.ContainsKey(table.Names.FullName))];
        foreach (var described in unknown.Count == 0 ? [] : await View.DescribeAsync(unknown, cancellation))
            Add(new SharedTable(View, described, target.Jobs, Spool));
        return [.. tables.Select(table => TableOf(table).Described)];
    }

    public async Task<LogPosition> EndAsync(CancellationToken cancellation)
    {
        using var turn = await _catalog.AcquireAsync(cancellation);
        return await View.EndAsync(cancellation);
    }

    /// <summary>Keeps no rows of other tables for a reader.</summary>
    public void Choose(CopyReader reader, HashSet<string> tables)
    {
        lock (_lock)
        {
            _chosen[reader] = tables;
            foreach (var (_, table) in _tables.Where(it => !tables.Contains(it.Key)))
                table.Decline(reader);
        }
    }

    public ValueTask LeaveAsync(CopyReader reader)
    {
        lock (_lock)
        {
            if (!_left.Add(reader))
                return default;
            Choose(reader, []);
            if (_left.Count == 1)
                return default;
        }
        Spool.Dispose();
        return _view?.DisposeAsync() ?? default;
    }

    private void Add(SharedTable table)
    {
        lock (_lock)
        {
            var name = table.Described.Table.Names.FullName;
            _tables[name] = table;
            foreach (var (reader, _) in _chosen.Where(it => !it.Value.Contains(name)))
                table.Decline(reader);
        }
    }
}
