using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>
/// The network types, whose values arrive as text. Where <see cref="SqlType.IsAddress"/> holds, every value has the
/// text that PostgreSQL writes for it, so that equal values have equal bytes.
/// </summary>
public static partial class Functions
{
    /// <summary>Gives an address, or each one in an array, the text that PostgreSQL writes.</summary>
    internal static Datum AddressText(Datum value, SqlType type) => type switch
    {
        _ when value.IsNull => value,
        { Element: { } element } => Datum.Of(Array.ConvertAll(value.Items, item => AddressText(item, element))),
        { OtherName: (Network.Inet or Network.Cidr) and var name } => Network.Parse(value.Bytes).Format(name),
        _ => MacAddresses.Format(MacAddresses.Parse(value.Text, type.OtherName!)),
    };

    /// <summary>Reads a text or another address as an address; null for any other cast.</summary>
    internal static Expr? AddressCast(Expr value, SqlType to)
    {
        if (to is not { IsAddress: true, Kind: TypeKind.Text })
            return null;
        value = value.Type.Kind == TypeKind.Unknown ? value.Cast(to) : value;
        var dropsHost = value.Type.OtherName == Network.Inet;
        return value.Type.Kind != TypeKind.Text ? null : Collations.Labeled(
            Expr.Call($"to_{to.OtherName}", to, [value], Strict(Convert)), to.Collation);

        Datum Convert(Datum text)
        {
            if (to.OtherName != Network.Cidr)
                return AddressText(text, to);
            var network = Network.Parse(text.Bytes);
            return dropsHost || network == network.Masked ? network.Masked.Format(Network.Cidr)
                : throw new SqlException(SqlState.InvalidText, "a cidr value must have no bits set right of its mask");
        }
    }

    private static Expr AddressSortKey(Expr value) => Expr.Call("address_order", SqlType.Bytea, [value],
        Strict(IsNetwork(value) ? it => Datum.Of(Network.Parse(it.Bytes).SortKey.AsSpan()) : it => it));

    private static bool IsNetwork(Expr value) => value.Type.OtherName is Network.Inet or Network.Cidr;

    /// <summary>Returns null for any other call.</summary>
    private static Expr? NetworkCall(string name, Expr[] args)
    {
        if (!Array.Exists(args, IsNetwork)
            || !Array.TrueForAll(args, arg => arg.Type.Kind is TypeKind.Text or TypeKind.Unknown))
            return null;
        return (name, args) switch
        {
            ("host", [var address]) => Call("split_part", Collations.Labeled(address, null), TextOf("/"), Integer(1)),
            ("masklen", [_]) => Number(it => it.MaskLength),
            ("family", [_]) => Number(it => it.IsVersion4 ? 4 : 6),
            ("<<" or "<<=", [var part, var whole]) => NetworkCall(name.Replace('<', '>'), [whole, part]),
            (">>", [_, _]) => Flag((a, b) => a.MaskLength < b.MaskLength && a.Overlaps(b)),
            (">>=", [_, _]) => Flag((a, b) => a.MaskLength <= b.MaskLength && a.Overlaps(b)),
            ("&&", [_, _]) => Flag((a, b) => a.Overlaps(b)),
            ("=" or "<>" or "<" or "<=" or ">" or ">=", [var a, var b]) when a.Type.OtherName != b.Type.OtherName
                && Array.TrueForAll(args, arg => arg.Type.IsAddress && IsNetwork(arg)) =>
                Comparison(name, Array.ConvertAll(args, AddressSortKey)),
            _ => null,
        };

        Expr Number(Func<Network, int> read) =>
            Expr.Call(name, SqlType.Integer, args, Strict(it => Datum.Of(read(Network.Parse(it.Bytes)))));

        Expr Flag(Func<Network, Network, bool> test)
        {
            var type = Array.Exists(args, arg => arg.Type.IsAddress)
                ? SqlType.Other(Network.Inet).AsDeclared() : SqlType.Text;
            return Expr.Call($"inet {name}", SqlType.Boolean, Array.ConvertAll(args, arg => arg.Widen(type)),
                all => Strict(all, a => Datum.Of(test(Network.Parse(a[0].Bytes), Network.Parse(a[1].Bytes)))));
        }
    }
}
