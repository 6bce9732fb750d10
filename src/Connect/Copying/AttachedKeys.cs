using System.Globalization;
using System.Text;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Copying;

/// <summary>
/// The keys within the bounds of attached partitions. A topic gets every change also while its copy is due,
/// so only these keys can differ. It may have too many of them, because a partition's truncate has no event. A key in
/// doubt counts as within, so a copy must read the whole table before it deletes any. Pure.
/// </summary>
internal sealed class AttachedKeys(string condition, List<AttachedKeys.Interval> intervals)
{
    /// <summary>Selects the partitions' rows in the source.</summary>
    public string Condition => condition;

    /// <summary>Returns null if the whole table is to be read.</summary>
    public static AttachedKeys? Of(string? bounds, DescribedTable table)
    {
        if (bounds is null || table.Creation is not { } creation)
            return null;
        var unmasked = creation.Table.Columns.Where(column => !column.IsMasked).Select(column => column.Name);
        return table.ParseBounds?.Invoke(bounds, [.. table.Key.Intersect(unmasked)]);
    }

    /// <summary>Whether a key in plain JSON is certain to belong to another partition.</summary>
    public bool Excludes(byte[]? key)
    {
        foreach (var (column, first, last) in intervals)
        {
            var value = Point.Of(Encoding.UTF8.GetString(JsonMembers.Find(key, column)).Trim('"'));
            if (!value.IsBefore(first) && !last.IsBefore(value))
                return false;
        }
        return true;
    }

    internal readonly record struct Interval(byte[] Column, Point First, Point Last);

    /// <summary>An integer or a time. A missing or unknown value has neither, and is not before or after any.</summary>
    internal readonly record struct Point(long? Number, long? Ticks)
    {
        public static Point Of(string text)
        {
            if (long.TryParse(text, CultureInfo.InvariantCulture, out var number))
                return new Point(number, null);
            return text is [>= '0' and <= '9', _, _, _, '-', ..] && DateTimeOffset.TryParse(
                text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var time)
                ? new Point(null, time.UtcTicks) : default;
        }

        public Point Previous() => new(Number - 1, Ticks - 1);

        public bool IsBefore(Point other) => Number < other.Number || Ticks < other.Ticks;
    }
}
