namespace Millrace.Integration.Exactness;

/// <summary>What became of the cells that one source sent to one target.</summary>
internal sealed class CellCounts(string target)
{
    public int Equal { get; set; }

    public int Refused { get; set; }

    public int Different { get; set; }

    /// <summary>A line for each kind of cell that differs, and for each error of a refusal or of verify.</summary>
    public List<string> Faults { get; } = [];

    public void Add(ColumnCase column, IEnumerable<string> faults) =>
        Faults.AddRange(faults.Distinct().Select(fault => $"{target}, {column.Type}: {fault}"));

    public override string ToString() => $"{target}: {Equal} equal, {Refused} refused, {Different} differ";
}
