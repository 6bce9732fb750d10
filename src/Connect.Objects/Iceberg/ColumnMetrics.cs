using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>
/// The statistics of a top-level column in a data file, by which readers skip the file. A bound has Iceberg's binary
/// form of a single value, and is null if there is none.
/// </summary>
internal sealed record ColumnMetrics(int Id, long Nulls)
{
    public const string Prefix = "write.metadata.metrics.";
    private const int DefaultLength = 16, DefaultColumns = 100;

    /// <summary>Null unless the column has floats.</summary>
    public long? NaNs { get; private init; }

    public byte[]? Lower { get; private init; }

    public byte[]? Upper { get; private init; }

    /// <param name="properties">The table's properties, which may keep a column's values out of its manifests.</param>
    public static List<ColumnMetrics> AllOf(
        Column root, List<Value> rows, IReadOnlyDictionary<string, string> properties)
    {
        var all = new List<ColumnMetrics>();
        var cells = new List<Value>(rows.Count);
        foreach (var (at, column) in root.Children.Index())
        {
            var mode = (ChosenModeOf(column, properties, Prefix)
                ?? (at < DefaultColumns ? DefaultModeOf(column) : "none")).ToLowerInvariant();
            if (mode == "none" || column.Children.Length > 0)
                continue;
            cells.Clear();
            cells.AddRange(rows.Select(row => row.At(at)).Where(cell => !cell.IsNull));
            var metrics = new ColumnMetrics(column.Id, rows.Count - cells.Count);
            if (column.Kind == LogicalKind.Float)
                metrics = metrics with { NaNs = cells.RemoveAll(cell => double.IsNaN(cell.AsDouble)) };
            var length = LengthOf(mode);
            all.Add(cells.Count == 0 || length <= 0 ? metrics : metrics with
            {
                Lower = BoundOf(column, cells, length, isUpper: false),
                Upper = BoundOf(column, cells, length, isUpper: true),
            });
        }
        return all;
    }

    /// <summary>The mode that the user has chosen for a column; null if there is none.</summary>
    /// <param name="prefix">How the names of the properties with modes begin.</param>
    public static string? ChosenModeOf(Column column, IReadOnlyDictionary<string, string> properties, string prefix) =>
        properties.GetValueOrDefault($"{prefix}column.{column.Name}")
        ?? properties.GetValueOrDefault(prefix + "default");

    /// <summary>Once a column is widened, pyiceberg fails on its narrow bounds, which old snapshots keep.</summary>
    public static bool LacksDefaultBounds(Column column) =>
        column is { Kind: LogicalKind.Integer or LogicalKind.Float, Type.Bits: 32 };

    private static string DefaultModeOf(Column column) =>
        LacksDefaultBounds(column) ? "counts" : $"truncate({DefaultLength})";

    /// <summary>The most characters of a bound; 0 for a mode without bounds.</summary>
    private static int LengthOf(string mode) => mode.Split('(', ')') switch
    {
        ["full"] => int.MaxValue,
        ["truncate", var digits, ""] when int.TryParse(digits, out var length) => length,
        _ => 0,
    };

    /// <summary>A UUID gets no bounds, because readers disagree about its order.</summary>
    private static byte[]? BoundOf(Column column, List<Value> cells, int length, bool isUpper)
    {
        return column.Kind switch
        {
            LogicalKind.Boolean => LittleEndian(Extreme(cell => cell.AsBoolean ? 1L : 0L), size: 1),
            LogicalKind.Date => LittleEndian(Extreme(cell => (int)cell.AsInt64), size: 4),
            LogicalKind.Integer when column.Type.Bits == 32 => LittleEndian(Extreme(cell => cell.AsInt64), size: 4),
            LogicalKind.Integer or LogicalKind.Time or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp =>
                LittleEndian(Extreme(cell => cell.AsInt64), size: 8),
            LogicalKind.Float when column.Type.Bits == 32 =>
                LittleEndian(BitConverter.SingleToInt32Bits(Extreme(cell => (float)cell.AsDouble)), size: 4),
            LogicalKind.Float => LittleEndian(BitConverter.DoubleToInt64Bits(Extreme(cell => cell.AsDouble)), size: 8),
            LogicalKind.Decimal when column.IsWideDecimal =>
                BigEndian(Extreme(cell => BinaryPrimitives.ReadInt128BigEndian(cell.AsBytes.Span))),
            LogicalKind.Decimal => BigEndian(Extreme(cell => cell.AsInt64)),
            LogicalKind.String => BoundOfTexts(cells, length, isUpper),
            _ => null,
        };

        // Min and Max put -0.0 before 0.0, as Iceberg does.
        T Extreme<T>(Func<Value, T> read) where T : INumber<T> =>
            cells.Select(read).Aggregate((best, next) => isUpper ? T.Max(best, next) : T.Min(best, next));
    }

    /// <summary>A shortened upper bound ends with a higher character, so that it stays above its text.</summary>
    private static byte[]? BoundOfTexts(List<Value> cells, int length, bool isUpper)
    {
        var extreme = cells.Select(cell => cell.Utf8)
            .Aggregate((best, next) => (next.Span.SequenceCompareTo(best.Span) > 0) == isUpper ? next : best);
        var runes = Encoding.UTF8.GetString(extreme.Span).EnumerateRunes().Take(length).ToList();
        if (isUpper && runes.Sum(rune => rune.Utf8SequenceLength) < extreme.Length)
        {
            var last = runes.FindLastIndex(rune => Rune.IsValid(rune.Value + 1));
            if (last < 0)
                return null;
            runes = [.. runes.Take(last), new Rune(runes[last].Value + 1)];
        }
        return Encoding.UTF8.GetBytes(string.Concat(runes.Select(rune => rune.ToString())));
    }

    private static byte[] LittleEndian(long number, int size)
    {
        var bytes = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        return bytes[..size];
    }

    private static byte[] BigEndian(BigInteger unscaled) => unscaled.ToByteArray(isBigEndian: true);
}
