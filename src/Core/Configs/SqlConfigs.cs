using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of streaming SQL.</summary>
internal static class SqlConfigs
{
    /// <summary>The name under which the SQL port has TLS settings of its own: listener.name.sql.ssl.*.</summary>
    public const string TlsListener = "SQL";

    public static readonly SettingList All = new();

    public static readonly StringSetting Listeners = new(All, "sql.listeners", "",
        "The address for psql, PostgreSQL's drivers and 'millrace sql', or off. It is 127.0.0.1:9432 from "
        + "compatibility=0.7 on, and otherwise off.");
    public static readonly BoolSetting Tls = new(All, "sql.tls.enable", true,
        "Whether the SQL port requires TLS if the server has a certificate.");
    public static readonly IntSetting MaxConnections = new(All, "sql.max.connections", 100,
        "The most sessions on the SQL port of a node.", AtLeast(1));
    public static readonly LongSetting MemoryBytes = new(All, "sql.memory.bytes", 1_073_741_824,
        "The state that all queries of a node together keep in memory; the rest is on disk.", AtLeast(65536));
    public static readonly LongSetting QueryMemoryBytes = new(All, "sql.query.memory.bytes", 67_108_864,
        "The state that a materialized view keeps in memory; the rest is on disk. A SELECT or SUBSCRIBE keeps a "
        + "quarter of it. A source keeps eight times as much for its tables, its views' results and their indexes.",
        AtLeast(65536));
    public static readonly LongSetting QueryStateMaxBytes = new(All, "sql.query.state.max.bytes", 17_179_869_184,
        "A query whose state is larger than this fails.", AtLeast(65536));
    public static readonly IntSetting ViewThreads = new(All, "sql.view.threads", 1,
        "The most threads that a materialized view uses for large epochs. From three on, it divides its state among "
        + "them. The views that read only one source share that source's one thread instead.", Between(1, 64));
    public static readonly IntSetting ViewMaxDelayMs = new(All, "sql.view.max.delay.ms", 0,
        "How long one of a source's views may compute for a commit, while its tables and other views wait. A slower "
        + "view is stopped and filled again beside them, and its readers are warned. 0 sets no limit.", AtLeast(0));
    public static readonly IntSetting MaxStatements = new(All, "sql.max.statements", 200,
        "The most SELECT, INSERT and SUBSCRIBE statements that run at once on a node.", AtLeast(1));
    public static readonly IntSetting MaxStatementsPerUser = new(All, "sql.max.statements.per.user", 100,
        "The most statements of one user that run at once on a node, if the server requires logins. Subscriptions "
        + "and open cursors count.", AtLeast(1));
    public static readonly StringSetting StateDir = new(All, "sql.state.dir", "",
        "The directory for snapshots of views and for state that exceeds the memory. It can be rebuilt from the "
        + "changelog topics. Empty means __cluster_metadata-0/sql in the data directory.");

    public static bool IsOff(BrokerSettings settings) =>
        settings[Listeners].Length == 0 || settings[Listeners].Equals("off", StringComparison.OrdinalIgnoreCase);

    /// <summary>Whether the SQL port has a certificate from ssl.* or listener.name.sql.ssl.*.</summary>
    public static bool HasOwnTls(BrokerSettings settings) => !IsOff(settings)
        && settings[Tls] && settings.OfListener(TlsListener).HasCertificate;
}
