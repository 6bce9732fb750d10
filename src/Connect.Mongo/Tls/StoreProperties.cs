using Millrace.Base.Config;
using static Millrace.Base.Config.ConfigRule;

namespace Millrace.Connect.Mongo.Tls;

/// <summary>The keystore and the truststore, as MongoDB's own source and sink name them.</summary>
internal static class StoreProperties
{
    private static readonly SettingList Own = new();

    public static readonly PathSetting SslTruststore = new(Own, "connection.ssl.truststore", "",
        "File with the trusted certificates; the system's if empty");
    public static readonly PasswordSetting SslTruststorePassword = new(Own, "connection.ssl.truststorePassword", "",
        "Password of the truststore");
    public static readonly StringSetting SslTruststoreType = new(Own, "connection.ssl.truststore.type", "PKCS12",
        "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS"));
    public static readonly PathSetting SslKeystore = new(Own, "connection.ssl.keystore", "",
        "File with the client's certificate and key");
    public static readonly PasswordSetting SslKeystorePassword = new(Own, "connection.ssl.keystorePassword", "",
        "Password of the keystore");
    public static readonly StringSetting SslKeystoreType = new(Own, "connection.ssl.keystore.type", "PKCS12",
        "Accepted for compatibility: the format is recognised by the content", Among("PKCS12", "PEM", "JKS"));

    public static IReadOnlyList<ConfigDefinition> All => Own;
}
