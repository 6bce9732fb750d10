using Millrace.Base.Config;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>
/// A cloud's storage service, and the properties that reach it. They have the names of Confluent's sinks, and serve
/// tiered storage too. Only <see cref="OpenAsync"/> loads the SDK.
/// </summary>
public abstract class StoreKind
{
    private protected static readonly ConfigRule Url = new("must be an http or https URL without a user or a query",
        text => text.Length == 0 || (Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url is { Scheme: "http" or "https", UserInfo: "", Query: "" }));

    public abstract IEnumerable<ConfigDefinition> Properties { get; }

    /// <summary>The property that names the bucket or container.</summary>
    public abstract StringSetting Bucket { get; }

    public abstract IEnumerable<string> Hosts(SettingValues config, IEnumerable<string> given, IStoreContext context);

    /// <summary>Throws <see cref="IStoreContext.Invalid"/> if the properties do not fit together.</summary>
    public abstract void Check(SettingValues config, IStoreContext context);

    /// <param name="given">The names of the properties that the user has set.</param>
    public abstract Task<IObjectStore> OpenAsync(
        SettingValues config, IEnumerable<string> given, IStoreContext context, CancellationToken cancellation);
}
