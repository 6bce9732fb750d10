using System.Net;
using System.Text.Json.Nodes;
using Millrace.Integration.Apps.Databases;
using Millrace.Integration.Pipelines;
using Millrace.Shared;

namespace Millrace.Integration.Apps;

/// <summary>Debian's WordPress in PHP's own web server on loopback. It cannot send requests or mail.</summary>
internal sealed class WordPressSite : IAsyncDisposable
{
    private const string Outgoing = "fsockopen,pfsockopen,stream_socket_client,curl_init,curl_exec,mail,gethostbyname";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("wordpress-");
    private readonly string _address = $"127.0.0.1:{FreePort.Next()}";
    private readonly HttpClient _browser = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private ChildProcess? _php;

    /// <summary>Installs a site whose administrator is named Editor.</summary>
    public async Task InstallAsync(AppDatabase database)
    {
        var package = TestServers.Require("wordpress", "usr/share/wordpress");
        await ChildProcess.Run("", "cp", "-aT", package, _folder.FullName);
        await UseAsync(database);
        var php = _php = ChildProcess.Start("php", "-d", $"disable_functions={Outgoing}", "-d", "allow_url_fopen=0",
            "-d", "opcache.enable=0", "-d", "max_execution_time=0", "-S", _address, "-t", _folder.FullName);
        await Poll.Until(() => php.Errors.Contains("started", StringComparison.Ordinal), () => php.Errors);
        var page = await SendAsync("wp-admin/install.php?step=2", HttpStatusCode.OK, new()
        {
            ["weblog_title"] = "Mill",
            ["user_name"] = "Editor",
            ["admin_password"] = PipelineCommands.Password,
            ["admin_password2"] = PipelineCommands.Password,
            ["admin_email"] = "editor@example.com",
        });
        Assert.Contains("Success!", page, StringComparison.Ordinal);
    }

    /// <summary>Points the site at a database, from its next request on.</summary>
    public Task UseAsync(AppDatabase database) =>
        File.WriteAllTextAsync(Path.Combine(_folder.FullName, "wp-config.php"), $$"""
            <?php
            define('DB_HOST', '127.0.0.1:{{database.Port}}');
            define('DB_NAME', '{{database.Name}}');
            define('DB_USER', '{{database.Name}}');
            define('DB_PASSWORD', '{{PipelineCommands.Password}}');
            define('DB_CHARSET', 'utf8mb4');
            define('DISABLE_WP_CRON', true);
            define('WP_HTTP_BLOCK_EXTERNAL', true);
            require_once ABSPATH . 'wp-includes/plugin.php';
            add_filter('pre_http_request', fn() => new WP_Error('blocked', 'No requests.'));
            add_filter('pre_wp_mail', fn() => true);
            $table_prefix = 'wp_';
            require_once ABSPATH . 'wp-settings.php';
            """);

    /// <summary>WordPress redirects after a login, and shows the form again after a refusal.</summary>
    public Task LogInAsync(string user) =>
        SendAsync("wp-login.php", HttpStatusCode.Found, new() { ["log"] = user, ["pwd"] = PipelineCommands.Password });

    /// <summary>Creates an item through the REST API, and returns its id.</summary>
    public async Task<int> CreateAsync(string collection, Dictionary<string, string> fields)
    {
        var item = await SendAsync(await RouteAsync(collection), HttpStatusCode.Created, fields);
        return (int)JsonNode.Parse(item)!["id"]!;
    }

    /// <summary>Returns the JSON of the items that a query of the REST API finds.</summary>
    public async Task<JsonArray> ListAsync(string query) =>
        JsonNode.Parse(await SendAsync(await RouteAsync(query), HttpStatusCode.OK))!.AsArray();

    public async ValueTask DisposeAsync()
    {
        if (_php is not null)
            await _php.DisposeAsync();
        _browser.Dispose();
        _folder.Delete(recursive: true);
    }

    private async Task<string> RouteAsync(string route) => $"?rest_route=/wp/v2/{route}&_wpnonce="
        + await SendAsync("wp-admin/admin-ajax.php?action=rest-nonce", HttpStatusCode.OK);

    private async Task<string> SendAsync(string path, HttpStatusCode expected, Dictionary<string, string>? form = null)
    {
        var method = form is null ? HttpMethod.Get : HttpMethod.Post;
        using var request = new HttpRequestMessage(method, $"http://{_address}/{path}");
        request.Content = form is null ? null : new FormUrlEncodedContent(form);
        using var response = await _browser.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == expected, $"{path} gives {response.StatusCode}: {text}\n{_php?.Errors}");
        return text;
    }
}
