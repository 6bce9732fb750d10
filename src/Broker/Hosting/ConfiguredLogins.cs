using Millrace.Broker.Io;
using Millrace.Broker.Io.Logins;
using Millrace.Broker.Sasl;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Security;

namespace Millrace.Broker.Hosting;

/// <summary>
/// The logins of a process without a broker. It has no metadata and so no stored users, but the PLAIN users and the
/// OAuth provider that the settings of one listener name.
/// </summary>
internal sealed class ConfiguredLogins : IDisposable
{
    private readonly ITokenValidator? _validator;

    /// <param name="newValidator">Creates the validator, if the listener has OAUTHBEARER.</param>
    public ConfiguredLogins(
        BrokerSettings settings, SaslSettings listener, Func<BearerSettings, ITokenValidator> newValidator)
    {
        var machine = ThreadPoolLogins.Machine;
        var accounts = new ScramAccounts(settings, () => ClusterImage.Empty, () => "", Clock.Machine);
        _validator = listener.Bearer is { } bearer ? newValidator(bearer) : null;
        Users = new UserLogins([new ListenerLogins(listener, accounts, _validator, machine)], accounts, machine);
    }

    public UserLogins Users { get; }

    public void Dispose() => _validator?.Dispose();
}
