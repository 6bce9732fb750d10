namespace Millrace.Connect.Cdc.Model;

/// <summary>The rows to read from a table. Keys are in the form of <see cref="ITableReader.KeyOf"/>.</summary>
internal sealed record TableQuery(SourceTable Table)
{
    /// <summary>The columns that order the rows; empty for a plain scan.</summary>
    public IReadOnlyList<string> OrderBy { get; init; } = [];

    public bool IsDescending { get; init; }

    /// <summary>Only rows with a higher key.</summary>
    public IReadOnlyList<string>? After { get; init; }

    /// <summary>Only rows with this key or a lower one.</summary>
    public IReadOnlyList<string>? UpTo { get; init; }

    public int? Limit { get; init; }

    /// <summary>
    /// Whether a copy reads them. Its filter needs the settings of our own sessions, and it may see later changes where
    /// a view would expire.
    /// </summary>
    public bool IsCopy { get; init; }

    /// <summary>A user's condition in the database's language.</summary>
    public string? Filter { get; init; }

    /// <summary>A user's query that gives the rows instead of the table; it comes without order and bounds.</summary>
    public string? Select { get; init; }
}

/// <summary>The result of a <see cref="TableQuery"/>. It streams, so a table need not fit in memory.</summary>
internal interface ITableReader : IAsyncDisposable
{
    /// <summary>The table's schema at the time of the query. It is used on other threads too.</summary>
    TableSchema Schema { get; }

    /// <summary>Whether it is already known that a row follows the one that was read last.</summary>
    bool HasNext => false;

    /// <summary>Fills the row, which is valid until the next call. Returns false after the last one.</summary>
    ValueTask<bool> ReadAsync(Row row, CancellationToken cancellation);

    /// <summary>A row's values in the query's OrderBy columns, as text that selects exactly these values.</summary>
    IReadOnlyList<string> KeyOf(Row row);
}

/// <summary>One table cannot be read, and the others can.</summary>
/// <param name="status">Debezium's status in notifications, such as NO_PRIMARY_KEY or SQL_EXCEPTION.</param>
/// <param name="problem">What failed.</param>
/// <param name="remedy">What to do.</param>
/// <param name="cause">The database's error.</param>
internal sealed class UnreadableTableException(string status, string problem, string remedy, Exception? cause = null)
    : Exception($"{problem}; {remedy}", cause)
{
    public string Status { get; } = status;

    public string Problem { get; } = problem;

    public string Remedy { get; } = remedy;

    /// <summary>Whether there is no such captured table, so that no repetition of the read can succeed.</summary>
    public bool IsMissing { get; private init; }

    /// <param name="lists">The properties that choose the tables.</param>
    public static UnreadableTableException Missing(string lists) =>
        new("UNKNOWN_SCHEMA", "the table does not exist or is not captured", $"check its name and {lists}")
        {
            IsMissing = true,
        };
}
