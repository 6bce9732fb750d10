namespace Millrace.Streams.Values;

/// <summary>The values of macaddr and macaddr8, which are held as the text that PostgreSQL writes.</summary>
internal static class MacAddresses
{
    public const string Short = "macaddr", Long = "macaddr8";

    /// <exception cref="SqlException">The text is no such address.</exception>
    public static byte[] Parse(string text, string type)
    {
        var digits = string.Concat(text.Trim().Split(':', '-', '.'));
        return (digits.Length % 2 == 0 && digits.All(char.IsAsciiHexDigit)
            ? Fitted(Convert.FromHexString(digits), type) : null)
            ?? throw new SqlException(SqlState.InvalidText, $"the text is no complete value of type {type}");
    }

    /// <summary>A macaddr8 also takes six bytes. Returns null for a wrong length.</summary>
    public static byte[]? Fitted(byte[] address, string type) => (address.Length, type) switch
    {
        (6, Short) or (8, Long) => address,
        (6, Long) => [.. address[..3], 0xff, 0xfe, .. address[3..]],
        _ => null,
    };

    public static Datum Format(byte[] address) => Datum.Of(string.Join(':', address.Select(part => $"{part:x2}")));
}
