using Millrace.Base;
using Millrace.Broker.Partitions;
using Millrace.Core.Log;
using Millrace.Core.Tiering;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Tiering;

/// <summary>
/// Deletes the objects of deleted topics. A file keeps the pending ones across restarts. Only a deletion that this node
/// has seen counts: a topic that the metadata merely lacks may be missing because the metadata was restored.
/// </summary>
internal sealed class TopicDeletions(TieringSetup setup, IDisk disk, LocalReplicas topics)
{
    private const string FileName = "remote-deletions.list";

    private readonly List<Uuid> _pending = [];
    private readonly RepeatedWork _work = new(setup.Log);

    public void Resume()
    {
        foreach (var line in disk.Exists(FileName) ? DiskFiles.ReadLines(disk, FileName) : [])
        {
            if (Uuid.TryParse(line, out var topicId))
                Begin(topicId);
        }
    }

    public void Add(Uuid topicId)
    {
        Begin(topicId);
        Save();
    }

    private void Begin(Uuid topicId)
    {
        _pending.Add(topicId);
        setup.Start(async () =>
        {
            // The second pass finds what former leaders were still writing during the first.
            await DeleteAsync(topicId);
            await setup.DelayAsync(setup.SettlingMs);
            await DeleteAsync(topicId);
            _pending.Remove(topicId);
            Save();
        });
    }

    private async Task DeleteAsync(Uuid topicId)
    {
        for (var isLogged = false; topics.Image.Find(topicId) is null; isLogged = true)
        {
            try
            {
                using var slot = await setup.Sweeps.TakeAsync();
                await foreach (var found in setup.Objects.ListAsync(RemoteKeys.OfTopic(topicId)))
                    await setup.Objects.DeleteAsync(found.Key);
                return;
            }
            catch (RemoteStoreException failure)
            {
                if (!isLogged)
                {
                    setup.Log($"Cannot delete {RemoteKeys.OfTopic(topicId).As("prefix")} of a deleted topic from "
                        + $"remote storage, and will retry: {failure.Message.As("failure_message")}");
                }
            }

            await setup.DelayAsync(setup.TaskIntervalMs);
        }
    }

    private void Save() => _work.Try(
        () => DiskFiles.WriteAtomically(disk, FileName, string.Concat(_pending.Select(id => $"{id}\n"))), FileName,
        "can't be written", "is written again");
}
