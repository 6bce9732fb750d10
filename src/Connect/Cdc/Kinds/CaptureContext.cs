using Millrace.Base;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sources;
using Millrace.Connect.Sources.Io;

namespace Millrace.Connect.Cdc.Kinds;

/// <summary>What the core and the session of one attempt share.</summary>
internal sealed class CaptureContext(
    SourceKind kind, ConnectorConfig config, SourceWriter output, SourceProgress progress, Action<Notice> log)
{
    private readonly string _runId = Guid.CreateVersion7().ToString();

    public SourceKind Kind => kind;

    public ConnectorConfig Config => config;

    public SourceWriter Output => output;

    public TransactionWriter Writer => output.Writer;

    public SourceProgress Progress => progress;

    public Action<Notice> Log => log;

    public required TopicAccess Topics { get; init; }

    /// <summary>The right to run the connector in a cluster; null if no other node can run it.</summary>
    public IConnectorLease? Lease { get; init; }

    /// <summary>The signals that wait for a turn at the stream's head.</summary>
    public required SignalQueue Signals { get; init; }

    /// <summary>Null unless the connector writes a journal. Set before the session is created.</summary>
    public JournalStart? Journal { get; set; }

    /// <summary>Whether the attempt starts at a <see cref="RestoredPosition"/>.</summary>
    public bool IsRestored { get; set; }

    public Notifications Notifications { get; } = new(config, output.Writer, log);

    public SnapshotNotices Notices => field ??= new(Notifications, Writer, progress, log);

    public FaultReport Faults { get; } = new(config, progress.Findings, log);

    /// <summary>Whether deletes are published, so that a resync must find the rows that are gone.</summary>
    public bool PublishesDeletes => !config[CaptureProperties.SkippedOperations].Contains("d");

    public static long NowMicros => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public SnapshotReport NewReport() => new(Notifications, progress, log);

    public ChangePublisher NewPublisher(ISourceBlock block, IRecordWriter records) =>
        new(config, _runId, block, records, progress, log);
}
