using System.Text;
using Millrace.Connect.MySql.Binlog;
using Millrace.Connect.MySql.Servers;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>The servers compare the names of savepoints without regard to case and accents.</summary>
internal static class SavepointNames
{
    /// <summary>
    /// Returns the savepoint of SAVEPOINT or ROLLBACK TO, in a form that is equal for all spellings; otherwise null.
    /// </summary>
    public static ValueTask<string?> OfAsync(BinlogEvent next, Server server, CancellationToken cancellation)
    {
        var sql = next.Kind == EventKind.Query ? next.Sql.Span : [];
        var start = sql.StartsWith("SAVEPOINT "u8) ? "SAVEPOINT ".Length
            : sql.StartsWith("ROLLBACK TO "u8) ? "ROLLBACK TO ".Length : 0;
        if (start == 0)
            return default;
        var name = sql[start..].Trim("`\""u8);
        return Ascii.IsValid(name) ? new(Encoding.ASCII.GetString(name).ToUpperInvariant())
            : WeighAsync(Convert.ToHexString(name), server, cancellation);
    }

    /// <summary>A character's weight is the code of its capital letter without the accent.</summary>
    private static async ValueTask<string?> WeighAsync(string hex, Server server, CancellationToken cancellation) =>
        Encoding.BigEndianUnicode.GetString(Convert.FromHexString(await server.ScalarAsync(
            $"SELECT HEX(WEIGHT_STRING(CONVERT(X'{hex}' USING utf8mb4) COLLATE utf8mb4_general_ci))", cancellation)));
}
