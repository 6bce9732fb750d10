using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Mongo.Events;

/// <summary>
/// What Debezium's text of a document leaves open, such as the bits of a NaN. A header has a hint for each such value,
/// written as @POSITION=HINT with the value's byte position in the text. Most events need none.
/// </summary>
internal static partial class TypeHints
{
    public const string Header = DocumentEvents.HintsHeader;

    /// <summary>An object is a document, although its first name begins with $ as that of a type does.</summary>
    public const string Document = "document";

    /// <summary>An object with $ref and $id is the deprecated type DBPointer.</summary>
    public const string Pointer = "pointer";

    /// <summary>A small number in the relaxed form has 64 bits.</summary>
    public const string Long = "long";

    public static void Add(StringBuilder hints, int position, string hint) =>
        hints.Append(CultureInfo.InvariantCulture, $"@{position}={hint}");

    /// <summary>Reads the hints by position from a header's bytes, whichever converter has written them.</summary>
    public static Dictionary<int, string> Read(ReadOnlySpan<byte> header) => header.IsEmpty ? []
        : Hint().Matches(Encoding.UTF8.GetString(header)).DistinctBy(hint => hint.Groups[1].Value).ToDictionary(
            hint => int.Parse(hint.Groups[1].Value, CultureInfo.InvariantCulture), hint => hint.Groups[2].Value);

    [GeneratedRegex("@(0|[1-9][0-9]{0,8})=([0-9a-z]+)")]
    private static partial Regex Hint();
}
