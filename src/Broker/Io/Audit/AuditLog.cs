using System.Diagnostics;
using Millrace.Base;
using Millrace.Core.Audit;
using Millrace.Core.Configs;

namespace Millrace.Broker.Io.Audit;

/// <summary>
/// The audit log on disk. Callers only queue events; its own thread writes and flushes them in batches.
/// While the disk fails the node keeps serving: the error is logged, and the events wait in the bounded queue.
/// </summary>
internal sealed class AuditLog : IAuditLog, IDisposable
{
    private const int RetryMs = 1000;
    private const int MaxBatch = 2000;

    private readonly object _gate = new();
    private readonly AuditQueue _queue = new();
    private readonly AuditWriter _writer;
    private readonly Action<Notice> _log;
    private readonly Thread _thread;
    private List<Action> _waiting = [];
    private bool _isFailing;
    private bool _isStopping;

    /// <exception cref="IOException">The log cannot be read or written.</exception>
    public AuditLog(string directory, BrokerSettings settings, Action<Notice> log)
    {
        (Directory, _log, RecordsReads) = (directory, log, settings[AuthorizationConfigs.AuditLogReads]);
        var limits = new AuditLimits(
            settings[AuthorizationConfigs.AuditLogSegmentBytes], settings[AuthorizationConfigs.AuditLogRetentionMs],
            settings[AuthorizationConfigs.AuditLogRetentionBytes]);
        try
        {
            _writer = new AuditWriter(directory, limits, DateTimeOffset.UtcNow, log);
        }
        catch (Exception failure) when (IsOfDisk(failure))
        {
            throw new IOException(
                $"Cannot write the audit log in {directory}: {failure.Message} Each node needs a writable "
                + "audit.log.dir of its own.", failure);
        }

        _thread = new Thread(Run) { Name = "audit-log", IsBackground = true };
        _thread.Start();
    }

    public string Directory { get; }

    public bool IsEnabled => true;

    public bool RecordsReads { get; }

    /// <summary>Whether the last write has failed.</summary>
    public bool IsFailing => Volatile.Read(ref _isFailing);

    public void Record(AuditEvent happened)
    {
        lock (_gate)
        {
            var wasIdle = !_queue.HasQueued;
            _queue.Add(happened, DateTimeOffset.UtcNow);
            if (wasIdle && _queue.HasQueued)
                Monitor.Pulse(_gate);
        }
    }

    public void WhenStored(Action then)
    {
        lock (_gate)
        {
            if (!_isFailing && !_isStopping)
            {
                _waiting.Add(then);
                Monitor.Pulse(_gate);
                return;
            }
        }

        then();
    }

    /// <summary>Writes the queued events and the counts, and records the clean shutdown.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isStopping = true;
            Monitor.Pulse(_gate);
        }

        _thread.Join();
        _writer.Dispose();
    }

    private static bool IsOfDisk(Exception failure) => failure is IOException or UnauthorizedAccessException;

    private void Run()
    {
        var window = Stopwatch.StartNew();
        for (var isLast = false; !isLast;)
        {
            List<AuditEntry> entries;
            List<Action> waiting;
            bool isWindowOver;
            lock (_gate)
            {
                var leftMs = (int)Math.Max(0, AuditQueue.WindowMs - window.ElapsedMilliseconds);
                if (!_isStopping && (_isFailing || (!_queue.HasQueued && _waiting.Count == 0)))
                    Monitor.Wait(_gate, _isFailing ? RetryMs : leftMs);
                (isLast, isWindowOver) = (_isStopping, window.ElapsedMilliseconds >= AuditQueue.WindowMs);
                entries = _queue.Take();
                if (isLast || (isWindowOver && !_isFailing))
                {
                    _queue.EndWindow(isLast);
                    entries.AddRange(_queue.Take());
                    window.Restart();
                }

                (waiting, _waiting) = (_waiting, []);
            }

            Write(entries, isWindowOver, isLast);
            waiting.ForEach(then => then());
        }
    }

    private void Write(List<AuditEntry> entries, bool isRetaining, bool isLast)
    {
        var written = 0;
        string? problem = null;
        try
        {
            foreach (var batch in entries.Chunk(MaxBatch))
            {
                _writer.Append(batch);
                written += batch.Length;
            }

            if (isRetaining || isLast)
                _writer.Retain(DateTimeOffset.UtcNow);
            if (isLast)
                _writer.Close(DateTimeOffset.UtcNow);
        }
        catch (Exception failure) when (IsOfDisk(failure))
        {
            problem = failure.Message;
        }

        if (problem is not null && (!_isFailing || isLast))
        {
            _log.Error($"Cannot write the audit log in {Directory.As("directory")}: {problem.As("reason")} Its "
                + $"events are kept in memory until the server stops. Free some space, or repair the disk.");
        }
        else if (problem is null && _isFailing)
        {
            _log.Info("The audit log is written again.");
        }

        lock (_gate)
        {
            _isFailing = problem is not null;
            _queue.Return(entries.Skip(written));
        }
    }
}
