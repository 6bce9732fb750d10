using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Sources;
using Millrace.Connect.SqlServer.Catalog;

namespace Millrace.Connect.SqlServer.Reading;

/// <summary>
/// The source's state: for each table, the LSN from which the topics need its changes. A change table that starts later
/// than both this and the position has lost some. Without it, that would look like a table that was just enabled.
/// </summary>
internal sealed class Coverage(ImmutableDictionary<string, Lsn> tables) : ISourceOffset
{
    public static Coverage Empty { get; } = new([]);

    public IEnumerable<string> Tables => tables.Keys;

    public static Coverage Parse(JsonNode state) =>
        new(state.AsObject().ToImmutableDictionary(table => table.Key, table => Lsn.Parse(table.Value?.ToString())));

    /// <summary>The LSN from which each table's capture instances have all changes.</summary>
    public static Dictionary<string, Lsn> Starts(IEnumerable<CaptureInstance> instances) =>
        instances.GroupBy(instance => instance.Table.FullName, instance => instance.Start)
            .ToDictionary(table => table.Key, table => table.MinBy(start => start.Value));

    public bool Knows(string table) => tables.ContainsKey(table);

    public Coverage With(IEnumerable<KeyValuePair<string, Lsn>> starts) => new(tables.SetItems(starts));

    public Coverage Without(IEnumerable<string> names) => new(tables.RemoveRange(names));

    /// <summary>Returns what a database's change tables lack; null if the stream can continue.</summary>
    /// <param name="database">The database.</param>
    /// <param name="needed">The first LSN that is not in the topics.</param>
    /// <param name="log">The LSNs that the change tables cover.</param>
    /// <param name="starts">The result of <see cref="Starts"/> for the captured tables.</param>
    /// <param name="disabled">Tables that exist, and have lost their last capture instance.</param>
    public LogGap? GapOf(
        string database, Lsn needed, LogRange log, Dictionary<string, Lsn> starts, IReadOnlyList<string> disabled)
    {
        if (needed > log.Last.Next)
            return new LogGap("log_rewound", $"the change tables of {database} end at {log.Last}, before the "
                + "connector's position: the database was restored or replaced");
        var late = starts.Where(table => tables.TryGetValue(table.Key, out var since)
            && table.Value > since && table.Value > needed).ToList();
        if (late.Count > 0 && log.First > needed)
            return new LogGap("changes_cleaned_up", $"the change tables of {database} start at {log.First}, so the "
                + $"changes from {needed} on are missing: the cleanup job has removed them, or CDC was enabled again");
        List<string> names = [.. late.Select(table => table.Key), .. disabled];
        return names.Count == 0 ? null : new LogGap("capture_instance_dropped",
            $"a capture instance of {NameList.Of(names)} was disabled before the connector had read it to the start of "
            + $"the next one, so changes from {needed} on may be missing")
        {
            Tables = names,
            State = With(late).Without(disabled),
            IsCertain = false,
        };
    }

    public byte[] ToJson() =>
        JsonSerializer.SerializeToUtf8Bytes(tables.ToDictionary(table => table.Key, table => table.Value.ToString()));
}
