using System.Buffers.Text;
using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Azure Blob Storage.</summary>
public sealed class AzureKind : StoreKind
{
    private static readonly ConfigRule Name = new("must have only letters, digits and hyphens",
        text => text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-'));

    private static readonly SettingList Own = new();

    internal static readonly StringSetting AccountName = new(Own, "azblob.account.name", "",
        "The storage account.", Name)
    { Required = true };
    internal static readonly PasswordSetting AccountKey = new(Own, "azblob.account.key", "", "The account's key.");
    internal static readonly PasswordSetting SasToken = new(Own, "azblob.sas.token", "",
        "A shared access signature, in place of the key.");
    private static readonly StringSetting ContainerName = new(Own, "azblob.container.name", "default",
        "The container.", Name);
    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        "The account's URL; empty for Azure's public cloud.", Url);
    private static readonly StringSetting Auth = new(Own, "azblob.auth", "key",
        "The login: the key or signature, or Entra ID.", ConfigRule.Among("key", "entra"));
    private static readonly StringSetting Id = new(Own, "azblob.auth.id", "",
        "Entra's client or managed identity.", Name);
    internal static readonly PasswordSetting Secret = new(Own, "azblob.auth.secret", "",
        "The client's secret; empty for the server's own identity.");
    private static readonly StringSetting Tenant = new(Own, "azblob.auth.tenant", "", "The tenant's ID.", Name);
    private static readonly StringSetting TokenUrl = new(Own, "azblob.auth.url", "",
        "Entra's token endpoint, in place of the tenant.",
        new ConfigRule("must be an https URL", text => text.Length == 0 || TokenLogin.IsSafeEndpoint(text)));

    public override IEnumerable<ConfigDefinition> Properties => [.. Own, .. StoreTrust.All];

    public override StringSetting Bucket => ContainerName;

    public override IEnumerable<string> Hosts(SettingValues config, IEnumerable<string> given, IStoreContext context) =>
        EntraOf(config, context) is { UsesOwnCredentials: false } client
            ? [ContainerOf(config).IdnHost, new Uri(client.Endpoint).IdnHost] : [ContainerOf(config).IdnHost];

    public override void Check(SettingValues config, IStoreContext context)
    {
        StoreTrust.Check(config, context);
        var entra = EntraOf(config, context);
        ConfigDefinition[] unused = entra is null ? [Id, Secret, Tenant, TokenUrl]
            : entra.UsesOwnCredentials ? [AccountKey, SasToken, Tenant, TokenUrl] : [AccountKey, SasToken];
        if (Array.Find(unused, it => config.TextOf(it).Length > 0) is { } idle)
        {
            throw context.Invalid(idle, $"has no effect with {Auth}={config[Auth]}"
                + (entra is { UsesOwnCredentials: true } ? $" and no {Secret}" : ""));
        }
        if (entra is not null)
            CheckEntra(entra, config, context);
        else if (config[AccountKey].Length > 0 == config[SasToken].Length > 0)
            throw context.Invalid(AccountKey, $"give either it or {SasToken}, or set {Auth}=entra");
        else if (!Base64.IsValid(config[AccountKey]))
            throw context.Invalid(AccountKey, "must be Base64, as the Azure portal shows it");
    }

    public override Task<IObjectStore> OpenAsync(
        SettingValues config, IEnumerable<string> given, IStoreContext context, CancellationToken cancellation)
    {
        Check(config, context); // The file of a secret may have been emptied since.
        return Task.FromResult<IObjectStore>(new RetryingStore(new AzureStore(config, context), context));
    }

    internal static Uri ContainerOf(SettingValues config) => new((config[StoreUrl] is { Length: > 0 } url
        ? url.TrimEnd('/') : $"https://{config[AccountName]}.blob.core.windows.net")
        + $"/{config[ContainerName]}");

    /// <summary>Returns null for a login with a key or a signature.</summary>
    internal static TokenLogin? EntraOf(SettingValues config, IStoreContext context) => config[Auth] != "entra" ? null
        : new TokenLogin(TokenIssuer.Entra, config[Id], context.Http)
        {
            UsesOwnCredentials = config[Secret].Length == 0,
            Endpoint = config[TokenUrl] is { Length: > 0 } url ? url : TokenLogin.EndpointOfTenant(config[Tenant]),
        };

    private static void CheckEntra(TokenLogin login, SettingValues config, IStoreContext context)
    {
        if (ContainerOf(config).Scheme != "https")
            throw context.Invalid(StoreUrl, "must be an https URL, because Entra's token is sent as it is");
        var isAzure = config[StoreUrl].Length == 0 && StoreTrust.Of(config) is null;
        if (login.UsesOwnCredentials && !isAzure && !context.IsOfOperator)
        {
            throw context.Invalid(Secret,
                $"is needed with {StoreUrl} or a truststore: the server's own credentials go only to Azure");
        }
        var hasOneEndpoint = config[Tenant].Length > 0 != config[TokenUrl].Length > 0;
        if (!login.UsesOwnCredentials && (login.Id.Length == 0 || !hasOneEndpoint))
            throw context.Invalid(Secret, $"needs {Id}, and either {Tenant} or {TokenUrl}");
    }
}
