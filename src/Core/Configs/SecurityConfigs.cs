using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Core.Configs;

/// <summary>The settings that say how much protection a node insists on.</summary>
internal static class SecurityConfigs
{
    public static readonly SettingList OfBroker = new();

    public static readonly StringSetting Profile = new(OfBroker, "security.profile", "default",
        "strict refuses to start unless every listener has TLS and logins, and ACLs and the audit log are on.",
        Among("default", "strict"));
    public static readonly BoolSetting Acknowledged = new(OfBroker, "security.open.listeners.acknowledged", false,
        "Ends the warnings about listeners beyond loopback that lack TLS or logins.");

    /// <summary>Cannot be set: a server describes it, so that <c>doctor</c> sees its real ports.</summary>
    public static readonly ConfigDefinition Listeners = new("security.listeners", ConfigType.List, null,
        "The node's open ports, each as NAME ADDRESS, followed by tls and login where it has them.");
}
