using System.Data.Common;
using System.Security.Authentication;
using Millrace.Connect.SqlServer.Driver;
using Millrace.Shared;

namespace Millrace.Integration.Security.Stores;

/// <summary>Every component that takes a keystore and a truststore, with every format, in a real handshake.</summary>
public sealed class StoreTableTests
{
    [Theory]
    [InlineData("PEM")]
    [InlineData("encrypted PEM")]
    [InlineData("PKCS12")]
    [InlineData("JKS")]
    public async Task EveryComponentTrustsTheServerAndPresentsItsChain(string format)
    {
        using var certificates = new TestCertificates();
        using var server = certificates.Server("CN=server");
        using var issuer = TestCertificates.NewAuthority("CN=issuer", certificates.Authority);
        using var own = TestCertificates.Issue(issuer, "CN=own");
        var files = await StoreFiles.WriteAsync(format, certificates, own, issuer);

        var expected = new List<string>();
        var found = new List<string>();
        foreach (var (name, connect) in StoreUsers.All)
        {
            using var deadline = ChildProcess.Deadline();
            using var witness = new TlsWitness();
            var accepting = witness.AcceptAsync(server, name, deadline.Token);
            var connecting = connect(new StoreUsers(files, witness.Port, deadline.Token));
            await Task.WhenAny(accepting, connecting);
            if (connecting.IsFaulted && !witness.HasClient)
                await connecting;
            var failure = await Record.ExceptionAsync(() => accepting);
            Assert.True(failure is null, $"{name}: {failure}");
            var presented = await accepting;
            await deadline.CancelAsync();
            _ = await Record.ExceptionAsync(() => connecting); // The witness does not respond.

            // The drivers of MongoDB and MySQL take a certificate without its chain.
            var hasChain = !name.Contains("MongoDB", StringComparison.Ordinal) && name != StoreUsers.JdbcMySql;
            expected.Add(StoreUsers.HasKeystore(name) ? $"{name}: CN=own, {hasChain}" : $"{name}: none, False");
            found.Add($"{name}: {presented?.Subject}, {presented?.Intermediates.Contains("CN=issuer")}");
        }

        Assert.Equal(expected, found);
    }

    /// <summary>A pipeline's sslrootcert is given to the driver in both ways.</summary>
    [Theory]
    [InlineData("server", true)]
    [InlineData("authority", true)]
    [InlineData("other", false)]
    public async Task SqlServersDriverTakesAFileAsTheCertificateOrItsAuthority(string content, bool isTrusted)
    {
        using var certificates = new TestCertificates();
        using var other = new TestCertificates();
        using var server = certificates.Server("CN=server");
        using var own = certificates.Client("CN=own");
        var file = (await StoreFiles.WriteAsync("PEM", certificates, own, certificates.Authority)).Truststore;
        using var deadline = ChildProcess.Deadline();
        var trusted = content == "server" ? server : (isTrusted ? certificates : other).Authority;
        await File.WriteAllTextAsync(file, trusted.ExportCertificatePem(), deadline.Token);
        using var witness = new TlsWitness();
        await using var driver = new DriverProcess(MillraceServer.Program);
        var login = $"Server=tcp:localhost,{witness.Port};UID=u;Encrypt=strict;Server Certificate={file}";

        var connecting = driver.SendAsync(new(login) { Truststore = new(new("file", file)) }, deadline.Token);
        var hasSent = false;
        while (!hasSent && !connecting.IsCompleted)
        {
            var accepting = witness.AcceptAsync(server, StoreUsers.SqlServerSource, deadline.Token);
            await Task.WhenAny(accepting, isTrusted ? accepting : (Task)connecting);
            hasSent = accepting.IsCompletedSuccessfully && await accepting is not null;
        }
        Assert.Equal(isTrusted, hasSent);
    }

    [Theory]
    [InlineData(StoreUsers.JdbcPostgres, "localhost", false)]
    [InlineData(StoreUsers.JdbcPostgres, "other.invalid", true)]
    [InlineData(StoreUsers.JdbcMySql, "localhost", false)]
    [InlineData(StoreUsers.JdbcMySql, "other.invalid", true)]
    [InlineData(StoreUsers.SqlServerSource, "localhost", false)]
    [InlineData(StoreUsers.SqlServerSource, "other.invalid", true)]
    public async Task ADriverRefusesAnotherAuthorityOrHost(string name, string host, bool isOfTrustedAuthority)
    {
        using var certificates = new TestCertificates();
        using var other = new TestCertificates();
        using var server = (isOfTrustedAuthority ? certificates : other).Server("CN=server", host);
        using var own = certificates.Client("CN=own");
        var files = await StoreFiles.WriteAsync("PKCS12", certificates, own, certificates.Authority);
        using var deadline = ChildProcess.Deadline();
        using var witness = new TlsWitness();

        var accepting = Record.ExceptionAsync(() => witness.AcceptAsync(server, name, deadline.Token));
        var failure = await Assert.ThrowsAnyAsync<DbException>(
            () => StoreUsers.All[name](new StoreUsers(files, witness.Port, deadline.Token)));
        await deadline.CancelAsync();
        _ = await accepting;
        if (name == StoreUsers.SqlServerSource) // Only the text of an error leaves the driver's process.
            Assert.Contains("certificate", failure.Message, StringComparison.OrdinalIgnoreCase);
        else
            Assert.IsType<AuthenticationException>(failure.InnerException);
    }
}
