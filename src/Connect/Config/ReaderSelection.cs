using Millrace.Schemas.Tables;

namespace Millrace.Connect.Config;

/// <summary>Marks a capture's configuration that has the tables and masks of one of its readers.</summary>
/// <param name="Reader">The pipeline's name in commands.</param>
/// <param name="Selects">Whether the reader takes the table of a full name. Thread-safe.</param>
internal sealed record ReaderSelection(string Reader, Func<string, bool> Selects)
{
    /// <summary>Whether the reader applies its masks to the journal. If not, it has only the capture's.</summary>
    public bool HidesColumns { get; init; }

    /// <summary>No list has a parked table's name. The reader keeps the table if it takes it under both real names.
    /// </summary>
    public bool Takes(TableDefinition table) =>
        table.Parked is { } rename ? Selects(rename.From) && Selects(rename.To) : Selects(table.FullName);
}
