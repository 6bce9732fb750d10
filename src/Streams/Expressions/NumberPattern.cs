using System.Globalization;
using System.Numerics;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>A pattern of to_char and to_number for numbers, with the symbols of the locale C.</summary>
internal sealed partial class NumberPattern
{
    private const int RomanWidth = 15, MaxLength = 1000;

    private static readonly (int Value, string Letters)[] Numerals =
    [
        (1000, "M"), (900, "CM"), (500, "D"), (400, "CD"), (100, "C"), (90, "XC"), (50, "L"), (40, "XL"), (10, "X"),
        (9, "IX"), (5, "V"), (4, "IV"), (1, "I"),
    ];

    /// <summary>Each field in capitals, with "." for D and "," for G, or "" for a literal; and its spelling.</summary>
    private readonly List<(string Field, string Text)> _parts = [];

    /// <summary>The fields that are a digit or the point.</summary>
    private readonly string _places;
    private readonly int _wholeDigits;
    private readonly int _fractionDigits;

    /// <summary>The digits after V, by which a number is shifted.</summary>
    private readonly int _shift;

    /// <summary>Whether S stands before a digit of the whole part.</summary>
    private readonly bool _isSignFirst;

    /// <exception cref="SqlException">The pattern's fields contradict each other.</exception>
    public NumberPattern(string pattern)
    {
        foreach (var groups in Token().Matches(pattern).Select(match => match.Groups))
        {
            var field = groups["field"].Value.ToUpperInvariant();
            if (field.Length > 0)
                _parts.Add((field switch { "D" => ".", "G" => ",", _ => field }, groups["field"].Value));
            _parts.AddRange(groups["literal"].Captures.Select(literal => ("", literal.Value)));
        }

        // A point that no digit follows is not shown.
        if (Places(_parts).EndsWith('.'))
            _parts.RemoveAt(_parts.FindLastIndex(it => it.Field == "."));
        _places = Places(_parts);
        _wholeDigits = _places.Split('.')[0].Length;
        _fractionDigits = Math.Max(0, _places.Length - _wholeDigits - 1);
        _shift = Places(_parts.SkipWhile(it => it.Field != "V")).Length;
        _isSignFirst = Has("S") && Places(_parts.TakeWhile(it => it.Field != "S")).Length < _wholeDigits;
        var signs = _parts.Count(it => it.Field is "S" or "PR") + (Has("MI") || Has("PL") || Has("SG") ? 1 : 0);
        if (signs > 1 || _places.Count('.') + (Has("V") ? 1 : 0) > 1 || _places.Length > MaxLength)
            throw new SqlException(SqlState.SyntaxError,
                $"the number pattern has more than one sign or decimal point, or more than {MaxLength} digits");

        static string Places(IEnumerable<(string Field, string)> parts) =>
            string.Concat(parts.Select(it => it.Field).Where(field => field is "9" or "0" or "."));
    }

    /// <summary>Whether padding and trailing zeros are left out.</summary>
    private bool IsTrimmed => Has("FM");

    public static string Roman(int number)
    {
        var letters = new StringBuilder();
        foreach (var numeral in Numerals)
        {
            for (; number >= numeral.Value; number -= numeral.Value)
                letters.Append(numeral.Letters);
        }
        return letters.ToString();
    }

    /// <summary>The ending of an ordinal number, in the case of the suffix TH; nothing for another suffix.</summary>
    public static string Ordinal(string digits, string suffix)
    {
        var ending = digits is [.., '1', _] ? "th"
            : digits switch { [.., '1'] => "st", [.., '2'] => "nd", [.., '3'] => "rd", _ => "th" };
        return suffix switch { "th" => ending, "TH" => ending.ToUpperInvariant(), _ => "" };
    }

    public string Format(Numeric value)
    {
        if (Has("RN") || Has("EEEE"))
            return Has("RN") ? FormatRoman(value.Round(0).Unscaled) : FormatScientific(value);
        value = (value with { Unscaled = value.Unscaled * Numeric.Power(_shift) }).Round(_fractionDigits);
        var isNegative = value.Unscaled.Sign < 0;
        var shown = Shown(value.ToString().TrimStart('-'));
        var (before, after) = Signs(isNegative);
        var first = shown.AsSpan().IndexOfAnyExcept(' ');
        var text = new StringBuilder();
        var place = 0;
        foreach (var (field, spelling) in _parts)
        {
            if (field is "9" or "0" or ".")
            {
                text.Append(place == first ? before : "").Append(Unpadded(shown[place++]))
                    .Append(place == shown.Length ? after : "");
                continue;
            }
            text.Append(field switch
            {
                "" => spelling,
                "," => Unpadded(first >= 0 && place > first && shown[first..place] != "." ? ',' : ' '),
                "L" => " ",
                "MI" => Unpadded(isNegative ? '-' : ' '),
                "PL" => Unpadded(isNegative ? ' ' : '+'),
                "SG" => isNegative ? "-" : "+",
                "TH" when !isNegative && !shown.AsSpan().ContainsAny('.', '#') => Ordinal(shown, spelling),
                _ => "",
            });
        }
        return text.ToString();

        string Unpadded(char c) => c == ' ' && IsTrimmed ? "" : $"{c}";
    }

    /// <summary>Each field takes about one character, whatever that is, and only digits and signs count.</summary>
    /// <exception cref="SqlException">The text has no digit where the pattern has one.</exception>
    public Datum Parse(string text)
    {
        if (Has("RN") || Has("EEEE") || Has("V"))
            throw SqlException.Unsupported("RN, EEEE or V in a pattern of to_number");
        var number = "";
        var isNegative = false;
        var at = 0;
        foreach (var (field, _) in _parts.TakeWhile(_ => at < text.Length))
        {
            if (field is not ("9" or "0" or "."))
            {
                isNegative |= field is "MI" or "SG" && text[at] == '-';
                at += Skipped(field, text.AsSpan(at));
                continue;
            }
            at += text[at] == ' ' ? 1 : 0;
            if (number.Length == 0 && field != "." && text.AsSpan(at) is [('-' or '+' or '<') and var sign, ..]
                && (sign != '<' || Has("PR")))
                isNegative = text[at++] != '+';
            var next = at < text.Length ? text[at++] : ' ';
            var point = number.IndexOf('.');
            if (char.IsAsciiDigit(next) ? point < 0 || number.Length - point <= _fractionDigits
                : next == '.' && point < 0 && _places.Contains('.'))
                number += next;
            isNegative |= number.Length > 0 && (Has("S") ? text.AsSpan(at) is ['-', ..]
                : next == '-' && (Has("MI") || Has("PL") || Has("SG")));
        }
        return SqlText.Parse(isNegative ? $"-{number}" : number, SqlType.Numeric);
    }

    /// <summary>The characters that a field other than a digit takes from the start of a text.</summary>
    private static int Skipped(string field, ReadOnlySpan<char> text) => field switch
    {
        "" => 1,
        "," => text[0] == ',' ? 1 : 0,
        "MI" or "PL" or "SG" when text[0] is '-' or '+' => 1,
        "MI" or "PL" or "SG" or "L" => text[..1].ContainsAny("0123456789.,+-") ? 0 : 1,
        "TH" => text[..Math.Min(2, text.Length)].ContainsAny("0123456789.,+-") ? 0 : 2,
        _ => 0,
    };

    private bool Has(string field) => _parts.Exists(it => it.Field == field);

    /// <summary>The character for each place: a space for a zero that is not shown, and # if the number is too long.
    /// </summary>
    private string Shown(string digits)
    {
        if (digits.Split('.')[0].Length > _wholeDigits)
            return string.Concat(_places.Select(place => place == '.' ? '.' : '#'));
        var shown = digits.PadLeft(_places.Length).ToCharArray();
        var firstZero = _places.AsSpan(0, _wholeDigits).IndexOf('0');
        if (firstZero >= 0)
            shown.AsSpan(firstZero).Replace(' ', '0');
        for (var at = shown.Length - 1; IsTrimmed && at > _wholeDigits && shown[at] == '0' && _places[at] == '9'; at--)
            shown[at] = ' ';
        var hasFraction = _fractionDigits > 0 && shown[_wholeDigits + 1] != ' ';
        if (firstZero < 0 && digits[0] == '0' && hasFraction)
            shown[_wholeDigits - 1] = ' ';
        return new string(shown);
    }

    /// <summary>What directly precedes and follows the digits.</summary>
    private (string Before, string After) Signs(bool isNegative)
    {
        var blank = IsTrimmed ? "" : " ";
        if (Has("S"))
            return _isSignFirst ? (isNegative ? "-" : "+", "") : ("", isNegative ? "-" : "+");
        if (Has("PR"))
            return isNegative ? ("<", ">") : (blank, blank);
        return (Has("MI") || Has("SG") ? "" : isNegative ? "-" : blank, "");
    }

    private string FormatRoman(BigInteger number)
    {
        var letters = number >= 1 && number <= 3999 ? Roman((int)number) : new string('#', RomanWidth);
        return string.Concat(_parts.Select(part => part.Field switch
        {
            "" => part.Text,
            "RN" => (part.Text == "rn" ? letters.ToLowerInvariant() : letters).PadLeft(IsTrimmed ? 0 : RomanWidth),
            _ => "",
        }));
    }

    private string FormatScientific(Numeric value)
    {
        var exponent = value.Unscaled.IsZero ? 0 : value.Exponent - 1;
        var mantissa = new Numeric(value.Unscaled, value.Digits.Length - 1).Round(_fractionDigits);
        return string.Create(
            CultureInfo.InvariantCulture, $"{(value.Unscaled.Sign < 0 ? "" : " ")}{mantissa}e{exponent:+00;-00}");
    }

    [GeneratedRegex("""
        (?<field>EEEE|FM|MI|PL|PR|RN|SG|SP|TH|[BCDGLSV]|eeee|fm|mi|pl|pr|rn|sg|sp|th|[bcdglsv]|[90.,])
        |"(\\(?<literal>.)|(?<literal>[^"]))*"?|\\(?<literal>")|(?<literal>.)
        """, RegexOptions.IgnorePatternWhitespace | RegexOptions.Singleline)]
    private static partial Regex Token();
}
