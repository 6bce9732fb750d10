using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Streams.Queries;

/// <summary>The databases behind the server's CDC connectors, reached with the connectors' own logins.</summary>
/// <exception cref="Values.SqlException">Any call, if the connector or its database cannot be reached.</exception>
public interface ICaptures
{
    /// <summary>Returns the chosen tables as they are now, and has the connector capture those that are new.</summary>
    Task<IReadOnlyList<CapturedTable>> TablesAsync(string connector, CancellationToken cancellation);

    /// <summary>Has the connector send every row of some tables again.</summary>
    Task ResyncAsync(string connector, IReadOnlyList<string> tables);

    /// <summary>Waits until the connector has written all that its database has committed so far.</summary>
    /// <param name="connector">Any source connector. For one that reads no database's log, it returns at once.</param>
    /// <param name="report">Receives what it is waiting for, if that takes long.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>Why it has stopped waiting before that; null if it has not.</returns>
    Task<string?> AwaitAsync(string connector, Action<string> report, CancellationToken cancellation);
}

/// <param name="FullName">Its name in the connector's signals.</param>
/// <param name="Name">The name without the schema, as unquoted SQL finds it.</param>
/// <param name="Row">The schema of its rows in change events.</param>
/// <param name="Key">The fields of its key; empty if it has none.</param>
public sealed record CapturedTable(string FullName, string Name, string Topic, Schema Row, IReadOnlyList<string> Key)
{
    /// <summary>Stays the same when it is renamed; null in a product whose tables have only names.</summary>
    public string? Id { get; init; }

    /// <summary>Its schema, or its database in a product without schemas.</summary>
    public string Schema { get; init; } = "";

    /// <summary>One for each field of the row, in their order; empty for a product without definitions.</summary>
    public IReadOnlyList<ColumnFacts> Columns { get; init; } = [];

    /// <summary>Why the connector cannot capture it; null if it does.</summary>
    public string? Obstacle { get; init; }

    /// <summary>Why its rows here may differ from the database's; null if nothing is known.</summary>
    public string? Warning { get; init; }

    /// <summary>The fields of each unique constraint that covers all rows at all times.</summary>
    public IReadOnlyList<IReadOnlyList<string>> UniqueKeys { get; init; } = [];
}

/// <summary>What CREATE SOURCE asks for. A class, because a record would print the password.</summary>
public sealed class CaptureOrder(string name, string url)
{
    public string Name => name;

    public string Url => url;

    /// <summary>Used if the URL has none.</summary>
    public string? Password { get; init; }

    /// <summary>As TABLE or SCHEMA.TABLE; empty for all.</summary>
    public IReadOnlyList<string> Tables { get; init; } = [];

    public IReadOnlyList<string> Except { get; init; } = [];

    public IReadOnlyList<string> Mask { get; init; } = [];

    public bool IgnoresCascades { get; init; }
}

/// <summary>A capture that has passed its checks.</summary>
/// <param name="Database">The URL without its login.</param>
/// <param name="IsShared">Whether the connector exists already, for a pipeline or another source.</param>
public sealed record PlannedCapture(string Connector, string Database, bool IsShared)
{
    public required IReadOnlyList<CapturedTable> Tables { get; init; }

    public DatabaseFacts? Facts { get; init; }

    public required IReadOnlyList<string> Warnings { get; init; }

    /// <summary>Creates the connector, or claims the one that exists.</summary>
    public required Func<Task> Start { get; init; }
}
