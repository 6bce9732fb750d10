using Millrace.Integration.Connect;
using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <content>The tasks that a new user tries with the playground, or with a server that the page starts.</content>
public sealed partial class PageTests
{
    [Fact]
    public Task StartHistory() => FollowInPlayground("start/history", []);

    [Fact]
    public Task StartManySources() => FollowInPlayground("start/many-sources", []);

    [Fact]
    public Task StartPseudonyms() => FollowInPlayground("start/pseudonyms", []);

    [Fact]
    public Task OperateTrace() => FollowInPlayground("operate/trace", []);

    [Fact]
    public Task OperateStatus() => FollowInPlayground("operate/status", []);

    [Fact]
    public Task OperateErase() => FollowInPlayground("operate/erase", []);

    [Fact]
    public Task SqlImport() => FollowInPlayground("sql/import", []);

    [Fact]
    public Task StartDevices()
    {
        var port = FreePort.Next();
        return Follow("start/devices", new() { [":1883 "] = $":{port} ", ["-p 1883 "] = $"-p {port} " },
            $"export PATH=$PATH:{TestServers.Require("mosquitto", "usr/bin")} MILLRACE_HTTP_URL={Http}");
    }

    /// <summary>The page starts the playground, which ends at the latest with the reader's directory.</summary>
    private static Task FollowInPlayground(string page, Dictionary<string, string> replacements)
    {
        PrivatePostgres.Require();
        var (kafka, http, sql, postgres) = (FreePort.Next(), FreePort.Next(), FreePort.Next(), FreePort.Next());
        return Follow(page, new(replacements)
        {
            ["millrace playground\n"] = $"millrace playground --ports {kafka},{http},{sql},{postgres}\n",
            [":5544/"] = $":{postgres}/",
            [Kafka] = $"127.0.0.1:{kafka}",
            [Http] = $"127.0.0.1:{http}",
        }, $"export XDG_STATE_HOME=$PWD/state MILLRACE_HTTP_URL={Http} MILLRACE_SQL_ADDRESS=127.0.0.1:{sql}");
    }
}
