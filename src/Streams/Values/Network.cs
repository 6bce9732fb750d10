using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace Millrace.Streams.Values;

/// <summary>A value of inet or cidr, which are held as the text that PostgreSQL writes.</summary>
/// <param name="Bits">The address, from the highest bit on.</param>
internal readonly record struct Network(UInt128 Bits, int MaskLength, bool IsVersion4)
{
    public const string Inet = "inet", Cidr = "cidr";

    private const int MaxBits = 128, Groups = 8;

    /// <summary>The address in 4 or 16 bytes.</summary>
    public byte[] Address
    {
        get
        {
            var bytes = new byte[MaxBits / 8];
            BinaryPrimitives.WriteUInt128BigEndian(bytes, Bits);
            return bytes[..(Width / 8)];
        }
    }

    /// <summary>The same network without the bits of the host.</summary>
    public Network Masked =>
        this with { Bits = MaskLength == 0 ? 0 : Bits & (UInt128.MaxValue << (MaxBits - MaskLength)) };

    /// <summary>Bytes that sort as the values do: by version, network, length of the mask, and host.</summary>
    public byte[] SortKey => [(byte)Width, .. Masked.Address, (byte)MaskLength, .. Address];

    private int Width => IsVersion4 ? 32 : MaxBits;

    /// <param name="address">4 or 16 bytes.</param>
    public static Network Of(ReadOnlySpan<byte> address, int maskLength)
    {
        Span<byte> bytes = stackalloc byte[MaxBits / 8];
        address.CopyTo(bytes);
        return new(BinaryPrimitives.ReadUInt128BigEndian(bytes), maskLength, address.Length == 4);
    }

    /// <summary>Short forms such as 10.1 are refused, because .NET reads them differently.</summary>
    public static Network Parse(ReadOnlySpan<byte> text)
    {
        var host = text.IndexOf((byte)'/') is >= 0 and var slash ? text[..slash] : text;
        if (!IPAddress.TryParse(host, out var address))
            throw Malformed();
        var isVersion4 = address.AddressFamily == AddressFamily.InterNetwork;
        var width = isVersion4 ? 32 : MaxBits;
        var mask = width;
        var hasValidMask = host.Length == text.Length
            || (int.TryParse(text[(host.Length + 1)..], NumberStyles.None, null, out mask) && mask <= width);
        if (!hasValidMask || (isVersion4 && !System.Text.Ascii.Equals(host, address.ToString())))
            throw Malformed();
        return Of(address.GetAddressBytes(), mask);

        static SqlException Malformed() => new(SqlState.InvalidText, "the text is no complete IP address");
    }

    public bool Overlaps(Network other) => IsVersion4 == other.IsVersion4
        && (int)UInt128.LeadingZeroCount(Bits ^ other.Bits) >= Math.Min(MaskLength, other.MaskLength);

    /// <summary>An inet omits a mask that covers the whole address.</summary>
    public Datum Format(string type)
    {
        var host = IsVersion4 ? string.Join('.', Address) : Version6Text(Address);
        return Datum.Of(type == Inet && MaskLength == Width ? host : $"{host}/{MaskLength}");
    }

    /// <summary>.NET ends more addresses with IPv4's dots than PostgreSQL does.</summary>
    private static string Version6Text(byte[] address)
    {
        var groups = address.Chunk(2).Select(pair => (pair[0] << 8) | pair[1]).ToArray();
        var (start, zeros) = Enumerable.Range(0, Groups)
            .Select(at => (at, Zeros: groups[at..].TakeWhile(group => group == 0).Count())).MaxBy(run => run.Zeros);
        if (start == 0 && (zeros == 6 || (zeros == 5 && groups[5] == 0xffff)))
            return $"::{(zeros == 5 ? "ffff:" : "")}{string.Join('.', address[^4..])}";
        return zeros < 2 ? Hexadecimal(groups)
            : $"{Hexadecimal(groups[..start])}::{Hexadecimal(groups[(start + zeros)..])}";

        static string Hexadecimal(int[] part) => string.Join(':', part.Select(group => $"{group:x}"));
    }
}
