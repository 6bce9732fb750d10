using Millrace.Broker.Hosting;
using Millrace.Broker.Sasl;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;

namespace Millrace.Web.Access;

/// <summary>The broker's users, ACLs and audit log, as the HTTP port uses them.</summary>
/// <param name="node">Null in a process without a broker, which has neither ACLs nor an audit log.</param>
/// <param name="ownLogins">The users of such a process.</param>
internal sealed class HttpSecurity(Node? node, HttpSettings settings, UserLogins? ownLogins = null)
{
    /// <summary>The listener's name in the audit log.</summary>
    public const string ListenerName = "HTTP";

    public HttpSettings Settings => settings;

    /// <summary>Whether requests need a login. If not, every caller may do everything.</summary>
    public bool IsRequired => settings.RequiresLogin;

    public UserLogins Logins => ownLogins ?? node!.Logins;

    public Authorizer Authorizer => node?.Authorizer ?? Authorizer.Disabled;

    public IAuditLog Audit => node?.Audit ?? IAuditLog.None;

    /// <summary>Null if the audit log is off.</summary>
    public string? AuditDirectory => node?.AuditDirectory;

    /// <summary>The properties with which a Kafka client reaches the in-process listener as the caller.</summary>
    public IReadOnlyDictionary<string, string> ClientPropertiesOf(Caller caller) =>
        node!.ClientPropertiesOf(IsRequired ? caller.Principal ?? Core.Model.KafkaPrincipal.Anonymous : null,
            caller.Address);
}
