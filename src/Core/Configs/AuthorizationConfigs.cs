using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings of the authorizer and the audit log.</summary>
internal static class AuthorizationConfigs
{
    public const string StandardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";

    public static readonly SettingList OfBroker = new();

    public static readonly StringSetting Class = new(OfBroker, "authorizer.class.name", "",
        $"{StandardAuthorizer} enforces ACLs. Empty lets every client do everything.",
        new($"must be {StandardAuthorizer} to enforce ACLs; Java plugins are not supported",
            text => text is "" or StandardAuthorizer || IsForZooKeeper(text)));
    public static readonly StringSetting SuperUsers = new(OfBroker, "super.users", "",
        "The principals that may do everything, separated by semicolons: User:admin;User:CN=node1,O=Shop.",
        new("must be principals such as User:admin, separated by semicolons", text => Principals(text).All(
            principal => principal.IndexOf(':') > 0 && !principal.Contains(",User:", StringComparison.Ordinal))));
    public static readonly BoolSetting AllowEveryoneIfNoAclFound = new(OfBroker, "allow.everyone.if.no.acl.found",
        false, "Whether everyone may do everything with a resource that has no ACL.");
    public static readonly BoolSetting Audit = new(OfBroker, "audit.log.enable", null,
        "Whether logins, denials and changes are written to the audit log. If not set, they are when there is an "
        + "authorizer.");
    public static readonly BoolSetting AuditLogReads = new(OfBroker, "audit.log.reads", false,
        "Whether the audit log also has allowed access, such as reading or writing a topic, once for each "
        + "connection, operation and resource.");
    public static readonly StringSetting AuditLogDir = new(OfBroker, "audit.log.dir", "",
        "The directory of this node's audit log; empty means the data directory with the metadata.");
    public static readonly LongSetting AuditLogSegmentBytes = new(OfBroker, "audit.log.segment.bytes", 16_777_216,
        "The size at which the audit log continues in a new file.", AtLeast(4096));
    public static readonly LongSetting AuditLogRetentionMs = new(OfBroker, "audit.log.retention.ms", -1,
        "The age of its last entry at which a file of the audit log is deleted; -1 means never.", AtLeast(-1));
    public static readonly LongSetting AuditLogRetentionBytes = new(OfBroker, "audit.log.retention.bytes", -1,
        "The size of the audit log beyond which its oldest files are deleted; -1 means no limit.", AtLeast(-1));

    /// <summary>Whether it is one of Kafka's older authorizers, which count as the standard one.</summary>
    public static bool IsForZooKeeper(string authorizer) =>
        authorizer is "kafka.security.auth.SimpleAclAuthorizer" or "kafka.security.authorizer.AclAuthorizer";

    public static bool HasAuthorizer(BrokerSettings settings) => settings[Class].Length > 0;

    public static bool IsAudited(BrokerSettings settings) =>
        settings.Find(Audit, out _) is { } given ? bool.Parse(given) : HasAuthorizer(settings);

    public static string AuditDirectory(BrokerSettings settings, string dataDirectory) =>
        settings[AuditLogDir] is { Length: > 0 } given ? given : dataDirectory;

    /// <summary>Why a given setting has no effect, for the log; null if it has one or is none of these.</summary>
    public static string? WhyUnused(string name, BrokerSettings settings) =>
        (name == SuperUsers || name == AllowEveryoneIfNoAclFound) && !HasAuthorizer(settings) ? $"{Class} is not set"
        : name != Audit && name.StartsWith("audit.log.", StringComparison.Ordinal) && !IsAudited(settings)
            ? $"{Audit} is not true"
        : null;

    public static string[] Principals(string text) =>
        text.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
}
