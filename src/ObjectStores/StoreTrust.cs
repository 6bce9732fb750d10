using Millrace.Base.Config;
using Millrace.Credentials.Certificates;
using Millrace.Credentials.Http;

namespace Millrace.ObjectStores;

/// <summary>The properties that name a store's private CA.</summary>
internal static class StoreTrust
{
    public static readonly SettingList All = new();

    public static readonly PathSetting Location = new(All, "store.ssl.truststore.location", "",
        "The store's CAs, as a PEM, PKCS12 or JKS file; empty for the system's.");
    private static readonly PasswordSetting Password = new(All, "store.ssl.truststore.password", "",
        "The password of that file.");

    /// <summary>Returns null if no file is named.</summary>
    public static Truststore? Of(SettingValues config) => config[Location].Length == 0 ? null
        : new Truststore(new(Location.Name, config[Location]), new(Password.Name, config[Password]));

    public static void Check(SettingValues config, IStoreContext context)
    {
        if (config[Password].Length > 0 && config[Location].Length == 0)
            throw context.Invalid(Password, $"has no effect without {Location}");
    }

    /// <summary>A client with a truststore has its own connections, so that the next one sees a changed file.</summary>
    public static HttpClient ClientOf(Truststore? trusted, IStoreContext context)
    {
        var options = HttpOptions.OfSdk with { BuffersDocuments = true };
        try
        {
            return trusted is null ? context.Http.CreateShared(options)
                : context.Http.Create(options with { Truststore = trusted });
        }
        catch (CertificateException wrong)
        {
            throw context.Refused($"{wrong.File} {wrong.Problem}", wrong.Remedy);
        }
    }
}
