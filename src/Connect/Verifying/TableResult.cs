namespace Millrace.Connect.Verifying;

/// <summary>What a comparison has found in one table or topic. Owned by one task.</summary>
internal class TableResult(string name)
{
    public string Name => name;

    /// <summary>The differences, problems and notes for the user.</summary>
    public List<string> Lines { get; } = [];

    public long Rows { get; set; }

    public long Different { get; set; }

    /// <summary>Of <see cref="Different"/>, the keys that only the copy has.</summary>
    public long Surplus { get; set; }

    /// <summary>The copy's rows that no compared key has led to.</summary>
    public long Extra { get; set; }

    /// <summary>The keys that differed, but never stood still long enough to be judged.</summary>
    public long Changing { get; set; }

    /// <summary>The unchanged values of which no record has the earlier value.</summary>
    public long Unknown { get; set; }

    public long Repaired { get; set; }

    /// <summary>0 only if all was compared, and is equal.</summary>
    public long Wrong => Different + Extra + Problems;

    /// <summary>The differences of the definitions, and what could not be compared.</summary>
    public long Problems { get; set; }

    /// <summary>Of <see cref="Problems"/>, those that are differences.</summary>
    public long Mismatches { get; set; }

    /// <summary>Whether the copy is known to lack a row or column of the original, or to have other values.</summary>
    public bool Differs => Different - Surplus + Mismatches > 0;

    public bool HasExtraRows => Extra + Surplus > 0;

    public void AddProblem(string line)
    {
        Lines.Add(line);
        Problems++;
    }

    /// <param name="isOfSource">Whether the original is a database's table, and not a topic.</param>
    public string Summary(bool isOfSource) =>
        $"{Name}: {Rows} {(isOfSource ? "rows of the source" : "keys")}, {Different} differ"
        + (Repaired == 0 ? "" : $"; {Repaired} repaired")
        + (Extra == 0 ? "" : $"; the target has {Extra} rows that are not in the {(isOfSource ? "source" : "topic")}")
        + (Changing == 0 ? "" : $"; {Changing} changed during the comparison")
        + (Unknown == 0 ? "" : $"; {Unknown} unchanged values are in no record, so only --source can compare them");
}
