using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Hosting;

/// <summary>Counts each table's changes after the position of a target that stands still. Owned by one task.</summary>
internal sealed class Backlog(IJournal journal) : IDisposable
{
    private readonly Dictionary<string, long> _changes = [];
    private readonly Dictionary<string, long> _firstChanges = [];
    private JournalPosition? _from;
    private long _countedTo;
    private IJournalReader? _reader;

    public long Of(string table) => _changes.GetValueOrDefault(table);

    /// <summary>The offset up to which the backlog has no change of a table; 0 while the target advances.</summary>
    /// <param name="table">Null for all tables.</param>
    public long EmptyUpTo(string? table) => table is null ? _firstChanges.Values.Append(_countedTo).Min()
        : _firstChanges.GetValueOrDefault(table, _countedTo);

    /// <summary>Counts the next entries. One read for each call keeps the cost of a long journal low.</summary>
    /// <param name="from">Null while the target advances.</param>
    public async Task CountAsync(JournalPosition? from, CancellationToken cancellation)
    {
        if (from != _from)
        {
            Dispose();
            _changes.Clear();
            _firstChanges.Clear();
            (_from, _countedTo) = (from, 0);
            _reader = from is null ? null : journal.ReadAfter(from, JournalContent.Rows);
        }

        foreach (var entry in _reader is null ? [] : await _reader.ReadAsync(cancellation))
        {
            if (entry is CommitEntry commit)
                _countedTo = commit.Position.Offset;
            if (entry is not ChangeEntry { Table.FullName: var table })
                continue;
            _changes[table] = Of(table) + 1;
            _firstChanges.TryAdd(table, _countedTo);
        }
    }

    public void Dispose() => _reader?.Dispose();
}
