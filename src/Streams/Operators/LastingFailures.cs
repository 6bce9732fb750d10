using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Operators;

/// <summary>
/// The rows that a result lacks because an expression fails for them, and that a later change can retract. They are
/// logged with the query's state, so readers are warned for as long as such a row exists.
/// </summary>
internal sealed class LastingFailures
{
    /// <summary>An error can quote a value of any size, and every status repeats the error.</summary>
    private const int MaxErrorLength = 200;

    private readonly StateTable _table;

    public LastingFailures(StateTable table)
    {
        _table = table;
        for (var entries = new Cursor(table).Seek([]); table.PageCount > 0 && entries.MoveNext();)
            Count += entries.Count;
    }

    public long Count { get; private set; }

    /// <summary>The warning for readers; null if no row fails.</summary>
    public string? Warning
    {
        get
        {
            if (Count == 0)
                return null;
            var first = new Cursor(_table).Seek([]);
            first.MoveNext();
            return $"its result may be wrong, because it leaves out {Count} row(s) for which an expression fails: "
                + System.Text.Encoding.UTF8.GetString(ErrorIn(first.Value));
        }
    }

    public static TableLayout LayoutOf(QueryPlan plan) =>
        new("failed rows", ["hash of the SQLSTATE and the row, or a window's partition"], ["copies", "error"],
            Version: 1)
        {
            Id = OperatorContext.FailuresTable,
            Plan = TableLayout.HashOf(plan.Root),
        };

    /// <summary>The stored form of an error.</summary>
    public static byte[] Encode(SqlException error)
    {
        var message = error.Message.Length > MaxErrorLength ? $"{error.Message[..MaxErrorLength]}..." : error.Message;
        return System.Text.Encoding.UTF8.GetBytes($"{message} (SQLSTATE {error.State})");
    }

    /// <summary>Ignores the retraction of a row that failed under a release which did not store failures.</summary>
    /// <param name="error">Null keeps the stored error.</param>
    public void Add(ReadOnlySpan<byte> key, long copies, byte[]? error)
    {
        var stored = Count > 0 && _table.TryGet(key, out var value) ? value : [];
        copies = Math.Max(copies, stored.IsEmpty ? 0 : -new RowReader(stored).Long());
        if (copies == 0)
            return;
        _table.Add(key, copies, error ?? ErrorIn(stored));
        Count += copies;
    }

    public void Remove(ReadOnlySpan<byte> key) => Add(key, long.MinValue, null);

    /// <summary>Moves the entries of a table that has the same layout, and whose copies may be negative.</summary>
    public void TakeFrom(StateTable changes)
    {
        for (var entries = new Cursor(changes).Seek([]); entries.MoveNext(); entries.Delete())
            Add(entries.Key, entries.Count, entries.Count > 0 ? ErrorIn(entries.Value) : null);
    }

    private static byte[] ErrorIn(ReadOnlySpan<byte> value)
    {
        var reader = new RowReader(value);
        reader.Long();
        return reader.Rest.ToArray();
    }
}
