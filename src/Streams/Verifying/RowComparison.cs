using System.Globalization;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Values;

namespace Millrace.Streams.Verifying;

/// <summary>The difference of two multisets of rows, in a table that spills to disk. Numbers count by value.</summary>
/// <param name="roundsFloats">Whether to ignore the last digits, which depend on the order of a sum.</param>
internal sealed class RowComparison(IReadOnlyList<Column> columns, StateTable surplus, bool roundsFloats)
{
    private const int MaxShown = 200;

    private readonly RowWriter _row = new();
    private readonly Eval _trimmed = Expr.Column(0, SqlType.Numeric, "").AsKey().Compile();

    /// <param name="copies">Negative for the other side.</param>
    public void Add(Datum[] row, long copies)
    {
        Functions.BeginRow();
        _row.Reset();
        for (var i = 0; i < columns.Count; i++)
            _row.Value(Normal(row[i], columns[i].Type));
        surplus.Add(_row.Span, copies);
    }

    /// <summary>Counts the rows that only this side has, and those that it lacks.</summary>
    /// <param name="show">Gets a line for each of the first ones.</param>
    public (long Extra, long Missing) Count(int maxShown, Action<string> show)
    {
        var extra = 0L;
        var missing = 0L;
        foreach (var (row, copies) in Differences())
        {
            if (extra + missing < maxShown)
                show($"only {(copies > 0 ? "here" : "in the database")}: ({Describe(row)})");
            extra += Math.Max(0, copies);
            missing += Math.Max(0, -copies);
        }
        return (extra, missing);
    }

    /// <summary>The rows of which one side has more copies, in the order of their values.</summary>
    public IEnumerable<(Datum[] Row, long Copies)> Differences()
    {
        var row = new Datum[columns.Count];
        for (var cursor = new Cursor(surplus).Seek([]); cursor.MoveNext();)
        {
            new RowReader(cursor.Key).Values(row);
            yield return (row, cursor.Count);
        }
    }

    public string Describe(Datum[] row) => string.Join(", ", columns.Select((column, i) =>
        (SqlText.Format(row[i], column.Type) ?? "NULL") is var text && text.Length > MaxShown
            ? $"{text[..MaxShown]}..." : text));

    private Datum Normal(Datum value, SqlType type) => value.IsNull ? value : type.Kind switch
    {
        TypeKind.Numeric => _trimmed([value]),
        TypeKind.Real or TypeKind.Double when roundsFloats => Datum.Of(double.Parse(
            value.Double.ToString(type.Kind == TypeKind.Real ? "G4" : "G10", CultureInfo.InvariantCulture),
            CultureInfo.InvariantCulture)),
        TypeKind.Interval => Datum.Of(value.Long),
        TypeKind.Array => Datum.Of(Array.ConvertAll(value.Items, item => Normal(item, type.Element!))),
        _ => value,
    };
}
