using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>What a statement takes and returns.</summary>
/// <param name="Columns">Null if it returns no rows.</param>
public sealed record SqlDescription(IReadOnlyList<SqlType> Parameters, IReadOnlyList<Column>? Columns);

/// <summary>The result of a statement. A query runs while <see cref="Batches"/> is enumerated, once.</summary>
/// <param name="Command">PostgreSQL's command tag, to which the caller adds the row count of a SELECT.</param>
/// <param name="Columns">Null if the statement returns no rows.</param>
public sealed record SqlResult(string Command, IReadOnlyList<Column>? Columns = null)
{
    /// <summary>Throws only <see cref="SqlException"/>. Disposing the enumerator ends the query.</summary>
    public IAsyncEnumerable<SqlBatch> Batches { get; init; } = AsyncEnumerable.Empty<SqlBatch>();

    /// <summary>Whether it is a subscription, which ends only when it is cancelled or fails.</summary>
    public bool IsEndless { get; init; }

    /// <summary>The indexes of the columns that identify a row of a subscription; null if there are none.</summary>
    public IReadOnlyList<int>? Key { get; init; }

    /// <summary>Gives a subscription's notices of doubtful inputs to a caller that reads the topic itself.</summary>
    public Action CheckInputs { get; init; } = () => { };

    /// <summary>Frees a query's moments if its rows are never enumerated. The session's end does that too.</summary>
    internal Action? Release { get; init; }

    public static SqlResult Of(string command, IReadOnlyList<Column> columns, IEnumerable<Datum[]> rows) =>
        new(command, columns) { Batches = new[] { new SqlBatch([.. rows]) }.ToAsyncEnumerable() };
}
