using System.Net;
using Millrace.Base;
using Millrace.Broker.Network;
using Millrace.Core.Audit;
using Millrace.Core.Authorization;
using Millrace.Core.Configs;
using Millrace.Core.Security;

namespace Millrace.Broker.Sasl;

/// <summary>The logins of all listeners of a node. Listeners are added before they accept; then it is thread-safe.
/// </summary>
internal sealed class NodeLogins(BrokerSettings settings, ScramAccounts accounts, SaslMachine machine) : IDisposable
{
    private readonly Dictionary<string, ListenerLogins> _listeners = [];
    private readonly Dictionary<BearerSettings, ITokenValidator> _validators = [];

    public required Authorizer Authorizer { get; init; }

    public required IAuditLog AuditLog { get; init; }

    public required Action<Notice> Log { get; init; }

    /// <summary>The listener between brokers; null on a single node.</summary>
    public string? InterBrokerListener { get; init; }

    /// <summary>
    /// How the process's own clients log in; null if the node has no security, so that they need not.
    /// </summary>
    public ActingAs? ActingAs { get; set; }

    public SaslMachine Machine => machine;

    /// <summary>Returns the logins of a listener; null if it has no SASL.</summary>
    /// <exception cref="InvalidConfigException">Its settings cannot be used.</exception>
    public ListenerLogins? Add(BrokerListener listener, bool isController = false)
    {
        if (!listener.Protocol.UsesSasl)
            return null;
        var sasl = new SaslSettings(settings, listener.Name);
        ITokenValidator? validator = null;
        if (sasl.Bearer is { } bearer && machine.NewValidator is { } create
            && !_validators.TryGetValue(bearer, out validator))
            validator = _validators[bearer] = create(bearer);
        return _listeners[listener.Name] = new ListenerLogins(sasl, accounts, validator, machine)
        {
            Own = isController ? sasl.Credentials(SaslConfigs.ControllerMechanism) : null,
        };
    }

    /// <summary>Returns the login of a new connection; null if there can be none.</summary>
    public IConnectionLogin? Begin(IConnection connection)
    {
        if (connection.Session.IsInProcess && ActingAs is not null)
        {
            connection.Session = connection.Session with { IsAuthenticated = false };
            return new ConnectionLogin(connection, this, listener: null) { ActingAs = ActingAs };
        }

        var listener = _listeners.GetValueOrDefault(connection.ListenerName);
        var acceptsRelays = connection.ListenerName == InterBrokerListener;
        return listener is null && !acceptsRelays ? null
            : new ConnectionLogin(connection, this, listener) { AcceptsRelays = acceptsRelays };
    }

    public void Audit(Login login, string mechanism, string listener, IPAddress client, string clientId)
    {
        var principal = login.Principal?.ToString()
            ?? (login.ClaimedUser.Length > 0 ? $"User:{login.ClaimedUser}" : "");
        AuditLog.Record(new AuditEvent(
            AuditKind.Login, principal, $"{client}", mechanism.Length > 0 ? mechanism : "SASL", login.Principal != null)
        {
            Listener = listener,
            ClientId = clientId,
            Detail = login.TokenId is { } id ? $"with delegation token {id}" : login.Reason,
        });
    }

    public void Dispose()
    {
        foreach (var validator in _validators.Values)
            validator.Dispose();
    }
}
