using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The broker's settings for tiered storage, apart from those of the store itself.</summary>
internal static class TieringConfigs
{
    public static readonly SettingList All = new();

    public static readonly BoolSetting SystemEnable = new(All, "remote.log.storage.system.enable", false,
        "Whether topics may use remote storage. Set it on every node, with remote.log.storage.url.");
    public static readonly BoolSetting TiersNewTopics = new(All, "log.remote.storage.enable", false,
        "Whether every new topic is tiered, and so in the backup, unless it has remote.storage.enable=false.");
    public static readonly LongSetting TaskIntervalMs = new(All, "remote.log.manager.task.interval.ms", 30_000,
        "How often a tiered partition is checked for records to upload, compact or delete.", AtLeast(1));
    public static readonly LongSetting UploadIntervalMs = new(All, "remote.log.upload.interval.ms", 300_000,
        "How long committed records wait for more before they are uploaded. Up to two task intervals add to it.",
        AtLeast(0));
    public static readonly LongSetting DeletedRetentionMs = new(All, "remote.log.deleted.retention.ms", 86_400_000,
        "How long a deleted topic stays in remote storage, for 'millrace restore --topic'; 0 deletes it at once.",
        AtLeast(0));
    public static readonly IntSetting ShutdownTimeoutMs = new(All, "remote.log.shutdown.timeout.ms", 120_000,
        "How long a clean shutdown may take to upload all records and store a restore point; 0 skips that.",
        AtLeast(0));
    public static readonly BoolSetting Rehearsal = new(All, "restore.rehearsal", false,
        "Whether connectors from files start as stopped, and stopped sources stay away from their databases. A "
        + "rehearsed restore sets it for its cluster. A node reads it when it starts.");

    public static readonly LongSetting CacheBytes = new(All, "remote.log.cache.bytes", 1_073_741_824,
        "Disk space for records that were read from remote storage, in the directory with the metadata.",
        AtLeast(16_777_216));
    public static readonly LongSetting CopyRate = new(All, "remote.log.manager.copy.max.bytes.per.second",
        long.MaxValue, "Bytes per second that this node uploads to remote storage.", AtLeast(1));
    public static readonly LongSetting FetchRate = new(All, "remote.log.manager.fetch.max.bytes.per.second",
        long.MaxValue, "Bytes per second that this node downloads from remote storage.", AtLeast(1));
    public static readonly BoolSetting SkipsUploaded = new(All, "follower.fetch.last.tiered.offset.enable", false,
        "Whether an empty follower skips the uploaded records even if its leader still has the whole log. The "
        + "leader's value applies.");

    public static bool IsDynamic(string name) => name == CopyRate || name == FetchRate || name == SkipsUploaded
        || name == TiersNewTopics || name == DeletedRetentionMs || name == Rehearsal;
}
