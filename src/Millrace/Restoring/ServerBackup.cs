using System.Text;
using Millrace.Backups.Owning;
using Millrace.Backups.Points;
using Millrace.Backups.Restoring;
using Millrace.Backups.Stored;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io.Disk;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Kinds;
using Millrace.Connect.Runtime;
using Millrace.Core.Configs;
using Millrace.Core.Tiering;
using Millrace.Streams.Catalogs;
using Millrace.Web.Rest;
using Millrace.Web.Sql;

namespace Millrace.Restoring;

/// <summary>Connects the backup of a running server with its broker, its services and its HTTP port.</summary>
internal sealed class ServerBackup : IBackupControl, IBrokerCalls, IDisposable
{
    private static readonly TimeSpan MaxUploadWait = TimeSpan.FromHours(1);

    /// <summary>A store that is down must not fill the disks of the sources' databases.</summary>
    private static readonly TimeSpan MaxLogHold = TimeSpan.FromMinutes(30);

    private readonly CancellationTokenSource _stopping = new();
    private readonly RequestRouter _router;
    private readonly BackupHost _host;
    private readonly BackupStore _store;
    private readonly ClusterBackup _backup;
    private BackupShutdown? _shutdown;

    /// <param name="place">See <see cref="BackupStore.Place"/>.</param>
    public ServerBackup(Node node, BrokerSettings settings, OwnedStore store, string place)
    {
        _router = new RequestRouter(new ClientSettings($"{node.InProcessAddress}", node.ClientPropertiesOf(null))
        {
            ClientId = "millrace-backup",
        });
        _host = new BackupHost(node.ClusterId!, node.Parts.Metadata, node.Parts.Tiering!, this)
        {
            IsSingleNode = node.Quorum is null,
            Fingerprint = Ownership.FingerprintOf(DataDirectories.MetadataPath(settings)),
            Tables = ServiceTables.Topics,
            OffsetTables = rowsOf => RestoredConnectors.OwnOffsetTopics(rowsOf(IConnectors.Topic)).Values,
            DefinitionTables = [IConnectors.Topic, CatalogTopic.Name],
            Choices = new(ServiceTables.SourceOffsets, row => RestoredPosition.AddedTablesIn(row.Value)
                .Select(table => $"{Encoding.UTF8.GetString(row.Key)} {table}")),
        };
        _store = new BackupStore(new RemoteObjects(store.Unguarded), settings.MasterKeys) { Place = place };
        _backup = new ClusterBackup(_host, _store);
        store.Use(_backup.Ownership);
    }

    public void Start(SqlHosting sql)
    {
        var views = new ViewTiering(sql, _router, _host.Log);
        _backup.Start(image => views.ExtendAsync(image, _stopping.Token));
    }

    /// <inheritdoc cref="BackupShutdown.Begin"/>
    public BackupShutdown BeginShutdown()
    {
        if (_shutdown is not null)
            return _shutdown;
        _shutdown = new BackupShutdown(_backup, _host, TimeProvider.System);
        _shutdown.Begin();
        _stopping.Cancel();
        return _shutdown;
    }

    /// <summary>The age of the last restore point, up to a limit.</summary>
    public TimeSpan LogHoldTime() =>
        _host.Tiering.RestorePointAge?.Invoke() is { } age && age < MaxLogHold ? age : MaxLogHold;

    public async Task<object> StatusAsync()
    {
        var status = await _backup.StatusAsync();
        return await FindDamageAsync() is { } damage ? status with { Problem = $"{damage} {status.Problem}".Trim() }
            : status;
    }

    public async Task<object> SaveNowAsync(CancellationToken cancellation)
    {
        await _backup.SaveNowAsync(MaxUploadWait, cancellation);
        return await FindDamageAsync() is { } damage ? throw new IOException(damage) : await _backup.StatusAsync();
    }

    Task<TResponse> IBrokerCalls.CallAsync<TResponse>(int broker, Request<TResponse> request) =>
        _router.BrokerAsync(broker, request, CancellationToken.None);

    public void Dispose()
    {
        _backup.Dispose();
        _router.Dispose();
        _stopping.Dispose();
    }

    private Task<string?> FindDamageAsync() => MissingObjects.DescribeAsync(_store, () => _host.Metadata.Image);
}
