using System.Globalization;
using Millrace.Streams.Values;

namespace Millrace.Streams.Syntax;

public sealed partial class Parser
{
    /// <summary>Parses '10 seconds', '10' SECOND, 10 SECONDS or '1 02:30' DAY TO MINUTE.</summary>
    private Term ParseInterval(Position at)
    {
        var text = Current.Kind is TokenKind.String or TokenKind.Number ? Advance().Text : throw Unexpected("a length");
        return ParseIntervalFields(new Term(TermKind.String, text, at), at);
    }

    /// <summary>PostgreSQL writes INTERVAL '1' DAY as '1 day'::interval day.</summary>
    private Term WithIntervalFields(Term cast)
    {
        var isField =
            Current is { Kind: TokenKind.Word, Text: "year" or "month" or "day" or "hour" or "minute" or "second" };

        // Stored views of earlier releases can have such a word as a column's name.
        var mayBeAlias = isField && (Is(",", 1) || Is("from", 1));
        if (cast.Type != SqlType.Interval || !isField || mayBeAlias)
            return cast;
        return ParseIntervalFields(cast.Args[0].Kind == TermKind.String ? cast.Args[0] : cast, cast.At);
    }

    private Term ParseIntervalFields(Term value, Position at)
    {
        var type = SqlType.Interval;
        if (AcceptIntervalField() is { } first)
        {
            var isRange = Is("to") && (Is("hour", 1) || Is("minute", 1) || Is("second", 1) || Is("month", 1));
            var last = isRange && Accept("to") ? AcceptIntervalField()!.Value : first;
            if (last == TimeUnit.Second && Is("("))
                type = type with { Precision = InParentheses(() => ParseInteger(0, 6)) };
            if (value.Kind == TermKind.String)
                value = value with { Text = WithFields(value.Text, first, last, at).ToString() };
            else if (last != TimeUnit.Second)
                value = Term.Call("date_trunc", at, new Term(TermKind.String, $"{last}", at), value);
        }
        return new Term(TermKind.Cast, "cast", at, value) { Type = type };
    }

    private TimeUnit? AcceptIntervalField() => Current.Kind == TokenKind.Word && Current.Text.TrimEnd('s')
        is "millisecond" or "second" or "minute" or "hour" or "day" or "week" or "month" or "year"
        ? TimeUnits.Find(Advance().Text) : null;

    /// <summary>What is below the last field is dropped, but one number keeps its fraction, as in '1.5' HOUR.</summary>
    private static SqlInterval WithFields(string text, TimeUnit first, TimeUnit last, Position at)
    {
        try
        {
            var span = IntervalText.Parse(text, last, first == TimeUnit.Minute && last == TimeUnit.Second)
                ?? throw SqlText.Invalid(System.Text.Encoding.UTF8.GetBytes(text), SqlType.Interval);
            var isOneNumber = first == last && double.TryParse(text, CultureInfo.InvariantCulture, out _);
            return isOneNumber || last is <= TimeUnit.Second or TimeUnit.Week ? span : span.Truncate(last);
        }
        catch (SqlException e) when (e.Locate(at))
        {
            throw;
        }
    }
}
