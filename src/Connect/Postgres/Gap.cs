namespace Millrace.Connect.Postgres;

/// <summary>Changes that the connector can't get any more, or perhaps can't.</summary>
/// <param name="Name">What happened, in the words of logs and metrics: slot_dropped, table_readded ...</param>
/// <param name="Missing">What happened and what is missing, in a sentence.</param>
internal sealed record Gap(string Name, string Missing)
{
    /// <summary>The identities of the tables that are concerned; null for all.</summary>
    public IReadOnlyList<uint>? Tables { get; init; }

    /// <summary>The slot can't continue: only a new one can.</summary>
    public bool NeedsSlot { get; init; }

    public bool Concerns(TableDescription table) => Tables?.Contains(table.Oid) ?? true;

    public override string ToString() => $"{Name}: {Missing}";
}
