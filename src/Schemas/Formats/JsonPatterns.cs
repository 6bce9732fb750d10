using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Base;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Compiles the regular expressions of a JSON Schema for the engine that matches in linear time. One that needs
/// backtracking, such as a lookahead or a large count, gets a time limit instead.
/// </summary>
internal static partial class JsonPatterns
{
    /// <summary>Bounds one match, and in <see cref="JsonValues"/> all matches of a value that backtrack.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Unicode's long names of the general categories, which ECMA-262 allows and .NET does not.</summary>
    private static readonly Dictionary<string, string> Categories = """
        Letter=L Uppercase_Letter=Lu Lowercase_Letter=Ll Titlecase_Letter=Lt Modifier_Letter=Lm Other_Letter=Lo Mark=M
        Combining_Mark=M Nonspacing_Mark=Mn Spacing_Mark=Mc Enclosing_Mark=Me Number=N Decimal_Number=Nd digit=Nd
        Letter_Number=Nl Other_Number=No Punctuation=P punct=P Connector_Punctuation=Pc Dash_Punctuation=Pd
        Open_Punctuation=Ps Close_Punctuation=Pe Initial_Punctuation=Pi Final_Punctuation=Pf Other_Punctuation=Po
        Symbol=S Math_Symbol=Sm Currency_Symbol=Sc Modifier_Symbol=Sk Other_Symbol=So Separator=Z Space_Separator=Zs
        Line_Separator=Zl Paragraph_Separator=Zp Other=C Control=Cc cntrl=Cc Format=Cf Surrogate=Cs Private_Use=Co
        Unassigned=Cn ASCII=IsBasicLatin
        """.Split(' ', '\n').Select(pair => pair.Trim().Split('=')).ToDictionary(pair => pair[0], pair => pair[1]);

    /// <summary>Java's POSIX classes, which Confluent's validators take, and classes of several categories.</summary>
    public static readonly Dictionary<string, string> Ranges = new()
    {
        ["Alpha"] = "a-zA-Z",
        ["Alnum"] = "a-zA-Z0-9",
        ["Digit"] = "0-9",
        ["XDigit"] = "0-9a-fA-F",
        ["Lower"] = "a-z",
        ["Upper"] = "A-Z",
        ["Punct"] = @"!-/:-@\[-`{-~",
        ["Graph"] = "!-~",
        ["Print"] = " -~",
        ["Blank"] = @" \t",
        ["Space"] = @" \t-\r",
        ["Cntrl"] = @"\x00-\x1F\x7F",
        ["Any"] = @"\s\S",
        ["LC"] = @"\p{Lu}\p{Ll}\p{Lt}",
        ["Cased_Letter"] = @"\p{Lu}\p{Ll}\p{Lt}",
    };

    /// <summary>Returns the expression if it is valid, and the reason if a new schema may not have it.</summary>
    /// <param name="pattern">The pattern in ECMA-262's syntax.</param>
    /// <param name="isLinear">False to save the memory of the linear engine.</param>
    public static (Regex? Regex, string? Problem) Compile(string pattern, bool isLinear)
    {
        var translated = Translate(pattern);
        var isTooLong = pattern.Length > SchemaLimits.MaxNameLength;
        try
        {
            var regex = (isLinear && !isTooLong ? Linear(translated) : null)
                ?? new Regex(translated, RegexOptions.CultureInvariant, Timeout);
            return (regex, isTooLong ? $"is longer than {SchemaLimits.MaxNameLength} characters"
                : PatternAmbiguity.IsExponential(translated)
                    ? "backtracks: its repetition can match one text in many ways. Make the alternatives distinct"
                : null);
        }
        catch (RegexParseException invalid)
        {
            return (null, $"is not a regular expression ({invalid.Error})");
        }
    }

    private static Regex? Linear(string pattern)
    {
        try
        {
            return LinearRegex.Compile(pattern, RegexOptions.CultureInvariant, Timeout);
        }
        catch (NotSupportedException)
        {
            return null;
        }
    }

    /// <summary>In ECMA-262 \d and \w are ASCII, and $ does not match before a final line break.</summary>
    private static string Translate(string pattern)
    {
        var isInClass = false;
        return Piece().Replace(pattern, piece =>
        {
            if (piece.Value == "[^]" && !isInClass)
                return @"[\s\S]";
            isInClass = piece.Value == "[" || (isInClass && piece.Value is not ("]" or "[^]"));
            return piece.Value switch
            {
                @"\d" => isInClass ? "0-9" : "[0-9]",
                @"\w" => isInClass ? "a-zA-Z0-9_" : "[a-zA-Z0-9_]",
                @"\w-" => isInClass ? @"a-zA-Z0-9_\-" : "[a-zA-Z0-9_]-",
                @"\D" when !isInClass => "[^0-9]",
                @"\W" when !isInClass => "[^a-zA-Z0-9_]",
                @"\_" => "_",
                "$" when !isInClass => @"\z",
                ['\\', 'p' or 'P', '{', ..] => Property(piece.Value[1], piece.Groups["name"].Value, isInClass),
                ['\\', 'u', '{', .. var digits, '}'] => CodePoint(digits, isInClass) ?? piece.Value,
                var other => other,
            };
        });
    }

    private static string Property(char letter, string name, bool isInClass)
    {
        var isNegated = letter == 'P';
        if (!Ranges.TryGetValue(name, out var range) || (isNegated && isInClass))
            return $@"\{letter}{{{Categories.GetValueOrDefault(name, name)}}}";
        return isInClass ? range : $"[{(isNegated ? "^" : "")}{range}]";
    }

    /// <summary>Returns null for a character that is two UTF-16 units, which a class of .NET cannot hold.</summary>
    private static string? CodePoint(string digits, bool isInClass)
    {
        if (!Rune.TryCreate(int.Parse(digits, NumberStyles.HexNumber, CultureInfo.InvariantCulture), out var rune))
            return null;
        return rune.IsBmp ? $@"\u{rune.Value:X4}" : isInClass ? null : $"(?:{rune})";
    }

    [GeneratedRegex(
        @"\\w-|\\[pP]\{(?:gc=|General_Category=)?(?<name>\w+)\}|\\u\{[0-9a-fA-F]{1,6}\}|\\.|\[\^\]|[\[\]$]",
        RegexOptions.Singleline)]
    private static partial Regex Piece();
}
