using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Millrace.Admin.Connectors;
using Millrace.Admin.Records;
using Millrace.Connect.Runtime;
using Millrace.Protocol.Encryption;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Admin;

public sealed class StoredSecretsTests
{
    private const string Password = "hunter2-pässword";
    private static readonly MasterKeys Old = MasterKeys.Parse(new string('a', 64));
    private static readonly MasterKeys New = MasterKeys.Parse(new string('b', 64));

    private static readonly byte[] Given = JsonSerializer.SerializeToUtf8Bytes(new
    {
        properties = new Dictionary<string, string>
        {
            ["database.hostname"] = "db.example",
            ["column.mask.hash.SHA-256.with.salt.hunter2-a"] = "public.t.a",
            ["column.mask.hash.SHA-256.with.salt.hunter2-b"] = "public.t.b",
            ["database.password"] = Password,
            ["connection.url"] = "jdbc:mysql://ann:hunter2@db/shop",
            ["database.sslpassword"] = "${env:KEY}",
        },
        references = true,
    });

    private readonly List<string> _log = [];

    [Fact]
    public void OnlySecretsAreEncryptedAndAllComesBack()
    {
        var stored = With(Old).Encrypt("shop", Given);
        Assert.DoesNotContain("hunter2", Text(stored), StringComparison.Ordinal);
        Assert.Contains("db.example", Text(stored), StringComparison.Ordinal);
        Assert.Equal(Text(Given), Text(With(New.With(Old)).Decrypt("shop", stored)));
        Assert.True(With(Old).IsOutdated(Given) && With(New).IsOutdated(stored));
        Assert.False(With(Old).IsOutdated(stored));
    }

    [Fact]
    public void ASecretThatWasLeftBesideTheEncryptedOnesIsOutdated()
    {
        var stored = Text(With(Old).Encrypt("shop", Given));
        var withKey = stored.Replace("database.hostname", "keyfile", StringComparison.Ordinal);
        Assert.True(With(Old).IsOutdated(Encoding.UTF8.GetBytes(withKey)));
    }

    [Fact]
    public void SecretsOpenOnlyWithTheirKeyConnectorAndHost()
    {
        var stored = With(Old).Encrypt("shop", Given);
        var moved = Encoding.UTF8.GetBytes(Text(stored).Replace("db.example", "x.example", StringComparison.Ordinal));
        Assert.Throws<CryptographicException>(() => With(Old).Decrypt("shop", moved));
        Assert.Throws<CryptographicException>(() => With(Old).Decrypt("other", stored));
        Assert.Contains(Old.CurrentId,
            Assert.Throws<CryptographicException>(() => With(null).Decrypt("shop", stored)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void AWorkerWithoutAMasterKeyStoresWhatEveryOtherCanReadAndWarnsOnce()
    {
        var keyless = With(null);
        Assert.Equal(Given, keyless.Encrypt("shop", Given));
        Assert.False(keyless.IsOutdated(Given));
        Assert.Contains("stored unencrypted", Assert.Single(_log), StringComparison.Ordinal);
    }

    [Fact]
    public void ACommandIsEncryptedWhole()
    {
        var sent = With(Old).EncryptCommand(Given);
        Assert.DoesNotContain("hunter2", Text(sent), StringComparison.Ordinal);
        Assert.Equal(Given, With(Old).DecryptCommand(sent));
        Assert.Empty(With(New).DecryptCommand(sent)!);
        Assert.Null(With(Old).DecryptCommand(Given));
    }

    [Fact]
    public void UnencryptedSecretsAreShownMasked()
    {
        var command = Encoding.UTF8.GetBytes($$"""{"Command":{{Text(Given)}}}""");
        Assert.DoesNotContain(
            "hunter2", Text(StoredSecrets.Shown(IConnectors.Topic, Given)!), StringComparison.Ordinal);
        Assert.DoesNotContain(
            "hunter2", Text(StoredSecrets.Shown(IConnectors.WorkersTopic, command)!), StringComparison.Ordinal);
        Assert.Same(Given, StoredSecrets.Shown("orders", Given));

        using var writer = new WireWriter();
        writer.Raw([1, 4, 0]); // frame version, ConfigRecord, version
        new ConfigRecord { ResourceName = "1", Name = "ssl.key.password", Value = Password }.Write(writer, 0);
        var shown = InternalRecords.Decode("__cluster_metadata", null, writer.WrittenSpan.ToArray())!.Value;
        Assert.Contains("\"value\":\"********\"", shown, StringComparison.Ordinal);
    }

    private static string Text(byte[] bytes) => Encoding.UTF8.GetString(bytes);

    private StoredSecrets With(MasterKeys? keys) => new(keys, notice => _log.Add(notice.Text));
}
