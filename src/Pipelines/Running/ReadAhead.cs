using Millrace.Connect.Journal;

namespace Millrace.Pipelines.Running;

/// <summary>
/// Reads a journal while its target works. A read returns with the first commit that arrives, so small reads are
/// gathered: otherwise a transaction would wait for two commits of the target. Owned by one task.
/// </summary>
internal sealed class ReadAhead : IAsyncDisposable
{
    /// <summary>Further reads wait once this much is gathered, which bounds a large transaction's memory.</summary>
    private const int MaxGatheredBytes = 256 << 10;

    private const int EntryBytes = 400;

    /// <summary>What each further session of the target gets.</summary>
    private const int SessionBytes = 2 << 20;

    /// <summary>The server idles during each batch's round trips, so a backlog's batches are large.</summary>
    private const int BacklogBytes = 4 << 20;

    private readonly IJournalReader _reader;
    private readonly CancellationTokenSource _ended;
    private readonly long _maxBytes;
    private Task<IReadOnlyList<JournalEntry>>? _reading;
    private List<JournalEntry> _gathered = [];

    public ReadAhead(IJournalReader reader, int sessions, CancellationToken cancellation)
    {
        (_reader, _ended) = (reader, CancellationTokenSource.CreateLinkedTokenSource(cancellation));
        _maxBytes = MaxGatheredBytes + ((sessions - 1L) * SessionBytes);
    }

    private Task<IReadOnlyList<JournalEntry>> Reading => _reading ??= _reader.ReadAsync(_ended.Token);

    /// <summary>Returns the next entries; none if the journal is silent for a while.</summary>
    public async Task<IReadOnlyList<JournalEntry>> NextAsync()
    {
        if (_gathered.Count == 0)
            return await TakeAsync();
        (var gathered, _gathered) = (_gathered, []);
        return gathered;
    }

    /// <summary>Reads until some work has ended. An error of a read is left to <see cref="NextAsync"/>.</summary>
    /// <param name="gathersMany">Whether the next batch may have several reads of a backlog.</param>
    public async Task DuringAsync(Task work, bool gathersMany)
    {
        var maxBytes = gathersMany ? BacklogBytes : _maxBytes;
        for (var bytes = 0L; bytes < maxBytes && !work.IsCompleted;)
        {
            await Task.WhenAny(work, Reading);
            if (!Reading.IsCompletedSuccessfully)
                return;
            var entries = await TakeAsync();
            _gathered.AddRange(entries);
            bytes += entries.Sum(entry => (long)EntryBytes + ((entry as ChangeEntry)?.Bytes ?? 0));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync();
        await (_reading ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _ended.Dispose();
        _reader.Dispose();
    }

    private async Task<IReadOnlyList<JournalEntry>> TakeAsync()
    {
        var entries = await Reading;
        _reading = null;
        return entries;
    }
}
