namespace Millrace.Streams.Inputs;

/// <summary>
/// How far a query has read. A view stores it as JSON in its state, so it commits with everything else.
/// </summary>
internal sealed record Positions
{
    /// <summary>The next offset of each partition, by relation.</summary>
    public Dictionary<string, Dictionary<int, long>> Offsets { get; init; } = [];

    /// <summary>The same for the topics of transaction metadata.</summary>
    public Dictionary<string, Dictionary<int, long>> Transactions { get; init; } = [];

    /// <summary>The id of each topic, by its name. Offsets mean nothing in a topic that was created again.</summary>
    public Dictionary<string, string> TopicIds { get; init; } = [];

    /// <summary>The highest event time of each partition, by relation.</summary>
    public Dictionary<string, Dictionary<int, long>> Times { get; init; } = [];

    /// <summary>The relations for which <see cref="FutureTimes.FollowsClock"/> holds.</summary>
    public IReadOnlyList<string> FollowClock { get; init; } = [];

    public Dictionary<string, long> Watermarks { get; init; } = [];

    /// <inheritdoc cref="Feed.LostRecords"/>
    public long LostRecords { get; init; }

    /// <inheritdoc cref="Feed.RepeatedRows"/>
    public Dictionary<string, long> RepeatedRows { get; init; } = [];

    /// <summary>The state of each relation's <see cref="TimeUnitCheck"/>.</summary>
    public Dictionary<string, Dictionary<string, int>> UnitDoubts { get; init; } = [];

    /// <inheritdoc cref="Feed.JsonTexts"/>
    public long JsonTexts { get; init; }

    /// <inheritdoc cref="Feed.MissingEvents"/>
    public Dictionary<string, long> MissingEvents { get; init; } = [];

    /// <summary>Whether the view writes its topic, which one that replaces another does only after the swap.</summary>
    public bool IsLive { get; init; }

    /// <summary>The id of an updating view's own topic.</summary>
    public string? OutputId { get; init; }

    /// <summary>The shape of the plan that wrote the state, by which release 0.2.0 guards it.</summary>
    public string? Shape { get; init; }

    /// <summary>While a view is rebuilt after an upgrade, the positions that its topic reflects.</summary>
    public Positions? Rebuilds { get; init; }
}
