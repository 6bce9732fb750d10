using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The network types, whose values arrive as text.</summary>
public static partial class Functions
{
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
