using System.Text;
using Millrace.Base;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Sources.Io;

/// <summary>A position that the journal gets exactly as it was stored, and that is confirmed to nobody.</summary>
/// <param name="Position">Its JSON.</param>
/// <param name="StateJson">The state there; null keeps the journal's.</param>
internal sealed record VerbatimOffset(byte[] Position, byte[]? StateJson) : ISourceOffset
{
    public byte[] ToJson() => Position;
}

/// <summary>
/// The producer thread of a capture with a journal. A transaction is appended as soon as no other waits, and those
/// that arrive during an append share the next one.
/// Invariant: <c>committed</c> is called only with positions on stable storage, in ascending order.
/// </summary>
internal sealed class JournalLoop(RequestRouter router, ConnectorConfig config, TransactionWriter queue,
    OffsetStore offsets, Action<ISourceOffset, int> committed) : IDisposable
{
    private readonly FrameAppender _frames = new(router, config);
    private readonly CancellationTokenSource _stop = new();
    private readonly List<TaskCompletionSource> _waiting = [];
    private Thread? _thread;
    private ISourceOffset? _end;
    private long _currentAtMs;
    private int _transactions;
    private bool _hasRecords;

    /// <summary>The offset after the last commit, and its place in the source.</summary>
    private (long Offset, byte[] Source) _written;
    private volatile StoredCommit? _stored;

    public JournalRecovery Recovery { get; private set; } = new(Last: null);

    /// <summary>Stored from the next commit on. Set only while no position is queued.</summary>
    public JournalFacts Facts { get; set; } = new(Guid.NewGuid(), Origin: 0);

    /// <summary>Fences the previous writer, and starts the thread.</summary>
    /// <param name="failed">See <see cref="TransactionLoop.Start"/>.</param>
    /// <param name="cancellation">Cancels the opening.</param>
    public async Task OpenAsync(Action<Exception> failed, CancellationToken cancellation)
    {
        Recovery = await _frames.OpenAsync(cancellation);
        if (Recovery.Last is { } last)
            (Facts, _currentAtMs) = (last.Facts, last.Position.CurrentAtMs);
        _thread = new Thread(() => Run(failed)) { IsBackground = true, Name = "connect-journal" };
        _thread.Start();
    }

    /// <summary>Sets one of the <see cref="IdleMarks"/>, unless a position has yet to be stored. Thread-safe.</summary>
    /// <param name="last">The last position that was queued.</param>
    public bool TryMark(ISourceOffset last, long currentAtMs)
    {
        if (_stored is not { } stored || !ReferenceEquals(stored.End, last))
            return false;
        var source = Encoding.UTF8.GetString(stored.Source);
        IdleMarks.Set(new JournalPosition(Facts.Id, stored.Offset, source) { CurrentAtMs = currentAtMs });
        return true;
    }

    public void Dispose()
    {
        _stop.Cancel();
        _thread?.Join();
        IdleMarks.Remove(Facts.Id);
        _stop.Dispose();
        _frames.Dispose();
    }

    private static void Write(in SourceRecord record, JournalWriter writer)
    {
        if (record.Definition is { } definition)
        {
            writer.Row(definition, record.Key, record.Value, record.Headers ?? []);
        }
        else if (record.Boundary is { } boundary)
        {
            writer.Boundary(record.Topic, boundary == TransactionBoundary.End, record.Value);
        }
        else
        {
            var channel = new ChannelName(record.Topic, record.Table?.Schema ?? "", record.Table?.Name ?? "");
            writer.Change(channel, record.Key, record.Value, record.Headers ?? []);
        }
    }

    private void Run(Action<Exception> failed)
    {
        var writer = new JournalWriter(_frames, Recovery.Last, config[JournalProperties.MaxBytes], _stop.Token)
        {
            Flushed = Confirm,
        };
        try
        {
            while (true)
            {
                for (var part = queue.Take(_stop.Token); part is not null; part = queue.TakeNow())
                    Write(part, writer);
                if (_end is not null)
                    writer.Flush();
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Disposed.
        }
        catch (Exception e)
        {
            Task.Run(() => failed(e));
        }
    }

    private void Write(TransactionPart part, JournalWriter writer)
    {
        Invariant.That(part.Batch is null);

        // Earlier commits do not wait for a large transaction, and its records do not count as committed with them.
        if (part.End is null && _end is not null)
            writer.Flush();
        _hasRecords |= part.Count > 0;
        part.Notes?.ForEach(writer.Note);
        foreach (var record in part)
            Write(record, writer);
        if (part.End is { } end)
            Commit(end, writer);
        if (part.Committed is { } waits)
            _waiting.Add(waits);
        queue.Pending.Taken(part);
        part.Dispose();
    }

    private void Commit(ISourceOffset end, JournalWriter writer)
    {
        if (end.CurrentAtMs > 0)
            _currentAtMs = end.CurrentAtMs;
        var state = end is VerbatimOffset verbatim ? verbatim.StateJson : offsets.TakeState(end, isDue: false);
        var position = end.ToJson();
        writer.Commit(position, _currentAtMs, Facts, state);
        _written = (_frames.NextOffset, position);
        _transactions += _hasRecords ? 1 : 0;
        (_end, _hasRecords) = (end, false);
    }

    private void Confirm()
    {
        if (_end is null)
            return;
        queue.Pending.Committed();
        _stored = new StoredCommit(_end, _written.Offset, _written.Source);
        if (_end is not VerbatimOffset)
            committed(_end, _transactions);
        _waiting.ForEach(waits => waits.SetResult());
        _waiting.Clear();
        (_end, _transactions) = (null, 0);
    }

    private sealed record StoredCommit(ISourceOffset End, long Offset, byte[] Source);
}
