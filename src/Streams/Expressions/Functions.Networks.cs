using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>The types inet and cidr, whose values arrive as text.</summary>
public static partial class Functions
{
    /// <summary>Returns null for any other call.</summary>
    private static Expr? NetworkCall(string name, Expr[] args)
    {
        if (!Array.Exists(args, arg => arg.Type.OtherName is "inet" or "cidr")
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

        Expr Flag(Func<Network, Network, bool> test) => Expr.Call($"inet {name}", SqlType.Boolean, AsText(args),
            all => Strict(all, a => Datum.Of(test(Network.Parse(a[0].Bytes), Network.Parse(a[1].Bytes)))));
    }

    /// <param name="Bits">The address, from the highest bit on.</param>
    private readonly record struct Network(UInt128 Bits, int MaskLength, bool IsVersion4)
    {
        /// <summary>Short forms such as 10.1 are refused, because .NET reads them differently.</summary>
        public static Network Parse(ReadOnlySpan<byte> text)
        {
            var host = text.IndexOf((byte)'/') is >= 0 and var slash ? text[..slash] : text;
            if (!IPAddress.TryParse(host, out var address))
                throw Malformed();
            var isVersion4 = address.AddressFamily == AddressFamily.InterNetwork;
            var width = isVersion4 ? 32 : 128;
            var mask = width;
            var hasValidMask = host.Length == text.Length
                || (int.TryParse(text[(host.Length + 1)..], NumberStyles.None, null, out mask) && mask <= width);
            if (!hasValidMask || (isVersion4 && !System.Text.Ascii.Equals(host, address.ToString())))
                throw Malformed();
            var bits = address.GetAddressBytes().Aggregate(UInt128.Zero, (all, next) => (all << 8) | next);
            return new(bits << (128 - width), mask, isVersion4);

            static SqlException Malformed() => new(SqlState.InvalidText, "the text is no complete IP address");
        }

        public bool Overlaps(Network other) => IsVersion4 == other.IsVersion4
            && (int)UInt128.LeadingZeroCount(Bits ^ other.Bits) >= Math.Min(MaskLength, other.MaskLength);
    }
}
