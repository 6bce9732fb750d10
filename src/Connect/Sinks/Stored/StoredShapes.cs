using System.Buffers.Binary;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Stored;

/// <summary>Compares geometries by their bytes, and PostgreSQL's shapes and sparse vectors by their numbers.</summary>
internal static partial class StoredShapes
{
    private const int HeaderBytes = 5;
    private const int PointBytes = 16;

    /// <summary>The flag in the type of PostGIS's extended WKB that says that a reference system follows.</summary>
    private const byte HasSrid = 0x20;

    /// <param name="stored">The event's struct, a literal, bytes, or WKB in hexadecimal after an optional SRID=n;.
    /// </param>
    public static bool AreEqual(Struct shape, StoredValue stored)
    {
        if (StoredContainers.IsObject(stored))
        {
            var members = StoredContainers.Members(stored);
            return shape.Schema.Fields!.Zip(shape.Values).All(field => StoredEquality.AreEqual(
                field.First.Schema, field.Second, StoredValue.Of(members.GetValueOrDefault(field.First.Name))));
        }
        if (stored.Value.Kind == DataKind.String && stored.Text is ['(' or '[' or '{' or '<', ..] literal)
            return IsLiteral(shape, literal);
        var wkb = Plain(shape["wkb"].AsBytes.ToArray(), shape["srid"].IsNull ? 0 : shape["srid"].AsInt64);
        if (stored.Value.Kind == DataKind.Bytes)
            return wkb == Plain(stored.Value.AsBytes.ToArray(), 0);
        return wkb == Plain(stored.Text);
    }

    /// <summary>Compares two texts of one type. Of the brackets, only those of an open path have a meaning.</summary>
    public static bool AreEqualLiterals(string text, string stored) => stored is ['(' or '[' or '{' or '<', ..]
        ? NumbersOf(text).SequenceEqual(NumbersOf(stored)) && text.StartsWith('[') == stored.StartsWith('[')
        : Plain(text) == Plain(stored);

    /// <param name="stored">As pgvector prints it: {index:value,...}/dimensions.</param>
    public static bool AreEqualVectors(Struct sparse, StoredValue stored) => sparse["vector"].Entries
        .OrderBy(entry => Real(entry.Key.Text!)).SelectMany(entry => (Value[])[entry.Key, entry.Value])
        .Append(sparse["dimensions"]).Select(number => Real(number.Text!)).SequenceEqual(NumbersOf(stored.Text));

    private static bool IsLiteral(Struct shape, string literal)
    {
        var details = shape["extensions"].IsNull ? [] : StoredContainers.ByName(shape["extensions"]);
        var type = details.GetValueOrDefault("type").Text;
        if (type == "path" && details.GetValueOrDefault("closed").Is("true"u8) != (literal[0] == '('))
            return false;
        var numbers = type switch
        {
            "lseg" or "path" => Coordinates(shape),
            "polygon" => Coordinates(shape)[..^2], // The ring ends with its first point.
            "box" when Coordinates(shape) is [var x1, var y1, _, _, var x2, var y2, ..] =>
                [Math.Max(x1, x2), Math.Max(y1, y2), Math.Min(x1, x2), Math.Min(y1, y2)],
            _ => [.. Numbers(shape)],
        };
        return numbers.SequenceEqual(NumbersOf(literal));
    }

    /// <summary>The numbers of a point, a line or a circle, in the order of their fields.</summary>
    private static IEnumerable<double> Numbers(Struct shape) => shape.Schema.Fields!.Zip(shape.Values).SelectMany(
        field => field.Second.Struct is { } center ? Numbers(center)
            : field.First.Schema.Type == "double" ? [field.Second.AsDouble] : []);

    /// <summary>The points fill the end of the little-endian bytes, after a header that is shorter than one.</summary>
    private static double[] Coordinates(Struct shape)
    {
        var wkb = shape["wkb"].AsBytes.ToArray();
        return [.. wkb[(wkb.Length % PointBytes)..].Chunk(sizeof(double))
            .Select(bytes => BinaryPrimitives.ReadDoubleLittleEndian(bytes))];
    }

    private static (string Wkb, long Srid) Plain(string text) => text.Split('=', ';') is ["SRID", var srid, var digits]
        ? Plain(Convert.FromHexString(digits), long.Parse(srid, CultureInfo.InvariantCulture))
        : Plain(Convert.FromHexString(text), 0);

    /// <summary>The well-known binary in hexadecimal, apart from the reference system that it may contain.</summary>
    private static (string Wkb, long Srid) Plain(byte[] wkb, long srid)
    {
        var isLittleEndian = wkb is [1, ..];
        var flags = isLittleEndian ? 4 : 1;
        if (wkb.Length < HeaderBytes + sizeof(int) || (wkb[flags] & HasSrid) == 0)
            return (Convert.ToHexString(wkb), srid);
        wkb[flags] -= HasSrid;
        var rest = wkb.AsSpan(HeaderBytes);
        return (Convert.ToHexString(wkb, 0, HeaderBytes) + Convert.ToHexString(rest[sizeof(int)..]),
            isLittleEndian ? BinaryPrimitives.ReadInt32LittleEndian(rest) : BinaryPrimitives.ReadInt32BigEndian(rest));
    }

    private static IEnumerable<double> NumbersOf(string text) => Number().Matches(text).Select(it => Real(it.Value));

    private static double Real(string text) => double.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(@"-?([0-9]+(\.[0-9]+)?([eE][-+]?[0-9]+)?|Infinity)|NaN")]
    private static partial Regex Number();
}
