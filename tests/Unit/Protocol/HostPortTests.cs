using Millrace.Base.Config;

namespace Millrace.Unit.Protocol;

public sealed class HostPortTests
{
    [Theory]
    [InlineData("kafka1:9092", "kafka1", 9092)]
    [InlineData("[::1]:65535", "::1", 65535)]
    [InlineData("0.0.0.0:0", "0.0.0.0", 0)]
    public void AddressIsParsedAndPrintedAlike(string text, string host, int port)
    {
        Assert.Equal(new HostPort(host, port), HostPort.Parse(text));
        Assert.Equal(text, new HostPort(host, port).ToString());
    }

    [Theory]
    [InlineData("")]
    [InlineData("kafka1")]
    [InlineData("kafka1:")]
    [InlineData("kafka1:65536")]
    [InlineData("kafka1:-1")]
    [InlineData(":9092")]
    [InlineData("[::1]")]
    public void MalformedAddressIsNull(string text) => Assert.Null(HostPort.Parse(text));

    [Fact]
    public void ListenerMayHaveNoHost() =>
        Assert.Equal(new HostPort("", 9092), HostPort.Parse(":9092", allowEmptyHost: true));

    [Theory]
    [InlineData("db", "db:5432")]
    [InlineData("db:1", "db:1")]
    [InlineData("::1", "[::1]:5432")]
    [InlineData("[::1]", "[::1]:5432")]
    [InlineData("[::1]:1", "[::1]:1")]
    [InlineData("db:x", null)]
    public void DefaultPortFillsAMissingOne(string text, string? expected) =>
        Assert.Equal(expected, HostPort.Parse(text, defaultPort: 5432)?.ToString());

    [Fact]
    public void ListIsValidOnlyAsAWhole()
    {
        Assert.Equal([new("a", 1), new HostPort("b", 2)], HostPort.ParseList("a:1, b:2"));
        Assert.Null(HostPort.ParseList("a:1,,b:2"));
        Assert.Null(HostPort.ParseList("PLAINTEXT://a:1"));
        Assert.Equal([new("a", 1), new HostPort("::1", 2)], HostPort.ParseBootstrap("a:1, SASL_SSL://[::1]:2"));
    }
}
