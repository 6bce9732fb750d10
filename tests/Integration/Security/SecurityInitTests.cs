using System.Net;
using System.Security.Cryptography.X509Certificates;
using Millrace.Base.Config;
using Millrace.Shared;

namespace Millrace.Integration.Security;

/// <summary>From nothing to a secured server, with the commands that <c>security init</c> prints.</summary>
public sealed class SecurityInitTests : IDisposable
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private readonly DirectoryInfo _home = Directory.CreateTempSubdirectory("millrace init ");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    private string Folder => Path.Combine(_home.FullName, "millrace-security");

    public void Dispose() => _home.Delete(recursive: true);

    [Fact]
    public async Task OnlyTheAdministratorGetsIn()
    {
        var (port, httpPort) = (FreePort.Next(), FreePort.Next());
        await Succeeds($"security init --port {port} --http-port {httpPort}");
        var key = await File.ReadAllTextAsync(Path.Combine(Folder, "master.key"), Cancellation);
        await using var server = await Serve("server");

        await Succeeds("topic create orders --profile admin");

        var (code, said) = await Run($"topic list -b localhost:{port} -X security.protocol=SSL "
            + "-X ssl.truststore.location=millrace-security/ca.pem -X default.api.timeout.ms=1000");
        Assert.True(code != 0 && !said.Contains("orders", Ordinal), said);
        var profile = Path.Combine(_home.FullName, "millrace", "admin.properties");
        var password = JavaProperties.Parse(await File.ReadAllTextAsync(profile, Cancellation))["sasl.jaas.config"]
            .Split('"')[3];
        Assert.Equal(HttpStatusCode.Unauthorized, await Connectors(httpPort, "wrong"));
        Assert.Equal(HttpStatusCode.OK, await Connectors(httpPort, password));
        foreach (var file in Directory.GetFiles(Folder).Append(profile))
        {
            Assert.Equal(file == profile, File.ReadAllText(file).Contains(password, Ordinal));
            Assert.Equal(
                file.EndsWith("ca.pem", Ordinal), new FileInfo(file).UnixFileMode.HasFlag(UnixFileMode.OtherRead));
        }

        Assert.Equal(6, (await Run("security init --profile other")).Code);
        Assert.Equal(key, await File.ReadAllTextAsync(Path.Combine(Folder, "master.key"), Cancellation));
        var former = Node().Thumbprint;
        await Succeeds("security certificate node-1 --renew");
        Assert.True(Node().Thumbprint != former && Node().MatchesHostname("localhost"));
        Assert.DoesNotContain("no effect", server.Errors, Ordinal);

        X509Certificate2 Node() => X509Certificate2.CreateFromPem(File.ReadAllText(Path.Combine(Folder, "node-1.pem")));
    }

    /// <summary>It needs fixed ports, because the nodes' ports follow from the first.</summary>
    [Fact(Explicit = true)]
    public async Task ThreeNodesFormASecuredCluster()
    {
        await Succeeds(
            "security init --host localhost --host localhost --host localhost --port 11400 --http-port 11450");
        var starting = Enumerable.Range(1, 3).Select(id => Serve($"node-{id}")).ToList();
        await using ChildProcess one = await starting[0], two = await starting[1], three = await starting[2];

        await Succeeds("topic create orders --partitions 3 --replication-factor 3 --profile admin");

        await Succeeds(
            "bench produce --topic orders --connections 3 --acks all --rate 1MiB --seconds 1 --limit-seconds 0"
            + " --profile admin");
    }

    private ChildProcess Start(string command) => ChildProcess.Start("env",
        ["-C", _home.FullName, $"XDG_CONFIG_HOME={_home.FullName}", MillraceServer.Program, .. command.Split(' ')]);

    private async Task<ChildProcess> Serve(string name)
    {
        var server = Start($"server --config millrace-security/{name}.properties");
        using var deadline = ChildProcess.Deadline();
        try
        {
            Assert.True(await server.Output.ReadLineAsync(deadline.Token) is ['r', ..], server.Errors);
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    private async Task<(int Code, string Said)> Run(string command)
    {
        await using var process = Start(command);
        using var deadline = ChildProcess.Deadline();
        var output = await process.Output.ReadToEndAsync(deadline.Token);
        return (await process.Exit(deadline.Token), output + process.Errors);
    }

    private async Task Succeeds(string command)
    {
        var (code, said) = await Run(command);
        Assert.True(code == 0, $"millrace {command}: {said}");
    }

    private async Task<HttpStatusCode> Connectors(int port, string password)
    {
        var handler = new SocketsHttpHandler { UseProxy = false };
        handler.SslOptions.CertificateChainPolicy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { X509CertificateLoader.LoadCertificateFromFile(Path.Combine(Folder, "ca.pem")) },
        };
        using var http = new HttpClient(handler);
        http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes($"admin:{password}")));
        return (await http.GetAsync($"https://localhost:{port}/connectors", Cancellation)).StatusCode;
    }
}
