namespace Millrace.Client.Placing;

/// <summary>One process of a node.</summary>
public sealed record Worker(int NodeId, Guid Process);

/// <summary>A worker's hold on a unit.</summary>
/// <param name="Epoch">The offset of its claim.</param>
/// <param name="Tenure">The first epoch since which no other node has owned the unit.</param>
public sealed record Ownership(Worker Owner, long Epoch, long Tenure);

/// <summary>What a record says about the placement. Each topic has its own format for these.</summary>
public abstract record PlacementEvent;

/// <summary>Says nothing. Its writer has read all earlier records once it reads this one.</summary>
public sealed record Probed : PlacementEvent;

/// <summary>Takes a unit. The last claim in the topic wins.</summary>
public sealed record Claimed(string Unit, Worker Worker) : PlacementEvent;

/// <summary>The owner still holds the unit. This also stands in for a claim that compaction has removed.</summary>
public sealed record Renewed(string Unit, Ownership Ownership) : PlacementEvent;

/// <summary>The owner has stopped, so the unit may be claimed at once.</summary>
public sealed record Released(string Unit, Ownership Ownership) : PlacementEvent;

/// <summary>The heartbeat of a worker that takes a share of the work, about once a second.</summary>
public sealed record Announced(Worker Worker) : PlacementEvent
{
    /// <summary>The units that it runs without a claim.</summary>
    public IReadOnlyCollection<string> Runs { get; init; } = [];

    /// <summary>Whether it claims the units that fall to it. Workers of release 0.2.0 do not.</summary>
    public bool TakesUnits { get; init; }

    /// <summary>The units that it cannot run, which go to another worker if one can.</summary>
    public IReadOnlyCollection<string> Declines { get; init; } = [];
}

/// <summary>The worker has stopped, so its work may be taken at once.</summary>
public sealed record Left(Worker Worker) : PlacementEvent;
