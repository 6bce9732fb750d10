using System.Globalization;
using System.Text;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>A pattern of Java's DateTimeFormatter with its default zone, as ksqlDB's functions take them.</summary>
internal sealed class JavaDatePattern
{
    /// <summary>Stands for the offset in a format of .NET, which has only one form of it.</summary>
    private const string OffsetMark = "\u0001";

    private const int MaxLength = 100;

    private readonly string _format;
    private readonly string[] _parsed;
    private readonly string _offset = "";
    private readonly SqlTimeZone _zone;

    /// <exception cref="SqlException">The pattern has a letter that is not supported, or the zone is unknown.
    /// </exception>
    public JavaDatePattern(string pattern, string zone)
    {
        _zone = SqlTimeZone.Parse(zone);
        var format = new StringBuilder("''");
        var isQuoted = false;
        for (var at = 0; at < pattern.Length;)
        {
            var c = pattern[at];
            var isApostrophe = pattern.AsSpan(at).StartsWith("''");
            var length = isQuoted || !char.IsAsciiLetter(c) ? 1 : pattern.Skip(at).TakeWhile(it => it == c).Count();
            if (isApostrophe)
                format.Append(@"\'");
            else if (c == '\'')
                isQuoted = !isQuoted;
            else if (isQuoted || !(char.IsAsciiLetter(c) || c is '[' or ']'))
                format.Append('\\').Append(c);
            else
                format.Append(FieldOf(c, length));
            if (!isQuoted && c is 'X' or 'x' or 'Z')
                _offset = new string(c, length);
            at += isApostrophe ? 2 : length;
        }
        _format = format.ToString();
        _parsed = Array.ConvertAll(["K", "zz"], it => _format.Replace(OffsetMark, it, StringComparison.Ordinal));
    }

    public string Format(long instant)
    {
        var local = _zone.LocalOf(instant);
        var offset = TimeSpan.FromMicroseconds(local - instant);
        var digits = _offset is "XXX" or "xxx" ? @"hh\:mm"
            : _offset is "X" or "x" && offset.Minutes == 0 ? "hh" : "hhmm";
        var shown = offset == TimeSpan.Zero && _offset is ['X', ..] ? "Z"
            : (offset < TimeSpan.Zero ? "-" : "+") + offset.ToString(digits, CultureInfo.InvariantCulture);
        return Times.ToDateTime(local).ToString(_format, CultureInfo.InvariantCulture)
            .Replace(OffsetMark, shown, StringComparison.Ordinal);
    }

    /// <exception cref="SqlException">The text does not match.</exception>
    public long Parse(string text) => TryParse(text)
        ?? throw new SqlException(SqlState.InvalidDateTime, "the text does not match the pattern of the time");

    /// <summary>Parses the longest start of a text that matches, as SimpleDateFormat does.</summary>
    public long? TryParseStart(string text) => Enumerable.Range(1, Math.Min(text.Length, MaxLength)).Reverse()
        .Select(length => TryParse(text[..length])).FirstOrDefault(time => time is not null);

    public long? TryParse(string text)
    {
        const DateTimeStyles Styles = DateTimeStyles.AdjustToUniversal | DateTimeStyles.NoCurrentDateDefault;
        if (_offset.Length > 0 && text.EndsWith('z'))
            text = text[..^1] + "Z";
        if (!DateTime.TryParseExact(text, _parsed, CultureInfo.InvariantCulture, Styles, out var time))
            return null;
        if (!_format.Contains("yy", StringComparison.Ordinal))
            time = time.AddYears(DateTime.UnixEpoch.Year - time.Year);
        return time.Kind == DateTimeKind.Utc ? Times.Of(time) : _zone.InstantOf(Times.Of(time));
    }

    private static string FieldOf(char letter, int length) => (letter, length) switch
    {
        ('y' or 'u', 2 or 4) => new string('y', length),
        ('M', <= 4) or ('d' or 'H' or 'h' or 'm' or 's', <= 2) => new string(letter, length),
        ('S', <= 7) => new string('f', length),
        ('E', <= 4) => length == 4 ? "dddd" : "ddd",
        ('a', 1) => "tt",
        ('X' or 'x' or 'Z', <= 3) => OffsetMark,
        _ => throw SqlException.Unsupported($"{new string(letter, length)} in the pattern of a time",
            hint: "The letters y, M, d, E, H, h, a, m, s, S, X, x and Z are."),
    };
}
