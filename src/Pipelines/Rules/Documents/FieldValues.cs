using System.Globalization;
using System.Text;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Casts;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Documents;

/// <summary>What a pseudonym or a cast makes of one value of a document; null if it cannot take the value. Pure.
/// </summary>
internal static class FieldValues
{
    /// <param name="whole">The document, which has the person of a shift.</param>
    public static DocumentNode? Hidden(
        DocumentNode node, PseudonymRule rule, Func<PseudonymKey> keyOf, DocumentNode whole)
    {
        var value = node.AsField();
        if (rule.Method == PseudonymRule.Hmac)
            return DocumentNode.OfString(keyOf().PseudonymOf(value.Text));
        if (value.Schema.Logical.Kind != LogicalKind.Timestamp)
            return null;
        var time = DateTimeOffset.FromUnixTimeMilliseconds(value.Value.AsInt64);
        long? millis = rule.Method switch
        {
            PseudonymRule.Year => StartOf(time.Year, 1, 1),
            PseudonymRule.Month => StartOf(time.Year, time.Month, 1),
            PseudonymRule.Day => StartOf(time.Year, time.Month, time.Day),
            PseudonymRule.Shift when PersonIn(whole, rule.Argument) is { } person =>
                value.Value.AsInt64 - keyOf().ShiftOf(person) * TimeSpan.MillisecondsPerDay,
            _ => null,
        };
        return millis is null ? null : Wrapped("$date", millis.Value.ToString(CultureInfo.InvariantCulture));
    }

    public static DocumentNode? Cast(DocumentNode node, ColumnCast cast)
    {
        var given = node.AsField();
        if (FieldCast.Of(cast, given.Schema) is not { } conversion)
            return null;
        try
        {
            var value = conversion.Apply(given.Value, Loss.None);
            return cast.Type is null && value == given.Value ? node : NodeOf(conversion.To.Logical, value);
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return null;
        }
    }

    /// <summary>A document without the field counts as a row with NULL does. One with several persons has none.
    /// </summary>
    private static string? PersonIn(DocumentNode whole, string path) =>
        whole.Find(path.Split('.')).Where(it => !it.IsNull).ToList() switch
        {
            [] => "",
            [var only] => only.AsField().Text,
            _ => null,
        };

    private static long StartOf(int year, int month, int day) =>
        new DateTimeOffset(year, month, day, 0, 0, 0, TimeSpan.Zero).ToUnixTimeMilliseconds();

    private static DocumentNode NodeOf(DataType type, Value value) => type.Kind switch
    {
        _ when value.IsNull => DocumentNode.Of("null"),
        LogicalKind.String => DocumentNode.OfString($"{value}"),
        LogicalKind.Integer when type.Bits > 32 => Wrapped("$numberLong", $"\"{value}\""),
        LogicalKind.Decimal => Wrapped("$numberDecimal", $"\"{type.ReadNumber(value)}\""),
        LogicalKind.Float when double.IsFinite(value.AsDouble) => DoubleOf(value.AsDouble),
        _ => DocumentNode.Of($"{value}"),
    };

    /// <summary>Its text has a point, which tells it from an integer.</summary>
    private static DocumentNode DoubleOf(double number)
    {
        var output = new JsonOutput();
        JavaNumber.Write(number, output);
        return DocumentNode.Of(Encoding.UTF8.GetString(output.Written));
    }

    private static DocumentNode Wrapped(string type, string json) => DocumentNode.Of($"{{\"{type}\": {json}}}");
}
