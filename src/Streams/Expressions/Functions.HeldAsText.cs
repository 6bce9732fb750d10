using System.Text.RegularExpressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// Conversions to ranges and addresses that have their <see cref="SqlType.Declared"/> names. Every value of such a type
/// has the text that PostgreSQL writes for it, so that equal values have equal bytes.
/// </summary>
public static partial class Functions
{
    /// <summary>Whether all values have one such type. A numrange has not, because its bounds keep their scales.
    /// </summary>
    internal static bool HaveUniqueTexts(params Expr[] values) => Array.TrueForAll(values,
        it => IsNormalized(it.Type) && it.Type.OtherName == values[0].Type.OtherName)
        && values[0].Type.OtherName != "numrange";

    /// <summary>Whether a conversion rewrites the text, although the engine holds both types alike.</summary>
    internal static bool Rewrites(SqlType from, SqlType to) => IsNormalized(to) && from.OtherName != to.OtherName;

    /// <summary>Returns the function that gives a value, or each one in an array, the text of such a type.</summary>
    internal static Func<Datum, Datum> Normalizer(SqlType from, SqlType to)
    {
        if (to.Element is { } element && Normalizer(from, element) is var each)
            return all => Datum.Of(Array.ConvertAll(all.Items, item => item.IsNull ? item : each(item)));
        if (SubtypeOf(to) is { } subtype && InZone(subtype) is var written)
            return text => SqlRange.Parse(text, written).Format(subtype);
        return (from.OtherName, to.OtherName!) switch
        {
            (Network.Inet, Network.Cidr) => text => Network.Parse(text.Bytes).Masked.Format(Network.Cidr),
            (_, Network.Cidr) => CidrText,
            (_, Network.Inet) => text => Network.Parse(text.Bytes).Format(Network.Inet),
            var (_, name) => text => MacAddresses.Format(MacAddresses.Parse(text.Text, name)),
        };
    }

    /// <summary>Binds the cast of inet to text, which always shows the mask; null for any other cast.</summary>
    internal static Expr? InetText(Expr value, SqlType to)
    {
        if (value.Type is not { IsAddress: true, Kind: TypeKind.Text, OtherName: Network.Inet }
            || to is not { Kind: TypeKind.Text, OtherName: null })
            return null;
        var text =
            Expr.Call("inet_text", SqlType.Text, [value], Strict(it => Network.Parse(it.Bytes).Format(Network.Cidr)));
        return Collations.Labeled(text, Meaning.Current.DefaultCollation()).Cast(to);
    }

    /// <summary>Removes the trailing zeros of a range's numeric bounds.</summary>
    internal static Expr WithoutScales(Expr range) => Expr.Call(
        "trim_bounds", range.Type, [range], Strict(text => Datum.Of(TrailingZeros().Replace(text.Text, ""))));

    [GeneratedRegex(@"(\.|(?<=\.\d*[1-9]))0+(?!\d)")]
    private static partial Regex TrailingZeros();

    private static bool IsNormalized(SqlType type) =>
        type.IsAddress || (type.Leaf.Declared is not null && SubtypeOf(type.Leaf) is not null);

    private static Datum CidrText(Datum text) => Network.Parse(text.Bytes) is var network && network == network.Masked
        ? network.Format(Network.Cidr)
        : throw new SqlException(SqlState.InvalidText, "a cidr value must have no bits set right of its mask");
}
