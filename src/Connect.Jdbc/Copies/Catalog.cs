using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;

namespace Millrace.Connect.Jdbc.Copies;

/// <summary>Reads the definitions of one database's tables.</summary>
internal abstract class Catalog(Database database) : IAsyncDisposable
{
    public Database Database => database;

    public abstract Task<List<CatalogTable>> TablesAsync(CancellationToken cancellation);

    /// <summary>Reads what another product can have of each table, by the tables' full names.</summary>
    public abstract Task<Dictionary<string, TableOutline>> OutlinesAsync(
        IReadOnlyList<CatalogTable> tables, CancellationToken cancellation);

    /// <summary>The schema of the tables that come from another product; null where names have none.</summary>
    public virtual Task<string?> DefaultSchemaAsync(CancellationToken cancellation) => Task.FromResult<string?>(null);

    /// <summary>The statements for the schemas, types, sequences and functions that tables need and a target lacks.
    /// </summary>
    public virtual Task<List<string>> PrerequisitesAsync(
        IReadOnlyList<CatalogTable> tables, Catalog target, CancellationToken cancellation) =>
        Task.FromResult<List<string>>([]);

    /// <param name="other">A catalog of the same product.</param>
    public abstract Task<bool> IsSameDatabaseAsync(Catalog other, CancellationToken cancellation);

    /// <summary>Moves each counter of this database to that of a source, and returns how many there are.</summary>
    public abstract Task<int> AdvanceAsync(
        Catalog source, IReadOnlyList<CatalogTable> tables, CancellationToken cancellation);

    /// <summary>The value that a counted column gets next; null if the column has no counter.</summary>
    public abstract Task<decimal?> NextValueAsync(TableName table, string column, CancellationToken cancellation);

    /// <summary>Sets the counter of a column that has one.</summary>
    public abstract Task SetNextValueAsync(
        TableName table, string column, decimal next, CancellationToken cancellation);

    /// <summary>Names the privileges for new tables that the user lacks, where DDL cannot be tried and rolled back.
    /// </summary>
    public virtual Task<Finding?> CheckPrivilegesAsync(CancellationToken cancellation) =>
        Task.FromResult<Finding?>(null);

    /// <summary>Whether a statement failed because its index or constraint exists.</summary>
    public abstract bool IsDuplicate(Exception? cause);

    public ValueTask DisposeAsync() => database.DisposeAsync();
}

/// <param name="Name">In PostgreSQL with its schema. In MySQL without one, as the target has it.</param>
/// <param name="FullName">As the source connector names it.</param>
internal sealed record CatalogTable(TableName Name, string FullName)
{
    public long EstimatedRows { get; init; }

    /// <summary>The columns of the records' key, in the order of their index; empty if the table has none.</summary>
    public IReadOnlyList<string> Key { get; init; } = [];

    /// <summary>Why the table cannot be copied; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>The PostgreSQL extension that creates the table; null for a user's table.</summary>
    public string? Extension { get; init; }

    /// <summary>The statements that create the table with its key and partitions.</summary>
    public List<string> Create { get; } = [];

    /// <summary>Its other indexes and its constraints.</summary>
    public List<TablePart> Parts { get; } = [];
}

/// <param name="Sql">The statement that adds it.</param>
/// <param name="Refuses">Whether it can refuse a row, as anything but a plain index can.</param>
/// <param name="References">The full name of a foreign key's table.</param>
internal sealed record TablePart(string Sql, bool Refuses, string? References = null);
