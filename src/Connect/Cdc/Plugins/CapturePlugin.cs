using System.Text.Json;
using Millrace.Base;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Readers;
using Millrace.Connect.Cdc.Tasks;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Plugins;

/// <summary>Makes a connector plugin of a <see cref="SourceKind"/>.</summary>
public class CapturePlugin : SourcePlugin, ICapturePlugin
{
    private readonly SourceKind _kind;

    internal CapturePlugin(SourceKind kind) : base(kind) => _kind = kind;

    internal SourceKind Kind => _kind;

    public override IConnector Create(
        ConnectorConfig config, string bootstrapServers, IConnectorLease? lease, Action<Notice> log) =>
        new SourceConnector(_kind, config, bootstrapServers, log) { Lease = lease };

    public CaptureVerification NewVerification(ConnectorConfig config, string bootstrapServers) =>
        _kind.NewVerification(config, config.BootstrapServers ?? bootstrapServers);

    ICopySource ICapturePlugin.CopySourceOf(ConnectorConfig config, Action<Notice> log) =>
        _kind.NewCopySource(config, log);

    Task ICapturePlugin.WatchAsync(
        ConnectorConfig config, Func<CancellationToken, Task> work, CancellationToken cancellation) =>
        new FreezeWatch(_kind.NewRun(config, new SourceProgress(), _ => { }), _kind.Product)
            .RunAsync(work, cancellation);

    IJournal ICapturePlugin.JournalOf(ConnectorConfig config, string bootstrapServers)
    {
        var shared = _kind.OpenJournal(config, bootstrapServers);
        return config.ReaderSelection is not { } own ? shared
            : new FilteredJournal(shared, start => new ReaderEntries(_kind, config, own, shared, start).ApplyAsync);
    }

    public override Task<long> VerifyAsync(
        ConnectorConfig config, string bootstrapServers, Action<string> report, CancellationToken cancellation) =>
        NewVerification(config, bootstrapServers).ReportAsync(report, cancellation);

    public override async Task<IReadOnlyList<ConnectorOffset>> OffsetsAsync(
        ConnectorConfig config, string bootstrapServers, CancellationToken cancellation)
    {
        using var stored = PositionOf(config, bootstrapServers);
        return await stored.ReadAsync(cancellation);
    }

    public override async Task AlterOffsetsAsync(ConnectorConfig config, string bootstrapServers,
        IReadOnlyList<ConnectorOffset>? offsets, CancellationToken cancellation)
    {
        using var stored = PositionOf(config, bootstrapServers);
        await stored.AlterAsync(offsets, cancellation);
    }

    private StoredPosition PositionOf(ConnectorConfig config, string bootstrapServers) =>
        new(config, bootstrapServers, _kind.Keys(config), _kind.Partition(config))
        {
            Checked = offset =>
            {
                _kind.CheckOffset(offset);
                return JsonSerializer.SerializeToUtf8Bytes(offset);
            },
            KeepsState = _kind.KeepsState,
        };
}
