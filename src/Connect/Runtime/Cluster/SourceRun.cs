using Millrace.Base;
using Millrace.Client.Placing;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>A stored source while it runs on this node, and its lease. Only <see cref="SharedSources"/> changes it.
/// </summary>
/// <param name="announce">Announces what this node runs.</param>
internal sealed class SourceRun(
    string name, Ownership held, WorkerChannel channel, Func<CancellationToken, Task> announce, TimeProvider time)
    : IConnectorLease
{
    private volatile Order _order = new(Guid.Empty, null);
    private volatile bool _isMoving;

    public HostedConnector Connector { get; set; } = null!;

    /// <summary>The run that it carries out.</summary>
    public Guid Run => _order.Run;

    /// <summary>Ends when the connector has stopped; null until a stop is requested.</summary>
    public Task? Stopped { get; private set; }

    /// <summary>Whether it stops so that another node can run it.</summary>
    public bool IsMoving => _isMoving;

    /// <summary>Whether the stored connectors have had another owner since the run was ordered.</summary>
    public bool HasNewOwner => channel.OwnershipOf(WorkerChannel.Stored)?.Epoch != _order.Epoch;

    public bool IsHeld => !channel.Claims.IsLost(SourceUnit.Of(name), held);

    public int NodeId => held.Owner.NodeId;

    public long Tenure => held.Tenure;

    /// <summary>A new owner of release 0.2.0 runs the source itself.</summary>
    public bool IsLost => !IsHeld || _isMoving || HasNewOwner;

    public bool AllNodesReadRows => channel.AllReadRows;

    /// <summary>Whether a move costs no more than connecting again. It would restart a snapshot.</summary>
    public bool IsMovable => Connector.Status is { State: ConnectorState.Streaming, Snapshot: "", SnapshotTables: 0 };

    public ConnectorReport Report =>
        UnitRunner.Shortened(Connector.Report) with { Run = Run, NodeId = NodeId, Worker = channel.Address };

    /// <param name="epoch">The epoch of the owner that has ordered the run.</param>
    public void Carry(Guid run, long? epoch)
    {
        Invariant.That(run != Guid.Empty && Stopped is null);
        _order = new Order(run, epoch);
    }

    public void Stop(bool isMoving)
    {
        _isMoving |= isMoving;
        Stopped ??= Task.Run(Connector.StopAsync);
    }

    /// <summary>
    /// Announces the run before it checks. So an owner that ends the run either sees it and waits, or is seen here.
    /// </summary>
    public async Task ConfirmAsync(CancellationToken cancellation)
    {
        while (!await TryAnnounceAsync(cancellation))
            await Task.Delay(Announcer.Poll, time, cancellation);
        await channel.UntilAsync(
            () => IsHeld && channel.IsReported(WorkerChannel.Stored)
                && channel.Reports[WorkerChannel.Stored].States.Any(state => state.Run == Run),
            cancellation);
    }

    private async Task<bool> TryAnnounceAsync(CancellationToken cancellation)
    {
        try
        {
            await announce(cancellation);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private sealed record Order(Guid Run, long? Epoch);
}
