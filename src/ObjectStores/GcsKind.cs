using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>Google Cloud Storage.</summary>
public sealed class GcsKind : StoreKind
{
    private static readonly SettingList Own = new();

    private static readonly StringSetting BucketName = new(Own, "gcs.bucket.name", "", "The bucket.",
        new ConfigRule(
            "must be a bucket's name: letters, digits, dots, underscores and hyphens",
            text => text.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '-' or '_')))
    { Required = true };
    private static readonly PasswordSetting Json = new(Own, "gcs.credentials.json", "",
        "A service account's key; without one, Application Default Credentials.");
    private static readonly PathSetting KeyFile = new(Own, "gcs.credentials.path", "", "The file of that key.");
    private static readonly StringSetting StoreUrl = new(Own, "store.url", "",
        "The URL of the service; empty for Google's.", Url);

    public override IEnumerable<ConfigDefinition> Properties => Own;

    public override StringSetting Bucket => BucketName;

    public override IEnumerable<string> Hosts(SettingValues config, IEnumerable<string> given, IStoreContext context) =>
        config[StoreUrl] is { Length: > 0 } url
        ? [new Uri(url).IdnHost] : ["storage.googleapis.com", "oauth2.googleapis.com"];

    public override void Check(SettingValues config, IStoreContext context)
    {
        if (config[Json].Length > 0 && config[KeyFile].Length > 0)
            throw context.Invalid(KeyFile, $"excludes {Json}; give only one of them");
        if (config[StoreUrl].Length > 0 && config[Json].Length == 0)
            throw context.Invalid(StoreUrl,
                $"needs {Json}: the server's own credentials go only to Google");
    }

    public override async Task<IObjectStore> OpenAsync(
        SettingValues config, IEnumerable<string> given, IStoreContext context, CancellationToken cancellation) =>
        await GcsStore.OpenAsync(config[BucketName], config[StoreUrl],
            await KeyAsync(config, context, cancellation), context, cancellation);

    private static async Task<GoogleKey?> KeyAsync(
        SettingValues config, IStoreContext context, CancellationToken cancellation)
    {
        var (path, json) = (config[KeyFile], config[Json]);
        try
        {
            if (path.Length > 0)
                return await GoogleKey.ReadAsync(path, cancellation);
            return json.Length > 0 ? GoogleKey.Parse(json) : null;
        }
        catch (IOException)
        {
            throw context.Refused($"{path} is not a key file", $"check {KeyFile}");
        }
        catch (FormatException wrong)
        {
            throw context.Refused(wrong.Message, GcsStore.KeyRemedy);
        }
    }
}
