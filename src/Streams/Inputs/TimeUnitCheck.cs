using Millrace.Streams.Formats;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Inputs;

/// <summary>
/// Notices a column whose numbers are read in a unit that is a thousand times too small: milliseconds as microseconds,
/// or seconds as milliseconds. Its timestamps then fall into the first weeks of 1970, and its times into the first
/// minutes of the day. A unit that is too large needs no check, because its values are out of range and are dropped.
/// </summary>
internal sealed class TimeUnitCheck(Relation relation)
{
    /// <summary>
    /// After a value that proves the unit, so many suspicious values in a row are tolerated. As many more make the
    /// suspicion last, because a producer's correction leaves its earlier rows wrong.
    /// </summary>
    public const int Tolerance = 100;

    private const long Factor = 1000;

    // What the starts of these years are read as in the smaller unit.
    private const long Year1990 = 631_152_000 * Times.Second / Factor, Year2100 = 4_102_444_800 * Times.Second / Factor;
    private const long Year10000 = 253_402_300_800 * Times.Second / Factor;

    private readonly int[] _timeColumns =
        [.. relation.Columns.Index().Where(it => RowFields.HasTimeUnit(it.Item.Type)).Select(it => it.Index)];

    /// <summary>For each column, a score that is positive while its unit is in doubt.</summary>
    private readonly int[] _doubts = new int[relation.Columns.Count];

    /// <summary>The first column whose unit is in doubt; null if there is none.</summary>
    public Column? Suspect => Suspects.FirstOrDefault();

    /// <summary>The same without the columns of type time, whose small values may be durations.</summary>
    public Column? SuspectTimestamp => Suspects.FirstOrDefault(column => column.Type.IsTimestamp);

    private IEnumerable<Column> Suspects =>
        _timeColumns.Where(index => _doubts[index] > 0).Select(index => relation.Columns[index]);

    /// <summary>Returns the scores that are not zero, by column.</summary>
    public Dictionary<string, int> Save() => _timeColumns.Where(index => _doubts[index] != 0)
        .ToDictionary(index => relation.Columns[index].Name, index => _doubts[index]);

    public void Restore(Dictionary<string, int> saved)
    {
        foreach (var index in _timeColumns)
            _doubts[index] = saved.GetValueOrDefault(relation.Columns[index].Name);
    }

    /// <param name="counted">The row's <see cref="RowFields.CountedTimes"/>.</param>
    public void Add(Datum[] row, ulong counted)
    {
        foreach (var index in _timeColumns)
        {
            if ((counted & RowFields.BitOf(index)) == 0 || row[index].Kind != DatumKind.Long
                || !Times.IsFinite(row[index].Long) || _doubts[index] >= Tolerance)
                continue;
            var micros = row[index].Long;
            var isTimeOfDay = relation.Columns[index].Type.Kind == TypeKind.Time;
            var provesUnit = Math.Abs(micros) > (isTimeOfDay ? Times.Day / Factor : Year10000);
            var isSuspicious = isTimeOfDay ? micros >= Times.Hour / Factor : micros is >= Year1990 and < Year2100;
            if (provesUnit)
                _doubts[index] = -Tolerance;
            else if (isSuspicious)
                _doubts[index]++;
        }
    }
}
