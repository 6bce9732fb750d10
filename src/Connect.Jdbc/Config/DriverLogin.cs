using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Credentials.Http;
using Millrace.ObjectStores;

namespace Millrace.Connect.Jdbc.Config;

/// <summary>Gives each login its password, or a new token in its place. Immutable.</summary>
internal sealed class DriverLogin
{
    private readonly DriverSettings _driver;
    private readonly HostPort _server;
    private readonly TokenLogin? _token;

    /// <param name="config">Null for a connector without the <see cref="TokenProperties"/>.</param>
    /// <exception cref="ConfigException">Those properties do not fit the URL.</exception>
    public DriverLogin(JdbcUrl url, DriverSettings driver, ConnectorConfig? config)
    {
        (_driver, _server) = (driver, new HostPort(url.Servers[0].Host, url.Servers[0].Port));
        var hosts = url.Product is not (Product.Postgres or Product.MySql) ? ""
            : driver.Socket ?? string.Join(',', url.Servers.Select(server => server.Host));
        var recipient = new TokenRecipient(hosts, driver.TlsMode, HasSecret: driver.Password.Length > 0);
        _token = config is null ? null : TokenProperties.Of(config, recipient);
    }

    public bool HasToken => _token is not null;

    public async Task<string> PasswordAsync(CancellationToken cancellation)
    {
        try
        {
            return _token is null ? _driver.Password
                : await DatabaseTokens.GetAsync(_token, _server, _driver.User, _driver.Password, cancellation);
        }
        catch (TokenException e)
        {
            throw new SinkUnavailableException(e.Message, e);
        }
    }
}
