using Millrace.Base;
using Millrace.Core.Configs;

namespace Millrace.Backups.Points;

/// <summary>
/// Completes the backup at a clean shutdown. A point needs the whole cluster, so brokers that stop together list
/// themselves in the root, and none leaves before the others have stored their points.
/// </summary>
internal sealed class BackupShutdown(ClusterBackup backup, BackupHost host, TimeProvider time)
{
    /// <summary>The rest of the timeout is for storing a partial point.</summary>
    private const double ShareForUploads = 0.75;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TimeSpan _timeout = TimeSpan.FromMilliseconds(host.Settings[TieringConfigs.ShutdownTimeoutMs]);
    private readonly long _epoch = host.Metadata.BrokerEpoch;
    private Task _announced = Task.CompletedTask;

    /// <summary>Call it before the server's services stop, which takes each broker its own time.</summary>
    public void Begin()
    {
        backup.StopPeriodicWork();
        if (host.IsSingleNode || _timeout == TimeSpan.Zero)
            return;
        _announced = BackupRounds.FailureOfAsync(() => backup.Ownership.ChangeAsync(
            root => root with { StoppingEpochs = [.. root.StoppingEpochs.Where(IsRunningPeer), _epoch] }));
    }

    /// <summary>Logs why this node's backup lacks changes, and returns false if that fails the shutdown.</summary>
    public async Task<bool> FinishAsync()
    {
        if (_timeout == TimeSpan.Zero)
            return true;
        using var timeout = new CancellationTokenSource(_timeout, time);
        var deadline = timeout.Token;
        var failure = await BackupRounds.FailureOfAsync(
            () => backup.SaveNowAsync(_timeout * ShareForUploads, deadline).WaitAsync(deadline));
        if (failure is null)
        {
            host.Log.Info($"The backup is complete: a restore point has all changes before this shutdown.");
        }
        else
        {
            var reason = deadline.IsCancellationRequested ? $"{TieringConfigs.ShutdownTimeoutMs} has passed" : failure;
            host.Log(Notice.Error($"The backup may lack the latest changes. {reason.As("reason")}. Keep the data "
                + $"directory, start the server again, and run 'millrace backup now'."));
        }

        // A node that may not write has no backup of its own to complete.
        if (backup.Ownership.IsRefused)
            return true;
        await BackupRounds.FailureOfAsync(() => LeaveAsync(deadline).WaitAsync(deadline));
        return failure is null || !host.Settings.Compatibility.ShutdownRequiresRestorePoint;
    }

    /// <summary>A single node says that it has stopped, so that a restore need not wait.</summary>
    private async Task LeaveAsync(CancellationToken deadline)
    {
        await _announced;
        var root = await backup.Ownership.ChangeAsync(root => root with
        {
            StoppingEpochs = [.. root.StoppingEpochs.Where(IsRunningPeer)],
            HeartbeatMs = host.IsSingleNode ? 0 : root.HeartbeatMs,
        });
        while (root.StoppingEpochs.Any(IsRunningPeer))
        {
            await Task.Delay(PollInterval, time, deadline);
            root = await backup.Ownership.ReadAsync();
        }
    }

    private bool IsRunningPeer(long epoch) =>
        epoch != _epoch && host.Metadata.Image.Brokers.Brokers.Values.Any(it => it.Epoch == epoch && it.IsActive);
}
