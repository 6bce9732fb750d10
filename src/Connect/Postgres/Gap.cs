namespace Millrace.Connect.Postgres;

/// <summary>Changes that the connector cannot get any more, or perhaps cannot.</summary>
/// <param name="Name">What happened, in the words of logs and metrics: slot_dropped, table_readded ...</param>
/// <param name="Missing">What happened and what is missing, in a sentence.</param>
internal sealed record Gap(string Name, string Missing)
{
    /// <summary>The OIDs of the tables that are concerned; null for all.</summary>
    public IReadOnlyList<uint>? Tables { get; init; }

    /// <summary>The slot cannot continue: only a new one can.</summary>
    public bool NeedsSlot { get; init; }

    public GapRisk Risk { get; init; }

    public bool Concerns(TableDescription table) => Tables?.Contains(table.Oid) ?? true;

    /// <summary>Whether the gap is only reported under that gap.policy: the stream goes on, and nothing is read again.
    /// </summary>
    public bool IsWarning(string policy) => Risk == GapRisk.Unlikely || (Risk == GapRisk.Possible && policy == "warn");

    public override string ToString() => $"{Name}: {Missing}";
}

internal enum GapRisk
{
    /// <summary>The slot or the publication still lacks something.</summary>
    Certain,

    /// <summary>The publication is as before, but lacked something for an unknown time.</summary>
    Possible,

    /// <summary>The publication is as before, and nothing shows that a change was left out.</summary>
    Unlikely,
}
