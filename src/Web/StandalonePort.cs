using Millrace.Broker.Io.Tls;
using Millrace.Broker.Sasl;
using Millrace.Web.Access;

namespace Millrace.Web;

/// <summary>The HTTP port of a process without a broker. It has no ACLs: every user has every right.</summary>
/// <param name="Settings">The address, the host names and the limits on logins.</param>
/// <param name="Tls">Null for plain HTTP.</param>
/// <param name="Logins">Checks passwords and tokens; null unless the settings require a login.</param>
public sealed record StandalonePort(HttpSettings Settings, TlsIdentity? Tls, UserLogins? Logins);
