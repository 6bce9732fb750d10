using System.Security.Cryptography;
using Millrace.Credentials.Certificates;
using Millrace.Shared;

namespace Millrace.Integration.Security.Stores;

/// <summary>OpenSSL writes the keys, and derives the public key that is expected.</summary>
public sealed class SigningKeyTests
{
    private const string Plain = "pkcs8 -topk8 -nocrypt";
    private const string Encrypted = "pkcs8 -topk8 -v2 des3 -passout pass:phrase";

    private static readonly Lazy<Task<string>> Key = new(() => OpenSslAsync("", "genrsa 2048"));

    [Theory]
    [InlineData(Plain, "")]
    [InlineData(Encrypted, "phrase")]
    [InlineData("rsa -traditional", "")]
    public async Task AKeyIsReadAsPemOnOneLineOrAsBase64(string command, string password)
    {
        var pem = await OpenSslAsync(await Key.Value, command);
        var expected = Base64Of(await OpenSslAsync(await Key.Value, "rsa -pubout"));

        foreach (var text in new[] { pem, pem.ReplaceLineEndings("\r\n"), pem.ReplaceLineEndings(""), Base64Of(pem) })
        {
            using var key = Load(text, password);
            Assert.Equal(expected, Convert.ToBase64String(key.ExportSubjectPublicKeyInfo()));
        }
    }

    [Theory]
    [InlineData(Encrypted, "", "passphrase is not its password")]
    [InlineData(Encrypted, "other", "passphrase is not its password")]
    [InlineData(Plain, "phrase", "key is not encrypted; remove passphrase")]
    [InlineData("rsa -pubout", "", "key holds no private key")]
    [InlineData("rsa -traditional -aes256 -passout pass:phrase", "phrase", "openssl pkcs8 -topk8")]
    [InlineData("genpkey -algorithm ed25519", "", "is no RSA key")]
    public async Task AKeyThatCannotBeUsedIsNamedWithTheRemedy(string command, string password, string message)
    {
        var makesItsOwn = command.StartsWith("genpkey", StringComparison.Ordinal);
        var pem = await OpenSslAsync(makesItsOwn ? "" : await Key.Value, command);

        var error = Assert.Throws<CertificateException>(() => Load(pem, password));

        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    private static RSA Load(string text, string password) =>
        SigningKey.Load(new TlsSetting("key", text), new TlsSetting("passphrase", password));

    private static string Base64Of(string pem) =>
        string.Concat(pem.Split('\n').Where(line => !line.StartsWith('-')));

    private static Task<string> OpenSslAsync(string input, string command) =>
        ChildProcess.Run(input, "openssl", command.Split(' '));
}
