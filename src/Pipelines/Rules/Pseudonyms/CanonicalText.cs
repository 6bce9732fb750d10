using System.Buffers;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>
/// Gives equal values one text, as a cast to text in SQL spells it. Targets store its hashes, so no result may change.
/// Pure.
/// </summary>
internal static class CanonicalText
{
    private static readonly SearchValues<char> QuotedInArrays = SearchValues.Create("{},\"\\ \t\n\r\v\f");

    /// <param name="form">One of <see cref="TextForms"/>.</param>
    /// <exception cref="FormatException">The value has no text.</exception>
    public static string Of(Value value, DataType type, string form) => value.Kind switch
    {
        DataKind.Null => "",
        DataKind.Verbatim => value.Verbatim ?? "",
        _ when type.Kind == LogicalKind.Decimal => Of(type.ReadNumber(value).ToString(), TextForms.Number),

        // The digits keep the bytes from being taken for the input of a shift.
        DataKind.Bytes => $@"\x{Convert.ToHexStringLower(value.AsBytes.Span)}",
        DataKind.Array => OfElement(value),
        DataKind.Integer or DataKind.Number or DataKind.String => Of(value.Text ?? "", form),
        _ => throw new FormatException("The value has no text."),
    };

    /// <summary>The same for a value as people write it.</summary>
    public static string Of(string text, string form) => form switch
    {
        TextForms.Lower => text.ToLowerInvariant(),
        TextForms.LowerAscii => string.Concat(text.Select(c => char.IsAsciiLetter(c) ? char.ToLowerInvariant(c) : c)),
        TextForms.Trimmed => text.TrimEnd(' '),
        TextForms.Number when text.Contains('.') => text.TrimEnd('0').TrimEnd('.'),
        TextForms.Address when !text.Contains('/') => text + (text.Contains(':') ? "/128" : "/32"),
        _ => text,
    };

    private static string OfElement(Value element)
    {
        if (element.Kind == DataKind.Array)
            return $"{{{string.Join(',', element.Items.Select(OfElement))}}}";
        if (element.Text is not { } text)
            return "NULL";
        var needsQuotes = text.Length == 0 || text.AsSpan().ContainsAny(QuotedInArrays)
            || text.Equals("NULL", StringComparison.OrdinalIgnoreCase);
        var escaped = text.Replace(@"\", @"\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return needsQuotes ? $"\"{escaped}\"" : text;
    }
}
