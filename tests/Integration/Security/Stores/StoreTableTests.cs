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
            var accepting = witness.AcceptAsync(server, deadline.Token);
            var connecting = connect(new StoreUsers(files, witness.Port, deadline.Token));
            await Task.WhenAny(accepting, connecting);
            if (connecting.IsFaulted && !witness.HasClient)
                await connecting;
            var presented = await accepting;
            await deadline.CancelAsync();
            _ = await Record.ExceptionAsync(() => connecting); // The witness does not respond.

            // MongoDB's driver takes a certificate without its chain.
            expected.Add($"{name}: CN=own, {name != "the MongoDB source"}");
            found.Add($"{name}: {presented?.Subject}, {presented?.Intermediates.Contains("CN=issuer")}");
        }

        Assert.Equal(expected, found);
    }
}
