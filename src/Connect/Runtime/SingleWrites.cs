using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime;

/// <summary>How a PUT, PATCH or DELETE of one connector changes the records of captures. Pure.</summary>
internal static class SingleWrites
{
    /// <summary>The captures for which a plan is outdated that has read the connector before the write.</summary>
    /// <param name="before">Null for a new connector.</param>
    /// <param name="after">Null for a deletion, which takes a capture's own record with it.</param>
    public static IEnumerable<string> CapturesOf(
        string connector, IReadOnlyDictionary<string, string>? before, IReadOnlyDictionary<string, string>? after)
    {
        var read = new[] { before, after }.Select(it => it?.GetValueOrDefault(CaptureRows.CaptureProperty))
            .OfType<string>().Except([connector]);
        if (before is null || after is null)
            return read;

        // The worker appends a repair to the earlier ones, so no plan can overwrite it.
        if (before.Except(after).Concat(after.Except(before)).All(it => it.Key == JournalProperties.Repairs.Name))
            return [];
        var isCapture = JournalProperties.HasJournal(before) || JournalProperties.HasJournal(after);
        return isCapture ? read.Append(connector) : read;
    }

    /// <summary>It keeps the id of its last change, which another node may still send again.</summary>
    /// <param name="record">Null if the capture has none yet.</param>
    public static StoredCapture Next(StoredCapture? record) => record is null
        ? new StoredCapture(Version: 1, Guid.Empty, Readers: "")
        : record with { Version = record.Version + 1 };
}
