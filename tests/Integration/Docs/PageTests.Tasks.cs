using Millrace.Shared;

namespace Millrace.Integration.Docs;

/// <content>The tasks that a new user tries with the sample, or with a server that the page starts.</content>
public sealed partial class PageTests
{
    [Fact]
    public Task StartHistory() => FollowWithUp("start/history", []);

    [Fact]
    public Task StartManySources() => FollowWithUp("start/many-sources", []);

    [Fact]
    public Task StartPseudonyms() => FollowWithUp("start/pseudonyms", []);

    [Fact]
    public Task OperateTrace() => FollowWithUp("operate/trace", []);

    [Fact]
    public Task OperateStatus() => FollowWithUp("operate/status", []);

    [Fact]
    public Task OperateErase() => FollowWithUp("operate/erase", []);

    [Fact]
    public Task SqlImport() => FollowWithUp("sql/import", []);

    [Fact]
    public Task StartDevices()
    {
        var port = FreePort.Next();
        return Follow("start/devices", new() { [":1883 "] = $":{port} ", ["-p 1883 "] = $"-p {port} " },
            $"export PATH=$PATH:{TestServers.Require("mosquitto", "usr/bin")} MILLRACE_HTTP_URL={Http}");
    }
}
