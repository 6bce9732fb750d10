using System.Globalization;

namespace Millrace.Connect.MySql.Servers;

/// <summary>
/// The place and the content of a transaction that was read. It distinguishes two histories with the same
/// <see cref="HistoryMark"/>, whose time has only whole seconds and is also that of a snapshot of a server's memory.
/// </summary>
/// <param name="Length">How many bytes the hash covers.</param>
internal sealed record TransactionMark(string File, uint Start, uint Length, uint Hash)
{
    /// <exception cref="FormatException">The text is no mark.</exception>
    public static TransactionMark Parse(string text)
    {
        return text.Split(':', 4) is [var start, var length, var hash, var file]
            ? new(file, Number(start), Number(length), Number(hash)) : throw Invalid();

        uint Number(string part) =>
            uint.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number
            : throw Invalid();

        FormatException Invalid() => new($"'{text}' is not START:LENGTH:HASH:FILE");
    }

    public override string ToString() => $"{Start}:{Length}:{Hash}:{File}";
}
