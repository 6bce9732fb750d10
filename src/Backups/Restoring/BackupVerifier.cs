using Millrace.Backups.Stored;
using Millrace.Core.Log.Verification;
using Millrace.Core.Tiering;

namespace Millrace.Backups.Restoring;

/// <param name="Problems">Why a restore would stop, or its records could not be read, as sentences.</param>
/// <param name="Bytes">The size of the records that were downloaded and checked.</param>
/// <param name="Restore">What a restore would give; null if it would stop.</param>
internal sealed record BackupVerdict(bool Restorable, List<string> Problems, long Bytes, RestoreReport? Restore);

/// <summary>
/// Plans a restore, and then downloads every record that it would serve, one chunk at a time. It only reads, and the
/// cluster may run.
/// </summary>
/// <param name="dryRun">A <see cref="ClusterRestore"/> that changes nothing.</param>
internal sealed class BackupVerifier(BackupStore store, ClusterRestore dryRun)
{
    private const int MaxAttempts = 3;

    private readonly List<string> _problems = [];

    /// <exception cref="RefusedException">There is no backup.</exception>
    /// <exception cref="IOException">The store fails, or the backup's metadata cannot be read.</exception>
    public async Task<BackupVerdict> RunAsync(Action<VerificationSummary> progress)
    {
        var backup = await Backup.ReadAsync(store);
        if (backup.Root.Point is null)
            _problems.Add("There is no restore point yet. Run 'millrace backup now'.");
        _problems.AddRange(
            from topic in backup.Image.Topics.InOrder()
            where backup.IsRemote(topic) && backup.Point.Topics.GetValueOrDefault($"{topic.Id}") is { Partitions: [] }
            select $"Topic {topic.Name} was tiered after the last restore point. Run 'millrace backup now'.");
        var restore = await PlanAsync();
        var content = new RemoteVerifier(store.Objects, store.Random, new Findings(Note), progress)
        {
            Includes = id => backup.Image.Find(id) is { } topic && backup.IsRemote(topic),
        };
        await content.RunAsync();
        return new BackupVerdict(_problems.Count == 0, _problems, content.Summary.Bytes, restore);
    }

    private async Task<RestoreReport?> PlanAsync()
    {
        for (var attempt = 1; ; attempt++)
        {
            var before = await store.ReadRootAsync();
            try
            {
                return await dryRun.RunAsync();
            }
            catch (IOException failure) when (failure is not RemoteStoreException)
            {
                // A running cluster may have replaced what the plan began with.
                if (attempt < MaxAttempts && (await store.ReadRootAsync())?.Version != before?.Version)
                    continue;
                _problems.Add(failure.Message);
                return null;
            }
        }
    }

    private void Note(Finding finding)
    {
        if (finding.Severity == Severity.Error)
            _problems.Add($"{finding.File}: {finding.Problem} {finding.Advice}".TrimEnd());
    }
}
