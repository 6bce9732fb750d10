using System.Globalization;
using Millrace.Connect.Cdc.Verification;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>
/// The transactions that a query saw: PostgreSQL's pg_snapshot. The stream uses 32-bit transaction IDs, which wrap
/// around; the server keeps all IDs compared here within two billion of each other.
/// </summary>
internal sealed class TransactionSnapshot(uint next, IEnumerable<uint> running) : IVisibleTransactions
{
    /// <summary>
    /// Selects the snapshot and the age of its xmax. Running transactions from xmax on are not listed in a pg_snapshot;
    /// the age gives their number without consuming a transaction ID.
    /// </summary>
    public const string Sql =
        "concat(pg_current_snapshot(), ':', age(pg_snapshot_xmax(pg_current_snapshot())::xid))";

    private readonly HashSet<uint> _running = [.. running];

    /// <summary>The transactions that had begun to write and not ended.</summary>
    public IReadOnlyCollection<uint> Running => _running;

    /// <summary>The first transaction that had not begun.</summary>
    public uint Next { get; } = next;

    /// <summary>Reads what <see cref="Sql"/> gives, <c>xmin:xmax:running,running:age</c>.</summary>
    public static TransactionSnapshot Parse(string text)
    {
        var parts = text.Split(':');
        if (parts.Length != 4)
            throw new FormatException($"'{text}' is not a pg_snapshot");
        var (xmax, age) = (Low(parts[1]), int.Parse(parts[3], CultureInfo.InvariantCulture));
        var listed = parts[2].Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Low);
        return new TransactionSnapshot(
            xmax + (uint)age, listed.Concat(Enumerable.Range(0, age).Select(newer => xmax + (uint)newer)));
    }

    /// <summary>Whether the query saw what <paramref name="transaction"/> did, or that it was rolled back.</summary>
    public bool Sees(uint transaction) => Precedes(transaction, Next) && !_running.Contains(transaction);

    public static bool Precedes(uint transaction, uint other) => (int)(transaction - other) < 0;

    private static uint Low(string id) => (uint)ulong.Parse(id, CultureInfo.InvariantCulture);
}
