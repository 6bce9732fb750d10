using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Shared;

namespace Millrace.Integration.Security.Stores;

/// <summary>A keystore and a truststore in one format. Their password is <see cref="TestCertificates.Password"/>.
/// </summary>
internal sealed record StoreFiles(string Keystore, string Truststore)
{
    public const string Password = TestCertificates.Password;

    /// <summary>The settings of Kafka's clients, each after a prefix.</summary>
    public Dictionary<string, string> AsKafkas(string prefix = "") => new()
    {
        [prefix + "ssl.keystore.location"] = Keystore,
        [prefix + "ssl.keystore.password"] = Password,
        [prefix + "ssl.truststore.location"] = Truststore,
        [prefix + "ssl.truststore.password"] = Password,
    };

    /// <summary>Debezium's settings, each after a prefix.</summary>
    public Dictionary<string, string> AsDebeziums(string prefix) => new()
    {
        [prefix + "ssl.keystore"] = Keystore,
        [prefix + "ssl.keystore.password"] = Password,
        [prefix + "ssl.truststore"] = Truststore,
        [prefix + "ssl.truststore.password"] = Password,
    };

    /// <summary>Writes the stores. Java's keytool writes those in JKS, and without it the test is skipped.</summary>
    public static async Task<StoreFiles> WriteAsync(
        string format, TestCertificates files, X509Certificate2 own, X509Certificate2 issuer)
    {
        using var key = own.GetECDsaPrivateKey()!;
        var chain = $"{own.ExportCertificatePem()}\n{issuer.ExportCertificatePem()}\n";
        if (format == "PEM")
            return new(files.Write("own.pem", chain + key.ExportPkcs8PrivateKeyPem()), files.CaFile);
        if (format == "encrypted PEM")
        {
            var encrypted = key.ExportEncryptedPkcs8PrivateKeyPem(
                Password, new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 2048));
            return new(files.Write("own.pem", $"\uFEFF{encrypted}\n{chain}".ReplaceLineEndings("\r\n")), files.CaFile);
        }

        var pkcs12 = new StoreFiles(files.Pkcs12("own.p12", own, WithoutKey(issuer)),
            files.Pkcs12("trusted.p12", WithoutKey(files.Authority)));
        if (format == "PKCS12")
            return pkcs12;
        _ = Peers.Program("java-run");
        var jks = new StoreFiles(pkcs12.Keystore + ".jks", pkcs12.Truststore + ".jks");
        await ChildProcess.Run("", "keytool", "-importkeystore", "-noprompt", "-srckeystore", pkcs12.Keystore,
            "-srcstorepass", Password, "-destkeystore", jks.Keystore, "-deststoretype", "JKS",
            "-deststorepass", Password);
        await ChildProcess.Run("", "keytool", "-importcert", "-noprompt", "-file", files.CaFile,
            "-keystore", jks.Truststore, "-storetype", "JKS", "-storepass", Password);
        return jks;
    }

    private static X509Certificate2 WithoutKey(X509Certificate2 certificate) =>
        X509CertificateLoader.LoadCertificate(certificate.RawData);
}
