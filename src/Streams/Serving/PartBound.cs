using Millrace.Streams.Expressions;
using Millrace.Streams.Values;

namespace Millrace.Streams.Serving;

/// <summary>The keys from one up to, and without, another.</summary>
internal readonly record struct ByteRange(byte[] From, byte[] To)
{
    /// <summary>No encoded value begins with this byte, so it follows all that can continue a key.</summary>
    public const byte Last = byte.MaxValue;

    public bool IsEmpty => From.AsSpan().SequenceCompareTo(To) >= 0;

    public static ByteRange Under(byte[] prefix) => new(prefix, [.. prefix, Last]);

    public ByteRange Within(ByteRange other) => new(
        From.AsSpan().SequenceCompareTo(other.From) >= 0 ? From : other.From,
        To.AsSpan().SequenceCompareTo(other.To) <= 0 ? To : other.To);
}

/// <summary>
/// Turns a restriction of one part of a key into bytes. They may select more rows than it does, because the condition
/// is applied again. So a value that cannot be computed or converted restricts nothing, and the condition reports it.
/// </summary>
/// <param name="key">Computes the part's key from a row of one value.</param>
internal sealed class PartBound(KeyPart part, Restriction restriction, Eval key)
{
    private const int MaxPrefixes = 1_000_000;

    private readonly Eval[] _values = Array.ConvertAll(restriction.Values, value => value.Compile());
    private readonly Datum[] _row = new Datum[1];
    private readonly RowWriter _bytes = new();

    public KeyPart Part => part;

    public Restriction Restriction => restriction;

    /// <summary>Rounds a value to the part's type; null if it has that already.</summary>
    public Func<Datum, Datum>? Convert { get; init; }

    /// <summary>Continues each prefix with each value of an equality; null if it cannot.</summary>
    public List<byte[]>? Extend(List<byte[]> prefixes)
    {
        try
        {
            var values = restriction.Comparison != Comparison.InArray ? Array.ConvertAll(_values, it => it([]))
                : _values[0]([]) is { IsNull: false } array ? array.Items : [];
            if ((long)values.Length * prefixes.Count > MaxPrefixes)
                return null;
            var longer = new List<byte[]>(values.Length * prefixes.Count);
            foreach (var value in values)
            {
                if (value.IsNull && !restriction.MatchesNull)
                    continue;
                var bytes = Encode(value, out _);
                foreach (var prefix in prefixes)
                    longer.Add([.. prefix, .. bytes]);
            }
            return longer;
        }
        catch (SqlException)
        {
            return null;
        }
    }

    /// <summary>The keys under a prefix that are on the wanted side of a limit, and not NULL.</summary>
    public ByteRange RangeUnder(byte[] prefix)
    {
        try
        {
            if (_values[0]([]) is not { IsNull: false } value)
                return new ByteRange(prefix, prefix);
            var equal = ByteRange.Under([.. prefix, .. Encode(value, out var isExact)]);
            var nulls = ByteRange.Under([.. prefix, .. Encode(default, out _)]);
            var all = ByteRange.Under(prefix);
            var known = part.Key.NullsFirst ? all with { From = nulls.To } : all with { To = nulls.From };
            var isStrict = restriction.IsStrict && isExact;
            return (restriction.Comparison == Comparison.Above) != part.Key.IsDescending
                ? known with { From = isStrict ? equal.To : equal.From }
                : known with { To = isStrict ? equal.From : equal.To };
        }
        catch (SqlException)
        {
            return ByteRange.Under(prefix);
        }
    }

    private ReadOnlySpan<byte> Encode(Datum value, out bool isExact)
    {
        _row[0] = value.IsNull || Convert is null ? value : Convert(value);
        isExact = Convert is null || (_row[0].Kind == value.Kind && Datum.Compare(_row[0], value) == 0);
        return _bytes.Reset().Value(key(_row)).Span;
    }
}
