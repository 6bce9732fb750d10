namespace Millrace.Shared.Sequences;

/// <summary>What a client does in one step. Each summary names the fields that the step has.</summary>
internal enum Operation
{
    /// <summary>Creates Topic with Partitions.</summary>
    Create,

    /// <summary>Gives Topic as many as Partitions.</summary>
    Grow,

    /// <summary>Deletes Topic.</summary>
    Delete,

    /// <summary>A new producer with a linger of Value ms takes over the transactional id Client.</summary>
    Init,

    /// <summary>Client begins a transaction.</summary>
    Begin,

    /// <summary>Client queues Value for Partition of Topic.</summary>
    Send,

    /// <summary>Client waits for its queued records.</summary>
    Flush,

    /// <summary>Client adds Group's offset Value of Partition of Topic to its transaction, as Member if set.</summary>
    Offsets,

    /// <summary>Client commits.</summary>
    Commit,

    /// <summary>Client aborts, without a flush.</summary>
    Abort,

    /// <summary>Returns Group's stable offset of Partition of Topic, or -1.</summary>
    Fetch,

    /// <summary>Returns the sorted committed values of Topic's Partitions, each read up to the value 0.</summary>
    Read,

    /// <summary>Member begins to join Group, whose name is its kind. The next step does not wait for that.</summary>
    Join,

    /// <summary>Member leaves Group.</summary>
    Leave,

    /// <summary>Waits until Group has Value members, which hold as many as Partitions.</summary>
    Settle,

    /// <summary>Deletes the empty Group.</summary>
    DeleteGroup,
}

/// <summary>One step of a <see cref="Sequence"/>. Whoever runs it puts a prefix of its own before each name.</summary>
internal sealed record Step(Operation Operation)
{
    /// <summary>Stands for a missing name, and for the result of a step that returns nothing.</summary>
    public const string None = "-";

    public string Client { get; init; } = None;

    public string Group { get; init; } = None;

    public string Member { get; init; } = None;

    public string Topic { get; init; } = None;

    public int Partition { get; init; }

    public int Partitions { get; init; }

    public int Value { get; init; }

    /// <summary>The right result.</summary>
    public string Expected { get; init; } = None;

    /// <summary>The form that Sequences.java reads.</summary>
    public override string ToString() =>
        $"{Operation} {Client} {Group} {Member} {Topic} {Partition} {Partitions} {Value}";
}
