using Millrace.Shared;

namespace Millrace.Integration.Commands;

/// <summary>What <c>produce</c> says of its lines after a failure, from which a user decides what to resend.</summary>
public sealed class ProduceFailureTests
{
    private const string InDoubt = "may have been appended";
    private const string Create = "topic create t --partitions 8 --config max.message.bytes=1000";

    private static readonly string TooLarge = $"large:{new string('x', 2000)}\n";

    [Fact]
    public async Task ARecordThatTimedOutIsInDoubt()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run("topic create t --partitions 1");
        await using var producer = MillraceServer.Run(
            "produce", "t", "-b", server.Bootstrap, "-X", "delivery.timeout.ms=10000");
        await producer.Input.WriteLineAsync("first");
        await Poll.Until(async () => await cli.Run("consume t --exit") == "first\n", () => producer.Errors);

        await server.Process.Freeze();
        await producer.Input.WriteLineAsync("second");
        producer.Input.Close();
        using var deadline = ChildProcess.Deadline();
        var code = await producer.Exit(deadline.Token);
        server.Process.Thaw();

        Assert.Equal(1, code);
        Assert.Contains(InDoubt, producer.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task LinesThatWereSentAfterARefusedOneAreInDoubt()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run(Create);
        var later = string.Concat(Enumerable.Range(0, 20).Select(key => $"{key}:small\n"));

        var (code, _, errors) = await cli.Try(TooLarge + later, "produce t -k :");

        Assert.Equal(1, code);
        // The refusal can arrive before the next line is sent.
        if (!errors.Contains(InDoubt, StringComparison.Ordinal))
            Assert.Equal("", await cli.Run("consume t --exit"));
    }

    [Fact]
    public async Task ARefusedLineThatWasSentAloneIsNotAppended()
    {
        await using var server = await MillraceServer.Start();
        var cli = new CommandLine(server.Bootstrap);
        await cli.Run(Create);

        var (code, _, errors) = await cli.Try(TooLarge, "produce t -k :");

        Assert.Equal(1, code);
        Assert.Contains("Line 1 and those after it were not appended", errors, StringComparison.Ordinal);
        Assert.Equal("", await cli.Run("consume t --exit"));
    }
}
