using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Millrace.Shared;

namespace Millrace.Integration.Cluster;

/// <summary>A real kube-apiserver validates the chart's objects by a server-side dry run. No pod runs.</summary>
public sealed class KubernetesTests : IDisposable
{
    private static readonly Dictionary<string, string> Collections = new()
    {
        ["ConfigMap"] = "api/v1/namespaces/default/configmaps",
        ["Service"] = "api/v1/namespaces/default/services",
        ["StatefulSet"] = "apis/apps/v1/namespaces/default/statefulsets",
        ["PodDisruptionBudget"] = "apis/policy/v1/namespaces/default/poddisruptionbudgets",
    };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("millrace-");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact(Explicit = true)]
    public async Task TheApiServerAcceptsTheChart()
    {
        var program = TestServers.Require("kubernetes", "bin/kube-apiserver");
        string[] objects =
        [
            .. Objects(await DeploymentTests.Render("{}")),
            .. Objects(await DeploymentTests.Render(DeploymentTests.SecuredValues)),
        ];
        var token = Guid.NewGuid().ToString("N");
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=test", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        using var certificate =
            request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
        var keyFile = Write("key.pem", key.ExportRSAPrivateKeyPem());
        var store = $"http://127.0.0.1:{FreePort.Next()}";
        var peer = $"http://127.0.0.1:{FreePort.Next()}";
        var port = FreePort.Next();
        await using var etcd = ChildProcess.Start(
            "etcd", $"--data-dir={_folder.FullName}/etcd", $"--listen-client-urls={store}",
            $"--advertise-client-urls={store}", $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}",
            $"--initial-cluster=default={peer}");
        await using var server = ChildProcess.Start(
            program, $"--etcd-servers={store}", "--bind-address=127.0.0.1", $"--secure-port={port}",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.0.0.0/24",
            $"--tls-cert-file={Write("certificate.pem", certificate.ExportCertificatePem())}",
            $"--tls-private-key-file={keyFile}", $"--service-account-key-file={keyFile}",
            $"--service-account-signing-key-file={keyFile}", "--service-account-issuer=test", "--anonymous-auth=false",
            $"--token-auth-file={Write("tokens.csv", $"{token},admin,1,system:masters\n")}");
        using var handler = new HttpClientHandler
        {
            UseProxy = false,
            ServerCertificateCustomValidationCallback = (_, seen, _, _) => seen?.Thumbprint == certificate.Thumbprint,
        };
        using var http = new HttpClient(handler) { BaseAddress = new Uri($"https://127.0.0.1:{port}") };
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        await Poll.Until(
            async () => await Serves(http, "readyz") && await Serves(http, "api/v1/namespaces/default"),
            () => server.Errors, TimeSpan.FromSeconds(90));

        Assert.Equal(10, objects.Length);
        foreach (var yaml in objects)
            await DryRun(http, yaml, HttpStatusCode.Created);
        var misspelled = objects.First(it => KindOf(it) == "StatefulSet").Replace("readinessProbe", "readyProbe");
        await DryRun(http, misspelled, HttpStatusCode.BadRequest);
    }

    private static string[] Objects(string rendered) => rendered.Split("---\n", StringSplitOptions.RemoveEmptyEntries);

    private static string KindOf(string yaml) => $"{DeploymentTests.Yaml(yaml).Single()["kind"]}";

    private static async Task<bool> Serves(HttpClient http, string path)
    {
        try
        {
            using var response = await http.GetAsync(path, Cancellation);
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private static async Task DryRun(HttpClient http, string yaml, HttpStatusCode expected)
    {
        using var content = new StringContent(yaml, null, "application/yaml");
        using var response = await http.PostAsync(
            $"{Collections[KindOf(yaml)]}?dryRun=All&fieldValidation=Strict", content, Cancellation);
        Assert.True(response.StatusCode == expected, await response.Content.ReadAsStringAsync(Cancellation));
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_folder.FullName, name);
        File.WriteAllText(path, text);
        return path;
    }
}
