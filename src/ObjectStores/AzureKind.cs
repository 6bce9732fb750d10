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

    private static readonly StringSetting AccountName = new(Own, "azblob.account.name", "",
        "The storage account.", Name)
    { Required = true };
    private static readonly PasswordSetting AccountKey = new(Own, "azblob.account.key", "", "The account's key.");
    private static readonly PasswordSetting SasToken = new(Own, "azblob.sas.token", "",
        "A shared access signature, in place of the key.");
    private static readonly StringSetting ContainerName = new(Own, "azblob.container.name", "default",
        "The container.", Name);
    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        "The account's URL; empty for Azure's public cloud.", Url);

    public override IEnumerable<ConfigDefinition> Properties => Own;

    public override StringSetting Bucket => ContainerName;

    public override IEnumerable<string> Hosts(SettingValues config, IStoreContext context) =>
        [ContainerOf(config).IdnHost];

    public override void Check(SettingValues config, IStoreContext context)
    {
        var key = config[AccountKey];
        if (key.Length > 0 == config[SasToken].Length > 0)
            throw context.Invalid(AccountKey, "give either it or azblob.sas.token");
        if (!Base64.IsValid(key))
            throw context.Invalid(AccountKey, "must be Base64, as the Azure portal shows it");
    }

    public override Task<IObjectStore> OpenAsync(
        SettingValues config, IEnumerable<string> given, IStoreContext context, CancellationToken cancellation) =>
        Task.FromResult<IObjectStore>(new AzureStore(ContainerOf(config), config[AccountName],
            config[AccountKey], config[SasToken], context));

    private static Uri ContainerOf(SettingValues config) => new((config[StoreUrl] is { Length: > 0 } url
        ? url.TrimEnd('/') : $"https://{config[AccountName]}.blob.core.windows.net")
        + $"/{config[ContainerName]}");
}
