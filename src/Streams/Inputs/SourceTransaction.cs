namespace Millrace.Streams.Inputs;

/// <summary>An event of a transaction, by its relation and its number in the transaction.</summary>
internal readonly record struct EventNumber(Input Input, long Order);

/// <summary>A moment on the <see cref="Input.Clock"/> of a relation.</summary>
internal readonly record struct InputMoment(Input Input, long At)
{
    public static InputMoment Now(Input input) => new(input, input.Clock);

    /// <summary>The microseconds for which the relation's topic has been watched since.</summary>
    public long Elapsed => Input.Clock - At;
}

/// <summary>A transaction of a source database, as far as its events and its END record have arrived.</summary>
internal sealed class SourceTransaction(string id)
{
    public string Id => id;

    /// <summary>The events by their numbers, so that one that is delivered twice counts once.</summary>
    public HashSet<EventNumber> Arrived { get; } = [];

    /// <summary>The offset of its last event in each partition.</summary>
    public Dictionary<InputPartition, long> LastOffsets { get; } = [];

    /// <summary>The events of the query's relations, by the END record; null until that is read.</summary>
    public long? Expected { get; set; }

    /// <summary>For each relation that it changes, when the END record was read.</summary>
    public List<InputMoment> EndSeen { get; } = [];

    /// <summary>Where and when its last event arrived, if that was not in the topic when the query started.</summary>
    public InputMoment? LastArrival { get; set; }

    public long EndOffset { get; set; }

    /// <summary>The time of the commit, or else of the first event.</summary>
    public long Time { get; set; }

    public bool IsReleased { get; set; }

    public bool HasEnded => Expected is not null;

    public bool IsComplete => Arrived.Count >= Expected;
}
