using System.Globalization;
using System.Numerics;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>Compares numbers by all their digits.</summary>
internal static class StoredNumbers
{
    /// <summary>No double has more significant digits.</summary>
    private const int MaxDoubleDigits = 767;
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <exception cref="FormatException">One of them is no number.</exception>
    public static bool AreEqual(DataType type, Value value, StoredValue stored)
    {
        var (number, found) = (type.ReadNumber(value), Read(stored));
        if (number.Special is not null || found.Special is not null)
            return number.Special.Equals(found.Special);
        if (type is { Kind: LogicalKind.Float, IsInferred: false } && !(IsSingle(stored.Type) && !IsSingle(type)))
            return Nearest(number, IsSingle(type)) == Nearest(found, IsSingle(type));
        return HaveSameDigits(number, found)
            || (stored.Type.Kind == LogicalKind.Float && IsPrintedAs(number, found, IsSingle(stored.Type)));
    }

    public static BigInteger OfBits(string digits) =>
        BigInteger.Parse("0" + digits, NumberStyles.BinaryNumber, Invariant);

    private static bool IsSingle(DataType type) => type is { Kind: LogicalKind.Float, Bits: 32 };

    /// <summary>The elements of PostgreSQL's money[] are printed with their currency and with separators.</summary>
    private static ExactNumber Read(StoredValue stored) => stored switch
    {
        { Type.Kind: LogicalKind.Bits } => new ExactNumber(OfBits(stored.Text), 0),
        { Type.Kind: LogicalKind.Boolean } => new ExactNumber(stored.Text is "1" or "t" or "true" ? 1 : 0, 0),
        { Text: ['$', ..] or ['-', '$', ..] } =>
            ExactNumber.Parse(string.Concat(stored.Text.Where(c => c is not ('$' or ',')))),
        _ => ExactNumber.Parse(stored.Text),
    };

    private static bool HaveSameDigits(ExactNumber one, ExactNumber other) =>
        Math.Max(one.Scale, other.Scale) is var scale && one.At(scale) == other.At(scale);

    private static double Nearest(ExactNumber number, bool isSingle)
    {
        var text = string.Create(Invariant, $"{number.Unscaled}E{-number.Scale}");
        return isSingle ? float.Parse(text, Invariant) : double.Parse(text, Invariant);
    }

    /// <summary>
    /// Whether a float is the nearest one to a number and gives the number's digits again. A driver prints only as many
    /// digits as it likes, so 2^60 comes back as 1.152921504606847e18.
    /// </summary>
    private static bool IsPrintedAs(ExactNumber number, ExactNumber found, bool isSingle)
    {
        var stored = Nearest(found, isSingle);
        var digits = BigInteger.Abs(number.Unscaled).ToString(Invariant).TrimEnd('0').Length;
        if (Nearest(number, isSingle) != stored || !double.IsFinite(stored) || digits is 0 or > MaxDoubleDigits)
            return false;
        return HaveSameDigits(number, ExactNumber.Parse(stored.ToString($"E{digits - 1}", Invariant)));
    }
}
