using System.Net;
using System.Net.Sockets;
using System.Text;
using Millrace.Connect.Config;

namespace Millrace.Integration.Http;

public sealed class AllowedHostsTests
{
    [Theory]
    [InlineData("", "db.invalid", true)]
    [InlineData("db.invalid", "DB.invalid.", true)]
    [InlineData("db.invalid", "otherdb.invalid", false)]
    [InlineData("*.db.invalid", "a.b.db.invalid", true)]
    [InlineData("*.db.invalid", "otherdb.invalid", false)]
    [InlineData("*.db.invalid", "other.invalid,a.db.invalid", false)]
    [InlineData("127.0.0.0/31", "127.0.0.1", true)]
    [InlineData("127.0.0.0/31", "127.0.0.2", false)]
    [InlineData("127.0.0.1", "[::ffff:127.0.0.1]", true)]
    [InlineData("127.0.0.0/8, ::1", "localhost", true)]
    [InlineData("127.0.0.2", "localhost", false)]
    [InlineData("localhost", "127.0.0.1", false)]
    public void AHostIsAllowedByItsNameOrByAllItsAddresses(string list, string host, bool isAllowed) =>
        Assert.Equal(isAllowed ? null : "key",
            ((ConfigException?)Record.Exception(() => new AllowedHosts(list).Check("key", host)))?.Key);

    [Theory]
    [InlineData("db.invalid:5432")]
    [InlineData("https://db.invalid")]
    [InlineData("[::1]:80")]
    [InlineData("*")]
    public void AMalformedEntryIsRefused(string entry) =>
        Assert.Contains("is not a host", Assert.Throws<ConfigException>(() => new AllowedHosts(entry)).Message);

    [Fact]
    public async Task ARedirectCannotLeadToAnotherHost()
    {
        var cancelled = TestContext.Current.CancellationToken;
        using var allowed = new TcpListener(IPAddress.Loopback, 0);
        using var other = new TcpListener(IPAddress.Parse("127.0.0.2"), 0);
        allowed.Start();
        other.Start();
        using var client = new AllowedHosts("127.0.0.1").Http.Create(new() { FollowsRedirects = true });

        var request = client.GetAsync(new Uri($"http://{allowed.LocalEndpoint}/"), cancelled);
        using var connection = await allowed.AcceptSocketAsync(cancelled);
        await connection.ReceiveAsync(new byte[1024], cancelled);
        await connection.SendAsync(Encoding.ASCII.GetBytes(
            $"HTTP/1.1 307 Moved\r\nLocation: http://{other.LocalEndpoint}/\r\nContent-Length: 0\r\n\r\n"), cancelled);

        Assert.Contains(AllowedHosts.Setting, (await Assert.ThrowsAsync<HttpRequestException>(() => request)).Message);
        Assert.False(other.Pending());
    }
}
