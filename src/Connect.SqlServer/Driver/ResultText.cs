using System.Data.Common;
using System.Globalization;
using Microsoft.Data.SqlTypes;

namespace Millrace.Connect.SqlServer.Driver;

/// <summary>Turns the driver's values into text without loss: times in ISO 8601, bytes in hexadecimal.</summary>
internal static class ResultText
{
    public const string DateTimeFormat = "yyyy-MM-ddTHH:mm:ss.fffffff";
    private const int MaxPageRows = 5000;
    private const int MaxPageChars = 2 << 20;

    public static DriverResponse Page(DbDataReader reader)
    {
        var (rows, chars, hasMore) = (new List<string?[]>(), 0L, true);
        while (rows.Count < MaxPageRows && chars < MaxPageChars && (hasMore = reader.Read()))
        {
            rows.Add(Row(reader));
            chars += rows[^1].Sum(text => text?.Length ?? 0);
        }

        return new DriverResponse(rows)
        {
            Columns = [.. Enumerable.Range(0, reader.FieldCount).Select(reader.GetName)],
            HasMore = hasMore,
        };
    }

    public static string?[] Row(DbDataReader reader)
    {
        var row = new string?[reader.FieldCount];
        // A decimal of SQL Server has up to 38 digits, which only the driver's own type holds.
        for (var i = 0; i < row.Length; i++)
            row[i] = reader.IsDBNull(i) ? null
                : Of(reader.GetFieldType(i) == typeof(decimal) ? reader.GetProviderSpecificValue(i) : reader[i]);
        return row;
    }

    private static string? Of(object value) => value switch
    {
        bool flag => flag ? "1" : "0",
        byte[] bytes => Convert.ToHexStringLower(bytes),
        DateTime time => time.ToString(DateTimeFormat, CultureInfo.InvariantCulture),
        DateTimeOffset time => time.ToString(DateTimeFormat + "zzz", CultureInfo.InvariantCulture),
        Guid id => id.ToString().ToUpperInvariant(),

        // The server's own text has eight digits, and a float may need nine.
        SqlVector<float> vector => $"[{string.Join(',', vector.Memory.ToArray().Select(element => Of(element)))}]",
        _ => Convert.ToString(value, CultureInfo.InvariantCulture),
    };
}
