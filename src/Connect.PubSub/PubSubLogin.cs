using Google.Apis.Auth.OAuth2;
using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.ObjectStores;

namespace Millrace.Connect.PubSub;

/// <summary>
/// Makes the tokens of a connector. A service account's key signs them itself, so no address in the key is contacted.
/// </summary>
internal sealed class PubSubLogin(ConnectorConfig config)
{
    private const string Audience = "https://pubsub.googleapis.com/";
    private const string NoKey = "is not a service account's key: JSON with client_email and private_key. "
        + "Other kinds of credentials work as Application Default Credentials";

    private ITokenAccess? _access;

    public static void Check(ConnectorConfig config, ConfigReport report)
    {
        StringSetting[] keys = [PubSubProperties.CredentialsFilePath, PubSubProperties.CredentialsJson];
        var given = keys.Where(key => config[key].Length > 0).ToList();
        if (config[PubSubProperties.UseEmulator])
            given.ForEach(key => report.Warn(key, "an emulator gets no credentials"));
        else if (given.Count == 2)
            report.Add(PubSubProperties.CredentialsJson, null,
                "excludes gcp.credentials.file.path; give only one of them");
        else if (given.Contains(PubSubProperties.CredentialsJson))
            Parse(config[PubSubProperties.CredentialsJson]);
        else if (given is []
            && !PubSubTopic.AddressOf(config).IdnHost.EndsWith(".googleapis.com", StringComparison.Ordinal))
            report.Add(PubSubProperties.Endpoint, config[PubSubProperties.Endpoint],
                "is not Google's, so it does not get the "
                + "server's default credentials; set gcp.credentials.json, or cps.useEmulator=true");
    }

    /// <exception cref="ConfigException">The key cannot be read.</exception>
    /// <exception cref="ConnectorException">There is no key, and there are no default credentials.</exception>
    public async Task<string> TokenAsync(CancellationToken cancellation)
    {
        _access ??= config[PubSubProperties.CredentialsJson] is { Length: > 0 } json
            ? Parse(json).Credential(config.Context.Http)
            : config[PubSubProperties.CredentialsFilePath] is { Length: > 0 } path
                ? (await ReadAsync(path, cancellation)).Credential(config.Context.Http)
            : await DefaultAsync(cancellation);
        return await _access.GetAccessTokenForRequestAsync(Audience, cancellation);
    }

    private static async Task<ITokenAccess> DefaultAsync(CancellationToken cancellation)
    {
        try
        {
            return (await GoogleCredential.GetApplicationDefaultAsync(cancellation))
                .CreateScoped("https://www.googleapis.com/auth/pubsub");
        }
        catch (InvalidOperationException none)
        {
            throw new ConnectorException(none.Message, "set gcp.credentials.file.path or gcp.credentials.json", none);
        }
    }

    private static async Task<GoogleKey> ReadAsync(string path, CancellationToken cancellation)
    {
        try
        {
            return await GoogleKey.ReadAsync(path, cancellation);
        }
        catch (IOException e)
        {
            throw new ConfigException(PubSubProperties.CredentialsFilePath, path, $"cannot be read: {e.Message}");
        }
        catch (FormatException)
        {
            throw new ConfigException(PubSubProperties.CredentialsFilePath, null, NoKey);
        }
    }

    private static GoogleKey Parse(string json)
    {
        try
        {
            return GoogleKey.Parse(json);
        }
        catch (FormatException)
        {
            throw new ConfigException(PubSubProperties.CredentialsJson, null, NoKey);
        }
    }
}
