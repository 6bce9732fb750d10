using System.Buffers.Text;
using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Core.Tiering;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Tiering;

/// <summary>
/// Keeps the objects of deleted topics for remote.log.deleted.retention.ms, and then deletes them.
/// 1. Only a deletion that a node has seen counts: a topic that the metadata merely lacks may be missing because the
/// metadata was restored.
/// 2. While a topic is kept, the store has its <see cref="DeletedTopic"/>, so a restored cluster deletes it in time.
/// Before and after that, a local file has the pending work.
/// </summary>
internal sealed class TopicDeletions(TieringSetup setup, IDisk disk, LocalReplicas topics)
{
    private const string FileName = "remote-deletions.list";

    /// <summary>The file's lines: the id of a topic to delete, or in Base64 a note to upload.</summary>
    private readonly List<string> _pending = [];
    private readonly RepeatedWork _work = new(setup.Log);

    public void Resume()
    {
        foreach (var line in disk.Exists(FileName) ? DiskFiles.ReadLines(disk, FileName) : [])
        {
            var note = Base64.IsValid(line) ? Convert.FromBase64String(line) : [];
            if (Uuid.TryParse(line, out var topicId))
                Delete(topicId);
            else if (RemoteFormat.Decode<DeletedTopic>(note) is { } topic)
                Keep(topic);
        }

        setup.Start(() => RetryAsync($"list {DeletedTopic.Folder}", async () =>
            (await DeletedTopic.ListAsync(setup.Objects)).FindAll(it => IsGone(it.TopicId)).ForEach(DeleteWhenDue)));
    }

    public void Add(TopicImage topic, bool wasTiered)
    {
        var configs = EffectiveConfigs.Describe(setup.Settings, topics.Image.Configs, topic.Configs)
            .Where(it => it.Source != ConfigSource.Default).ToDictionary(it => it.Definition.Name, it => it.Value!);
        if (wasTiered)
            Keep(new($"{topic.Id}", topic.Name, topic.Partitions.Length, configs, setup.Loop.Now.Milliseconds));
        else
            Delete(topic.Id);
        Save();
    }

    private bool IsGone(Uuid topicId) => topics.Image.Find(topicId) is null;

    private bool IsDue(DeletedTopic topic)
    {
        var setting = TieringConfigs.DeletedRetentionMs;
        var retentionMs = EffectiveConfigs.OfBroker(setting, setup.Settings, topics.Image.Configs) ?? setting.Default!;
        return Math.Max(0, setup.Loop.Now.Milliseconds - topic.DeletedAtMs) >= long.Parse(retentionMs);
    }

    private void Keep(DeletedTopic topic)
    {
        var (key, note) = (DeletedTopic.KeyOf(topic.TopicId), RemoteFormat.Encode(topic));
        Begin(Convert.ToBase64String(note), async () =>
        {
            await RetryAsync($"write {key}", async () =>
            {
                if (!IsDue(topic))
                    await setup.Objects.PutAsync(key, new RemoteBytes(note));
            });
            DeleteWhenDue(topic);
        });
    }

    /// <summary>Polls, because the retention can change meanwhile.</summary>
    private void DeleteWhenDue(DeletedTopic topic)
    {
        if (!IsDue(topic))
        {
            setup.Loop.Schedule(setup.Loop.Steady + setup.TaskIntervalMs, () => DeleteWhenDue(topic));
            return;
        }

        Delete(topic.TopicId);
        Save();
    }

    private void Delete(Uuid topicId) => Begin($"{topicId}", async () =>
    {
        // The second pass finds what former leaders were still writing during the first.
        await DeleteObjectsAsync(topicId);
        await setup.DelayAsync(setup.SettlingMs);
        await DeleteObjectsAsync(topicId);
    });

    private Task DeleteObjectsAsync(Uuid topicId) => RetryAsync($"delete {RemoteKeys.OfTopic(topicId)}", async () =>
    {
        if (!IsGone(topicId))
            return;
        await setup.Objects.DeleteAsync(DeletedTopic.KeyOf(topicId));
        await foreach (var found in setup.Objects.ListAsync(RemoteKeys.OfTopic(topicId)))
        {
            if (RemoteKeys.IsOfLog(found.Key))
                await setup.Objects.DeleteAsync(found.Key);
            else
                setup.Log($"Keeping {found.Key.As("key")} in a deleted topic's folder: Millrace has not written it.");
        }
    });

    private void Begin(string line, Func<Task> work)
    {
        _pending.Add(line);
        setup.Start(async () =>
        {
            await work();
            _pending.Remove(line);
            Save();
        });
    }

    private async Task RetryAsync(string action, Func<Task> work)
    {
        for (var isLogged = false; ; isLogged = true)
        {
            try
            {
                using var slot = await setup.Sweeps.TakeAsync();
                await work();
                return;
            }
            catch (RemoteStoreException failure)
            {
                if (!isLogged)
                {
                    setup.Log($"Cannot {action.As("action")} in remote storage for deleted topics, and will retry: "
                        + $"{failure.Message.As("failure_message")}");
                }
            }

            await setup.DelayAsync(setup.TaskIntervalMs);
        }
    }

    private void Save() => _work.Try(
        () => DiskFiles.WriteAtomically(disk, FileName, string.Concat(_pending.Select(line => $"{line}\n"))), FileName,
        "can't be written", "is written again");
}
