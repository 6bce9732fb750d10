using Millrace.Base.Config;
using Millrace.Protocol.Wire;

namespace Millrace.Core.Configs;

/// <summary>The settings of a node's data directories.</summary>
internal static class LogDirConfigs
{
    public static readonly SettingList All = new();

    public static readonly StringSetting Directories = new(All, "log.dirs", "millrace-data",
        "The data directory, or one for each disk, separated by commas. A new one is created if it does not exist.",
        new ConfigRule("must name at least one directory", text => ConfigText.Items(text).Length > 0));
    public static readonly StringSetting Metadata = new(All, "metadata.log.dir", null,
        "The directory of the metadata log, the keys, etcd's data and the SQL state. By default it is the directory "
        + "of log.dirs that has the metadata log, or else the first.",
        new ConfigRule("must be one directory", text => !text.Contains(',')));
    public static readonly ListSetting Removed = new(All, "log.dirs.removed", "",
        "The ids of data directories whose data is gone for good, as the server log names them. Their replicas are "
        + "copied from the leaders again; a partition without another replica starts empty.",
        new ConfigRule(
            "must list directory ids, each as directory.id in meta.properties or the server log gives it",
            text => ConfigText.Items(text).All(item => Parse(item) is not { High: 0 })));
    public static readonly LongSetting Reserved = new(All, "log.dirs.reserved.bytes", -1,
        "The free space on a data directory's volume at which producers are refused, so that etcd and the metadata "
        + "can still be written. -1 means 512 MiB in a cluster and 64 MiB on a single node, but at most a tenth of "
        + "the volume.", ConfigRule.AtLeast(-1));
    public static readonly IntSetting StallTimeout = new(All, "log.flush.stall.timeout.ms", 4000,
        "How long a flush may take before the node reports its disk as stalled. In a cluster, replicas on faster disks "
        + "then take over its partitions.", ConfigRule.AtLeast(1000));

    public static List<Uuid> RemovedIds(BrokerSettings settings) =>
        [.. settings[Removed].Select(Parse)];

    private static Uuid Parse(string text) => Uuid.TryParse(text, out var id) ? id : Uuid.Zero;
}
