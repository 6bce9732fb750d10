using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Snapshots;

/// <summary>What the stream and the snapshots of one attempt share.</summary>
internal sealed class CaptureContext(
    SourceKind kind, SourceContext source, TransactionWriter writer, SourceProgress progress, string bootstrapServers)
{
    private readonly string _runId = Guid.CreateVersion7().ToString();

    public SourceKind Kind => kind;

    public SourceContext Source => source;

    public ConnectorConfig Config => source.Config;

    public TransactionWriter Writer => writer;

    public SourceProgress Progress => progress;

    public Notifications Notifications { get; } = new(source.Config, writer, source.Log);

    public SnapshotNotices Notices => field ??= new(Notifications, writer, progress, source.Log);

    public TopicAccess Topics => SourceVerification.Access(kind, Config, bootstrapServers);

    public static long NowMicros => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public ChangePublisher NewPublisher(SourceBlock block, IRecordWriter records) =>
        new(Config, _runId, block, records, progress, source.Log);

    public Task<ISourceDatabase> OpenAsync(CancellationToken cancellation) => kind.OpenAsync(source, cancellation);

    public async Task<List<SourceTable>> CapturedAsync(ISourceDatabase database, CancellationToken cancellation) =>
        [.. (await database.TablesAsync(cancellation)).Where(source.Tables.Includes)];
}
