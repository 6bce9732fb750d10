using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Shared;
using YamlDotNet.RepresentationModel;

namespace Millrace.Integration.Cluster;

/// <summary>The compose file and the Helm chart give each node settings that the server accepts.</summary>
public sealed class DeploymentTests
{
    internal const string SecuredValues = """
        nodes: 4
        storage: {disks: 2, className: fast}
        secrets: [shop.tls]
        settings:
          listeners: SSL://:9092, BROKERS://0.0.0.0:9094
          listener.security.protocol.map: SSL:SSL,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT
          inter.broker.listener.name: BROKERS
          http.listeners: https://0.0.0.0:8083
          ssl.keystore.location: /secrets/shop.tls/node-1.pem

        """;

    private static string Helm => TestServers.Require("helm", "bin/helm");

    private static readonly string Chart = Checkout.File("deploy", "helm", "millrace");

    [Fact]
    public async Task TheComposeFileConfiguresThreeVoters()
    {
        var compose = Yaml(File.ReadAllText(Checkout.File("deploy", "compose.yaml"))).Single();
        var services = ((YamlMappingNode)compose["services"]).Children;
        Assert.Equal(3, services.Count);
        foreach (var (name, service) in services)
        {
            var variables = ((YamlMappingNode)service["environment"]).Children
                .SelectMany(entry => entry.Value is YamlMappingNode merged ? merged.Children.AsEnumerable() : [entry])
                .Select(entry => $"{entry.Key}={entry.Value}");
            var shown = await Show(
                [.. variables, MillraceServer.Program], Checkout.File("deploy", "millrace.yaml"));
            Assert.Contains($"{$"{name}"[^1]}@{name}:9093", shown, StringComparison.Ordinal);
            Assert.Contains($"INTERNAL://{name}:9092", shown, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task TheChartPassesLintAndConfiguresVotersAndBrokers()
    {
        var rendered = await Render("nodes: 4\nstorage: {disks: 2}\nsettings: {log.retention.bytes: 10000000000}");
        await ChildProcess.Run("", Helm, "lint", "--strict", Chart);
        var claims = Yaml(rendered).Single(it => $"{it["kind"]}" == "StatefulSet")["spec"]["volumeClaimTemplates"];
        Assert.Equal(["data", "data-1"], ((YamlSequenceNode)claims).Select(claim => $"{claim["metadata"]["name"]}"));
        var files = Yaml(rendered).Single(document => $"{document["kind"]}" == "ConfigMap")["data"];
        var folder = Directory.CreateTempSubdirectory("millrace-");
        try
        {
            var properties = Path.Combine(folder.FullName, "server.properties");
            File.WriteAllText(properties, $"{files["server.properties"]}");
            var path = $"{Path.GetDirectoryName(MillraceServer.Program)}:{Environment.GetEnvironmentVariable("PATH")}";
            foreach (var (pod, roles) in new[] { (0, "broker,controller"), (3, "broker") })
            {
                var shown = await Show(
                    [$"PATH={path}", $"POD_NAME=shop-{pod}", "sh", "-c", $"{files["start.sh"]}", "sh"], properties);
                Assert.Matches($@"node\.id\W+{pod + 1}\s", shown);
                Assert.Matches($@"process\.roles\W+{roles}\s", shown);
                Assert.Contains("/var/lib/millrace/data,/var/lib/millrace-1/data", shown, StringComparison.Ordinal);
                Assert.Matches(@"log\.retention\.bytes\W+10000000000\s", shown);
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("", "SSL://shop-0.shop-nodes.default.svc:9092,BROKERS://shop-0.shop-nodes.default.svc:9094")]
    [InlineData("  advertised.listeners: SSL://k${env:KAFKA_NODE_ID}:9092,BROKERS://${env:POD_NAME}:9094", "SSL://k")]
    public async Task TheChartsSettingsChangeTheListenersAndUseASecret(string setting, string advertised)
    {
        var documents = Yaml(await Render(SecuredValues + setting)).ToList();
        var pod = documents.Single(it => $"{it["kind"]}" == "StatefulSet")["spec"]["template"]["spec"];
        var container = pod["containers"][0];
        Assert.Equal("/readyz?rejoined", $"{container["readinessProbe"]["httpGet"]["path"]}");
        Assert.Equal("HTTPS", $"{container["readinessProbe"]["httpGet"]["scheme"]}");
        Assert.Equal("HTTPS", $"{container["livenessProbe"]["httpGet"]["scheme"]}");
        Assert.Equal("shop.tls", $"{pod["volumes"][1]["secret"]["secretName"]}");
        var mount = ((YamlSequenceNode)container["volumeMounts"])
            .Single(it => it["name"].Equals(pod["volumes"][1]["name"]));
        var files = documents.Single(it => $"{it["kind"]}" == "ConfigMap")["data"];
        var folder = Directory.CreateTempSubdirectory("millrace-");
        try
        {
            using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
            using var certificate = new CertificateRequest("CN=shop", key, HashAlgorithmName.SHA256)
                .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(100));
            File.WriteAllLines(
                $"{folder.FullName}/node-1.pem", [key.ExportPkcs8PrivateKeyPem(), certificate.ExportCertificatePem()]);
            var properties = Path.Combine(folder.FullName, "server.properties");
            File.WriteAllText(
                properties, $"{files["server.properties"]}".Replace($"{mount["mountPath"]}", folder.FullName));
            var path = $"{Path.GetDirectoryName(MillraceServer.Program)}:{Environment.GetEnvironmentVariable("PATH")}";
            var ofImage = File.ReadLines(Checkout.File("deploy", "Dockerfile"))
                .Single(line => line.StartsWith("ENV ", StringComparison.Ordinal)).Split(' ')[1..];
            var shown = await Show(
                [.. ofImage, $"PATH={path}", "POD_NAME=shop-0", "sh", "-c", $"{files["start.sh"]}", "sh"], properties);
            Assert.Contains("https://0.0.0.0:8083", shown, StringComparison.Ordinal);
            Assert.Contains("SSL://:9092,BROKERS://0.0.0.0:9094,CONTROLLER://:9093", shown, StringComparison.Ordinal);
            Assert.Contains(advertised, shown, StringComparison.Ordinal);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("node.id: 7", "remove node.id")]
    [InlineData("listeners: 'SSL://:9095'", "listeners must list")]
    [InlineData("listeners: 'SSL://:9092,CONTROLLER://:9093'", "listeners must list")]
    [InlineData("advertised.listeners: 'PLAINTEXT://kafka:9092'", "must differ between the pods")]
    [InlineData("http.listeners: '127.0.0.1:8083'", "http.listeners must be")]
    [InlineData("http.listeners: 'https://0.0.0.0:8083', ssl.client.auth: required", "have no certificate")]
    public async Task TheChartRefusesSettingsThatCannotWork(string settings, string message)
    {
        await using var helm = ChildProcess.Start(Helm, "template", "shop", Chart, "--values", "-");
        await helm.Input.WriteAsync($"settings: {{{settings}}}");
        helm.Input.Close();
        using var deadline = ChildProcess.Deadline();
        Assert.Equal(1, await helm.Exit(deadline.Token));
        Assert.Contains(message, helm.Errors, StringComparison.Ordinal);
    }

    internal static Task<string> Render(string values)
    {
        return ChildProcess.Run(values, Helm, "template", "shop", Chart, "--namespace", "default", "--values", "-");
    }

    /// <summary>Checks the configuration, and returns the settings that result.</summary>
    private static async Task<string> Show(string[] command, string file)
    {
        await ChildProcess.Run("", "env", [.. command, "config", "check", "--config", file]);
        return await ChildProcess.Run("", "env", [.. command, "config", "show", "--config", file]);
    }

    internal static IEnumerable<YamlNode> Yaml(string text)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(text));
        return stream.Documents.Select(document => document.RootNode);
    }
}
