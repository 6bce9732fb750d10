using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Hosting;

/// <summary>Counts each table's changes after the position of a target that stands still. Owned by one task.</summary>
internal sealed class Backlog(IJournal journal) : IDisposable
{
    private readonly Dictionary<string, long> _changes = [];
    private JournalPosition? _from;
    private IJournalReader? _reader;

    public long Of(string table) => _changes.GetValueOrDefault(table);

    /// <summary>Counts the next entries. One read for each call keeps the cost of a long journal low.</summary>
    /// <param name="from">Null while the target advances.</param>
    public async Task CountAsync(JournalPosition? from, CancellationToken cancellation)
    {
        if (from != _from)
        {
            Dispose();
            _changes.Clear();
            _from = from;
            _reader = from is null ? null : journal.ReadAfter(from, JournalContent.Rows);
        }

        foreach (var entry in _reader is null ? [] : await _reader.ReadAsync(cancellation))
        {
            if (entry is ChangeEntry { Table.FullName: var table })
                _changes[table] = Of(table) + 1;
        }
    }

    public void Dispose() => _reader?.Dispose();
}
