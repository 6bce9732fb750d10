using System.Buffers.Binary;
using System.Globalization;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Values;

/// <summary>Debezium's geometries, as SRID=n;WKB in hexadecimal or as literals of PostgreSQL's own types.</summary>
internal static class Shapes
{
    private const int HeaderBytes = 5;

    /// <summary>The flag in the type of PostGIS's extended WKB that says that a reference system follows.</summary>
    private const byte HasSrid = 0x20;

    public static string Text(Struct shape, bool isSpatialColumn)
    {
        var details = shape["extensions"].IsNull ? []
            : shape["extensions"].Entries.ToDictionary(entry => entry.Key.Text!, entry => entry.Value.Text);
        return (isSpatialColumn ? null : details.GetValueOrDefault("type") ?? shape.Schema.Logical.Subtype) switch
        {
            "Point" => $"({shape["x"]},{shape["y"]})",
            "Line" => $"{{{shape["a"]},{shape["b"]},{shape["c"]}}}",
            "Circle" when shape.Child("center") is { } center => $"<({center["x"]},{center["y"]}),{shape["radius"]}>",
            "lseg" => $"[{string.Join(',', Points(shape, counts: 1))}]",
            "path" => details.GetValueOrDefault("closed") == "true" ? $"({string.Join(',', Points(shape, counts: 1))})"
                : $"[{string.Join(',', Points(shape, counts: 1))}]",
            "box" when Points(shape, counts: 2) is [var corner, _, var opposite, ..] => $"{corner},{opposite}",
            "polygon" => $"({string.Join(',', Points(shape, counts: 2).SkipLast(1))})",
            _ => $"SRID={(shape["srid"].IsNull ? 0 : shape["srid"].AsInt64)};{Convert.ToHexString(Wkb(shape))}",
        };
    }

    /// <summary>A point or a line string as PostgreSQL's point or path; null if it is another geometry.</summary>
    public static string? Coordinates(Struct? shape, string type) => shape is null ? null : Wkb(shape) switch
    {
        [1, 1, 0, 0, 0, ..] when type == "point" => Points(shape, counts: 0)[0],
        [1, 2, 0, 0, 0, ..] when type == "path" => $"[{string.Join(',', Points(shape, counts: 1))}]",
        _ => null,
    };

    /// <summary>False for a point whose x and y contradict its well-known binary, or that lacks it.</summary>
    public static bool HasOwnCoordinates(Struct? shape) => shape is null || shape.Schema.IndexOf("x") < 0
        || (Wkb(shape) is [1, 1, 0, 0, 0, .. { Length: 16 } xy]
            && BinaryPrimitives.ReadDoubleLittleEndian(xy) == shape["x"].AsDouble
            && BinaryPrimitives.ReadDoubleLittleEndian(xy.AsSpan(sizeof(double))) == shape["y"].AsDouble);

    /// <summary>Splits the text for a spatial column.</summary>
    public static (int Srid, string Wkb) Parts(string text) =>
        TryParts(text) ?? throw new FormatException("the value is not one of Debezium's geometries");

    /// <summary>
    /// Moves the reference system into the binary, the only place where PostGIS's geography reads it. Other text, such
    /// as WKT, stays as it is.
    /// </summary>
    public static string Extended(string text)
    {
        if (TryParts(text) is not var (srid, wkb) || wkb.Length < 2 * HeaderBytes)
            return text;
        var header = Convert.FromHexString(wkb.AsSpan(0, 2 * HeaderBytes));
        var isLittleEndian = header[0] == 1;
        var flags = isLittleEndian ? 4 : 1;
        if ((header[flags] & HasSrid) != 0)
            return text;
        header[flags] |= HasSrid;
        var ordered = isLittleEndian ? BinaryPrimitives.ReverseEndianness(srid) : srid;
        return $"{Convert.ToHexString(header)}{ordered:X8}{wkb.AsSpan(2 * HeaderBytes)}";
    }

    private static (int Srid, string Wkb)? TryParts(string text) =>
        text.Split(';') is [['S', 'R', 'I', 'D', '=', .. var number], var wkb] && wkb.All(char.IsAsciiHexDigit)
            && int.TryParse(number, CultureInfo.InvariantCulture, out var srid) ? (srid, wkb) : null;

    /// <summary>The well-known binary without the reference system that PostGIS puts into it.</summary>
    private static byte[] Wkb(Struct shape)
    {
        var wkb = shape["wkb"].AsBytes.ToArray();
        var flags = wkb is [1, ..] ? 4 : 1;
        if (wkb.Length < HeaderBytes + 4 || (wkb[flags] & HasSrid) == 0)
            return wkb;
        wkb[flags] -= HasSrid;
        return [.. wkb[..HeaderBytes], .. wkb[(HeaderBytes + 4)..]];
    }

    /// <param name="counts">The number of 32-bit counts between the header and the points.</param>
    private static List<string> Points(Struct shape, int counts)
    {
        var wkb = shape["wkb"].AsBytes.Span;
        if (wkb is not [1, ..])
            throw new FormatException("the geometry is not in little-endian well-known binary");
        var points = new List<string>();
        for (var at = HeaderBytes + 4 * counts; at + 16 <= wkb.Length; at += 16)
        {
            var (x, y) = (BinaryPrimitives.ReadDoubleLittleEndian(wkb[at..]),
                BinaryPrimitives.ReadDoubleLittleEndian(wkb[(at + 8)..]));
            points.Add(string.Create(CultureInfo.InvariantCulture, $"({x:R},{y:R})"));
        }
        return points;
    }
}
