using System.Globalization;
using System.Text;

namespace Millrace.Connect.Postgres.Migrations;

/// <summary>
/// The logical message with which the event trigger marks a transaction that has DDL. Any user can write one, so it
/// only says where to look in the catalog. Its text is "ddl:IDS:OIDS", with commas between the numbers.
/// </summary>
/// <param name="Transactions">The ids of the subtransactions that have run the statement.</param>
/// <param name="Dropped">The tables that it has dropped.</param>
internal sealed record DdlNotice(IReadOnlyList<uint> Transactions, IReadOnlyList<uint> Dropped)
{
    private const int MaxBytes = 1 << 20;

    /// <summary>Returns null for any other message.</summary>
    public static DdlNotice? Parse(ReadOnlySpan<byte> message) =>
        message.Length <= MaxBytes && Encoding.ASCII.GetString(message).Split(':') is ["ddl", var ids, var oids]
            ? new([.. Numbers(ids)], [.. Numbers(oids)]) : null;

    private static IEnumerable<uint> Numbers(string list)
    {
        foreach (var digits in list.Split(','))
        {
            if (uint.TryParse(digits, CultureInfo.InvariantCulture, out var number))
                yield return number;
        }
    }
}
