using Millrace.Client.Placing;
using Millrace.Connect.Runtime.Cluster;

namespace Millrace.Unit.Connect.Runtime;

/// <summary>What the messages of the workers' topic say about a unit's owner.</summary>
public sealed class PlacementTests
{
    private static readonly Worker One = new(1, new Guid(1, 0, 0, new byte[8]));
    private static readonly Worker Two = new(2, new Guid(2, 0, 0, new byte[8]));

    private Placement _placement = new(One);
    private long _offset = 10;

    [Fact]
    public void ATenureOutlastsARestartButNotAnotherNodesClaim()
    {
        Assert.Equal(new Ownership(One, 10, 10), Claim(One));
        var restarted = One with { Process = Guid.Empty };
        Assert.Equal(new Ownership(restarted, 11, 10), Claim(restarted));
        Assert.Equal(new Ownership(Two, 12, 12), Claim(Two));
        Assert.Equal(new Ownership(One, 13, 13), Claim(One));
    }

    [Fact]
    public void AFormerOwnersMessagesChangeNothing()
    {
        var former = Claim(One);
        Report(former);
        var current = Claim(Two);
        Report(current);
        var before = _placement;

        Report(former);
        Apply(new WorkerMessage(WorkerMessageKind.Release, "", One) { Ownership = former });

        Assert.Same(before, _placement);
        Assert.Equal(Two, before.LiveOwner(""));
    }

    [Fact]
    public void AReportStandsInForAClaimThatWasCompactedAway()
    {
        Claim(One);

        Report(new Ownership(Two, Epoch: 11, Tenure: 11));

        Assert.Equal(Two, _placement.LiveOwner(""));
    }

    private void Apply(WorkerMessage message) =>
        _placement = _placement.After(message.Ownerships().Single(), _offset++, TimeSpan.Zero);

    private Ownership Claim(Worker worker)
    {
        Apply(new WorkerMessage(WorkerMessageKind.Claim, "", worker));
        return _placement.Holds[""].Ownership;
    }

    private void Report(Ownership held) => Apply(new(WorkerMessageKind.Heartbeat, "", held.Owner) { Ownership = held });
}
