using System.Text;
using Millrace.Base;
using Millrace.Broker.Network;
using Millrace.Core.Authorization;
using Millrace.Core.Model;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Sasl;
using Millrace.Protocol.Wire;

namespace Millrace.Broker.Sasl;

/// <summary>
/// SaslHandshake and SaslAuthenticate on one connection (KIP-43, KIP-152, KIP-368). Owned by the connection's loop.
/// 1. Before the login only ApiVersions reaches a handler; during an exchange and after the session's end nothing does.
/// 2. Credentials are checked off the loop. The connection's next request waits for the response.
/// 3. A refusal is audited, gives the client no reason, and closes the connection after a delay.
/// 4. Re-authentication changes neither the mechanism nor the principal.
/// </summary>
/// <param name="connection">The connection.</param>
/// <param name="node">What the node's logins share.</param>
/// <param name="listener">Null if the listener has no SASL.</param>
internal sealed class ConnectionLogin(IConnection connection, NodeLogins node, ListenerLogins? listener)
    : IConnectionLogin
{
    private const int DefaultLoginBytes = 512 << 10;

    private string _mechanism = "";
    private SaslExchange? _exchange;
    private Login? _refusal; // it has been audited, and the client has yet to acknowledge the challenge
    private bool _isRaw;
    private bool _isExchanging;

    /// <summary>Null unless the client runs in the process of a node, this one or another.</summary>
    public ActingAs? ActingAs { get; set; }

    /// <summary>Whether another node may hand this connection to one of its own clients.</summary>
    public bool AcceptsRelays { get; init; }

    public int MaxLoginBytes => listener?.Settings.MaxLoginBytes ?? DefaultLoginBytes;

    public bool ExpectsRawToken => _isExchanging && _isRaw;

    public IRelayPorts? Relays => ActingAs?.Relays;

    private Session Session => connection.Session;

    private bool IsExpired => Session.ExpiresAt != Instant.Never && connection.Loop.Steady > Session.ExpiresAt;

    public bool TryHandle(PendingRequest pending, ref WireReader body)
    {
        var key = (ApiKey)pending.Header.ApiKey;
        var isSasl = key == (_isExchanging ? ApiKey.SaslAuthenticate : ApiKey.SaslHandshake);
        if (isSasl && Apis.Find((short)key)!.Value.Contains(pending.Version))
        {
            if (_isExchanging)
                HandleToken(pending, body.Struct<SaslAuthenticateRequest>(pending.Version).AuthBytes.Span);
            else
                Handshake(pending, body.Struct<SaslHandshakeRequest>(pending.Version).Mechanism);
        }
        else if (!_isExchanging && (Session.IsAuthenticated ? !IsExpired : key == ApiKey.ApiVersions))
        {
            return false;
        }
        else if (Session.IsAuthenticated && !_isExchanging)
        {
            pending.Refuse("its SASL session has expired, and it has not re-authenticated");
        }
        else
        {
            var reason = $"it sent {key} before its SASL login; check the client's security.protocol";
            Audit(Login.Refused(reason), pending.Header.ClientId);
            pending.Refuse(reason);
        }

        return true;
    }

    public void HandleToken(PendingRequest pending, ReadOnlySpan<byte> token)
    {
        if (_refusal is not null)
            CloseWith(pending, _refusal, Failure());
        else if (token.Length > MaxLoginBytes)
            Conclude(pending, SaslStep.Refused($"the message has more than {MaxLoginBytes} bytes"));
        else if (_exchange is null)
            BeginRelay(pending, Encoding.UTF8.GetString(token));
        else
            _ = CheckAsync(pending, _exchange, token.ToArray());
    }

    public void OnExceeded(string reason) => Audit(Login.Refused(reason), clientId: "");

    private void Handshake(PendingRequest pending, string mechanism)
    {
        var isRelay = mechanism == ActingAs.RelayMechanism && AcceptsRelays && ActingAs is null
            && Session.IsAuthenticated && !IsExpired && pending.Version > 0;
        if (!isRelay && Session.IsAuthenticated && (Session.ExpiresAt == Instant.Never || pending.Version == 0))
        {
            pending.Reply(new SaslHandshakeResponse { ErrorCode = ErrorCode.IllegalSaslState });
            return;
        }

        List<string> enabled = isRelay ? [mechanism] : Session.IsAuthenticated ? [_mechanism]
            : ActingAs is null ? [.. listener!.Settings.Mechanisms] : [SaslClient.Plain];
        var response = new SaslHandshakeResponse { Mechanisms = enabled };
        if (!enabled.Contains(mechanism))
        {
            var refusal = Login.Refused($"its mechanism is not one of {string.Join(", ", enabled)}");
            response.ErrorCode = ErrorCode.UnsupportedSaslMechanism;
            Audit(refusal, pending.Header.ClientId);
            CloseWith(pending, refusal, response);
            return;
        }

        _exchange = isRelay ? null : ActingAs is null ? listener!.Begin(mechanism) : new PlainExchange(ActingAs.Check);
        (_mechanism, _isRaw, _isExchanging) = (mechanism, pending.Version == 0, true);
        pending.Reply(response);
    }

    private async Task CheckAsync(PendingRequest pending, SaslExchange exchange, byte[] message)
    {
        SaslStep step;
        try
        {
            step = await node.Machine.Run(() => exchange.StepAsync(message)).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            node.Log.Error($"Cannot check a {_mechanism.As("mechanism")} login: {failure.As("failure")}");
            step = SaslStep.Refused("an internal failure");
        }

        connection.Loop.Post(() => Conclude(pending, step));
    }

    private void Conclude(PendingRequest pending, SaslStep step)
    {
        if (step.Outcome?.Principal is { } other && Session.IsAuthenticated && other != Session.Principal)
            step = SaslStep.Refused("re-authentication cannot change the principal", other.Name);
        if (step.Outcome is not { } login)
        {
            Reply(pending, step.Challenge);
            return;
        }

        // The HTTP port audits the logins of those for whom the server's own clients act.
        if (login.Principal is null || ActingAs is null)
            Audit(login, pending.Header.ClientId);
        if (login.Principal is not null)
        {
            Reply(pending, step.Challenge, Admit(login, login.Principal));
        }
        else if (step.Challenge.Length > 0)
        {
            _refusal = login;
            Reply(pending, step.Challenge);
        }
        else
        {
            CloseWith(pending, login, Failure());
        }
    }

    /// <summary>Begins the session, and returns its lifetime; 0 if it has no end.</summary>
    private long Admit(Login login, KafkaPrincipal principal)
    {
        var lifetimeMs = ActingAs is null ? Math.Max(listener!.Settings.ReauthMs(_mechanism), 0) : 0;
        if (login.ExpiresAtMs > 0)
        {
            var leftMs = Math.Max(login.ExpiresAtMs - connection.Loop.Now.Milliseconds, 1);
            lifetimeMs = lifetimeMs == 0 ? leftMs : Math.Min(lifetimeMs, leftMs);
        }

        connection.Session = Session with
        {
            Principal = principal,
            ClientAddress = login.Address ?? Session.ClientAddress,
            IsAuthenticated = true,
            IsByToken = login.TokenId is not null,
            ExpiresAt = lifetimeMs == 0 ? Instant.Never : connection.Loop.Steady + lifetimeMs,
        };
        (_exchange, _isExchanging) = (null, false);
        return lifetimeMs;
    }

    /// <summary>Makes the connection like a new one on the private listener of the node that has opened it.</summary>
    private void BeginRelay(PendingRequest pending, string message)
    {
        if (!node.Authorizer.Allows($"{Session.Principal}", Session.ClientAddress, AclOperation.ClusterAction,
            ResourceType.Cluster, Authorizer.ClusterName) || ActingAs.OfRelay(message) is not { } relayed)
        {
            Conclude(pending, SaslStep.Refused("it is not a node with ClusterAction", Session.Principal.Name));
            return;
        }

        (ActingAs, _isExchanging) = (relayed, false);
        connection.Session = new Session(
            KafkaPrincipal.Anonymous, Session.ListenerName, SecurityProtocol.Plaintext, Session.ClientAddress)
        {
            IsAuthenticated = false,
            IsInProcess = true,
        };
        Reply(pending, "");
    }

    private void Reply(PendingRequest pending, string challenge, long lifetimeMs = 0)
    {
        var bytes = Encoding.UTF8.GetBytes(challenge);
        pending.Reply(_isRaw ? new RawToken(bytes)
            : new SaslAuthenticateResponse { AuthBytes = bytes, SessionLifetimeMs = lifetimeMs, ErrorMessage = "" });
    }

    /// <summary>The response to a failed login; null after SaslHandshake version 0, which has none.</summary>
    private SaslAuthenticateResponse? Failure() => _isRaw ? null : new SaslAuthenticateResponse
    {
        ErrorCode = ErrorCode.SaslAuthenticationFailed,
        ErrorMessage = $"Authentication failed: invalid credentials for SASL mechanism {_mechanism}.",
    };

    private void CloseWith(PendingRequest pending, Login refusal, IMessage? response) =>
        connection.Loop.Schedule(connection.Loop.Steady + (listener?.Settings.FailureDelayMs ?? 0), () =>
        {
            pending.Response = response;
            pending.Refuse($"its SASL login failed, because {refusal.Reason}");
        });

    private void Audit(Login login, string clientId) =>
        node.Audit(login, _mechanism, Session.ListenerName, Session.ClientAddress, clientId);
}
