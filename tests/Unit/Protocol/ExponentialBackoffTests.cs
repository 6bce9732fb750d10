using Millrace.Base;

namespace Millrace.Unit.Protocol;

public sealed class ExponentialBackoffTests
{
    [Theory]
    [InlineData(100, 1000, 0, 100)]
    [InlineData(100, 1000, 3, 800)]
    [InlineData(100, 1000, 4, 1000)]
    [InlineData(100, 50, 0, 50)]
    [InlineData(int.MaxValue, long.MaxValue, 40, long.MaxValue)]
    [InlineData(1, 1000, int.MaxValue, 1000)]
    public void DelaysDoubleUpToTheMaximum(long firstMs, long maxMs, int retry, long expected) =>
        Assert.Equal(expected, new ExponentialBackoff(firstMs, maxMs).DelayMs(retry));
}
