using Millrace.Schemas.Tables;

namespace Millrace.Connect.Postgres.Migrations;

/// <summary>A table as the catalog has it, or as the published migrations have left it. Immutable.</summary>
/// <param name="State">Its columns have their attnum as id.</param>
/// <param name="Columns">What else identifies each of those columns, in their order.</param>
internal sealed record TrackedTable(uint Oid, TableDefinition State, IReadOnlyList<TrackedColumn> Columns)
{
    /// <summary>The files of the table or its partitions, which change when its rows are rewritten.</summary>
    public string? Files { get; init; }

    /// <summary>The highest number that a column ever had.</summary>
    public int LastNumber { get; init; }

    /// <summary>Changes with the catalog's rows for the table; null if this is not what the catalog had.</summary>
    public string? Fingerprint { get; init; }

    /// <summary>Whether constraints and indexes of the catalog are still to be published.</summary>
    public bool IsLoose { get; init; }

    /// <summary>Whether the columns' numbers were inferred, because the catalog was ahead of the stream.</summary>
    public bool IsInferred { get; init; }

    /// <summary>
    /// Whether the key is a new one from the catalog, which the stream's rows may not have yet. Under REPLICA IDENTITY
    /// FULL, a Relation message does not show the key.
    /// </summary>
    public bool IsKeyAhead { get; init; }

    public TrackedColumn? Find(int number) => Columns.FirstOrDefault(column => column.Number == number);

    /// <summary>Whether rows with these columns have the table's name and shape.</summary>
    public bool Fits(string fullName, IEnumerable<(string Name, uint TypeOid, int TypMod)> columns) =>
        State.FullName == fullName && HasColumns(columns);

    /// <summary>Generated columns are left out, because only some servers send them.</summary>
    public bool HasColumns(IEnumerable<(string Name, uint TypeOid, int TypMod)> columns) =>
        State.Columns.Zip(Columns).Where(it => it.First.Generated is null)
            .Select(it => (it.First.Name, it.Second.TypeOid, it.Second.TypMod))
            .SequenceEqual(columns.Where(column => !IsGenerated(column.Name)));

    public bool IsGenerated(string column) => State.Columns.Any(it => it.Name == column && it.Generated is not null);
}

/// <param name="Number">The attnum, which is never reused within the table.</param>
/// <param name="Stamp">The transaction that last changed the column's catalog row.</param>
internal sealed record TrackedColumn(int Number, uint TypeOid, int TypMod, uint Stamp);
