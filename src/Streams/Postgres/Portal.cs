using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>A parsed statement.</summary>
/// <param name="Text">The text that the client sent, to which the places of errors refer.</param>
/// <param name="Command">Null for an empty text.</param>
internal sealed record Prepared(string Text, PgCommand? Command)
{
    /// <summary>What the client has been told; null in a simple query, which describes the result that it gets.
    /// </summary>
    public SqlDescription? Description { get; init; }

    public IReadOnlyList<PgType> ParameterTypes { get; init; } = [];

    /// <summary>The types of the description's columns.</summary>
    public IReadOnlyList<PgType>? ColumnTypes { get; init; }
}

/// <summary>A statement with its parameters, and then its running query, of which it holds at most one batch.</summary>
internal sealed class Portal(Prepared prepared, IReadOnlyList<SqlParameter> parameters, CancellationToken closing)
    : IAsyncDisposable
{
    private IAsyncEnumerator<SqlBatch>? _batches;
    private IReadOnlyList<Datum[]> _rows = [];
    private int _next;

    public Prepared Prepared => prepared;

    public IReadOnlyList<SqlParameter> Parameters => parameters;

    public CancellationTokenSource Cancellation { get; } = CancellationTokenSource.CreateLinkedTokenSource(closing);

    /// <summary>Whether results are binary: nothing, one value for all columns, or one for each.</summary>
    public IReadOnlyList<bool> Formats { get; init; } = [];

    /// <summary>Whether DECLARE has opened it.</summary>
    public bool IsCursor { get; init; }

    /// <summary>Whether it outlasts the transaction.</summary>
    public bool Holds { get; init; }

    /// <summary>Null until the statement is executed.</summary>
    public SqlResult? Result { get; set; }

    /// <summary>The types of the result's columns.</summary>
    public IReadOnlyList<PgType> ColumnTypes { get; set; } = [];

    public bool HasFailed { get; set; }

    /// <summary>The rows that a FETCH has returned, if the client takes them in parts.</summary>
    public long Fetched { get; set; }

    public bool HasRow => _next < _rows.Count;

    public static bool IsBinary(IReadOnlyList<bool> formats, int index) =>
        formats.Count == 1 ? formats[0] : index < formats.Count && formats[index];

    public Datum[] Take() => _rows[_next++];

    /// <summary>Gets the next batch, which may be empty. Returns false at the end of the result.</summary>
    public async Task<bool> FillAsync()
    {
        _batches ??= Result!.Batches.GetAsyncEnumerator(Cancellation.Token);
        var hasMore = await _batches.MoveNextAsync();
        _rows = hasMore ? _batches.Current.Rows : [];
        _next = 0;
        return hasMore;
    }

    public async ValueTask DisposeAsync()
    {
        if (_batches is not null)
            await _batches.DisposeAsync();
        Result?.Release?.Invoke();
        Cancellation.Dispose();
    }
}
