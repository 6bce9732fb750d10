using System.Text.RegularExpressions;
using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

// The formats of ranges, multiranges and addresses, whose values are text in the engine.
internal static partial class PgValues
{
    /// <summary>The address families as PostgreSQL numbers them on the wire.</summary>
    private const int Version4 = 2, Version6 = 3;

    [Flags]
    private enum RangeFlags
    {
        None = 0,
        Empty = 1,
        IncludesLow = 2,
        IncludesHigh = 4,
        LacksLow = 8,
        LacksHigh = 16,
    }

    /// <summary>The type that writes the bounds of ranges of instants in a zone.</summary>
    public static SqlType WithBoundsIn(SqlTimeZone zone, SqlType type) => zone.IsUtc ? type : type.Map(it => it with
    {
        Output = value => RangePattern().Replace(value.Text,
            range => SqlRange.Parse(Datum.Of(range.Value), SqlType.TimestampTz)
                .Format(SqlType.TimestampTz.In(zone)).Text),
    });

    /// <summary>The bounds of the built-in ranges have no brackets in them.</summary>
    [GeneratedRegex(@"[\[(][^\])]*[\])]")]
    private static partial Regex RangePattern();

    private static PgStream WriteHeldAsText(PgStream to, Datum value, PgType wire)
    {
        if (wire is { Kind: 'r', Base: { } subtype })
            return WriteRange(to, SqlRange.Parse(value, subtype.Type), subtype);
        if (wire is { Kind: 'm', Base: { } range })
        {
            var ranges = RangePattern().Matches(value.Text);
            to.Int(ranges.Count);
            foreach (var each in ranges.Select(match => Datum.Of(match.Value)))
                Write(to, each, range.Type, isBinary: true, range);
            return to;
        }
        if (wire.Name is not (Network.Inet or Network.Cidr))
            return to.Bytes(MacAddresses.Parse(value.Text, wire.Name));
        var network = Network.Parse(value.Bytes);
        var address = network.Address;
        return to.Byte(network.IsVersion4 ? Version4 : Version6).Byte(network.MaskLength)
            .Byte(wire.Name == Network.Cidr ? 1 : 0).Byte(address.Length).Bytes(address);
    }

    private static PgStream WriteRange(PgStream to, SqlRange range, PgType subtype)
    {
        if (range.IsEmpty)
            return to.Byte((int)RangeFlags.Empty);
        var (low, high) = range;
        var ofLow = low.Value.IsNull ? RangeFlags.LacksLow : low.IsAfter ? RangeFlags.None : RangeFlags.IncludesLow;
        var ofHigh =
            high.Value.IsNull ? RangeFlags.LacksHigh : high.IsAfter ? RangeFlags.IncludesHigh : RangeFlags.None;
        to.Byte((int)(ofLow | ofHigh));
        foreach (var bound in new[] { low.Value, high.Value }.Where(it => !it.IsNull))
            Write(to, bound, subtype.Type, isBinary: true);
        return to;
    }

    /// <summary>Gives a parameter the text that the source has for the same value.</summary>
    private static Datum Normalized(Datum value, PgType wire, SqlTimeZone zone) => wire.Underlying switch
    {
        _ when value.IsNull => value,
        { Element: { } element, Type.OtherName: not null } =>
            Datum.Of(Array.ConvertAll(value.Items, item => Normalized(item, element, zone))),
        { Kind: 'r', Base.Type: var subtype } => SqlRange.Parse(value, subtype.In(zone)).Format(subtype),
        { Kind: 'm', Base: { } range } => Datum.Of(
            RangePattern().Replace(value.Text, each => Normalized(Datum.Of(each.Value), range, zone).Text)),
        { Type: { IsAddress: true } type } => Functions.Normalizer(SqlType.Text, type)(value),
        _ => value,
    };

    /// <summary>Returns NULL for an invalid value.</summary>
    private static Datum ReadHeldAsText(PgMessage from, PgType wire)
    {
        if (wire is { Kind: 'r', Base: { } subtype })
            return ReadRange(from, subtype);
        if (wire is { Kind: 'm', Base: { } range })
        {
            var ranges = new List<string>();
            for (var count = from.Int(); ranges.Count < count;)
                ranges.Add(ReadPart(from, range).Text);
            return Datum.Of($"{{{string.Join(',', ranges.Where(it => it != "empty"))}}}");
        }
        if (wire.Name is not (Network.Inet or Network.Cidr))
            return MacAddresses.Fitted(from.Bytes(from.Remaining).ToArray(), wire.Name) is { } mac
                ? MacAddresses.Format(mac) : default;
        var family = from.Byte();
        var maskLength = from.Byte();
        _ = from.Byte(); // PostgreSQL also ignores whether the sender calls it a cidr.
        var length = from.Byte();
        var isValid = (family, length) is (Version4, 4) or (Version6, 16) && maskLength <= 8 * length;
        return isValid ? Network.Of(from.Bytes(length).Span, maskLength).Format(wire.Name) : default;
    }

    private static Datum ReadRange(PgMessage from, PgType subtype)
    {
        var flags = (RangeFlags)from.Byte();
        if (flags.HasFlag(RangeFlags.Empty))
            return default(SqlRange).Format(subtype.Type);
        var low = flags.HasFlag(RangeFlags.LacksLow) ? default : ReadPart(from, subtype);
        var high = flags.HasFlag(RangeFlags.LacksHigh) ? default : ReadPart(from, subtype);
        var open = flags.HasFlag(RangeFlags.IncludesLow) ? '[' : '(';
        var close = flags.HasFlag(RangeFlags.IncludesHigh) ? ']' : ')';
        return SqlRange.Of(low, high, [(byte)open, (byte)close], subtype.Type).Format(subtype.Type);
    }

    private static Datum ReadPart(PgMessage from, PgType wire) =>
        Read(from.Value() ?? throw Invalid(wire), wire, wire.Type, isBinary: true);
}
