using System.Globalization;

namespace Millrace.Connect.Postgres.Sessions;

/// <summary>The cluster's system ID, timeline and end of WAL, from IDENTIFY_SYSTEM.</summary>
internal sealed record ServerIdentity(string SystemId, int Timeline, Lsn WalEnd)
{
    public uint DatabaseOid { get; init; }

    /// <summary>When the server started, in milliseconds since the Unix epoch.</summary>
    public long StartMs { get; init; }

    /// <summary>The timeline history file, which has the switch points; empty on the first timeline.</summary>
    public string TimelineHistory { get; init; } = "";

    /// <summary>The LSN at which the server left a timeline; null if it is still on it, or never was.</summary>
    public Lsn? SwitchPoint(int timeline)
    {
        foreach (var line in TimelineHistory.Split('\n'))
        {
            var fields = line.Split((char[]?)null, 3, StringSplitOptions.RemoveEmptyEntries);
            if (fields.Length >= 2 && int.TryParse(fields[0], CultureInfo.InvariantCulture, out var left)
                && left == timeline && Lsn.TryParse(fields[1], out var at))
                return at;
        }
        return null;
    }
}
