using System.Diagnostics;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines.Status;

/// <summary>Waits for what a capture finds in its database's catalog instead of in its log.</summary>
internal sealed class CaptureWait(IConnectors connectors, ConnectorConfig source)
{
    private static readonly TimeSpan SearchTimeout = TimeSpan.FromSeconds(15), Tick = TimeSpan.FromMilliseconds(50);

    /// <summary>Whether a connector in this state needs no user, so that it is worth a wait.</summary>
    public static bool ContinuesByItself(string state) => state is "RUNNING" or "UNASSIGNED" or "RESTARTING";

    /// <summary>
    /// Waits until a capture that has to search for migrations and new tables has found those that exist now.
    /// </summary>
    /// <returns>False if the capture stops, or if that takes too long, as when a table is locked.</returns>
    public async Task<bool> AwaitDefinitionsAsync(CancellationToken cancellation)
    {
        var database = ((ICapturePlugin)connectors.Plugins.Of(source.Given)).CopySourceOf(source, _ => { });
        using var journal = new CaptureJournal(source, connectors.BootstrapServers);
        (string? State, int Unfollowed)? compared = null;
        for (var waiting = Stopwatch.StartNew(); waiting.Elapsed < SearchTimeout; await Task.Delay(Tick, cancellation))
        {
            if (!connectors.States.Any(it => it.Name == source.Name && ContinuesByItself(it.State)))
                return false;
            if (await journal.EndAsync(cancellation) is not { } end)
                continue;
            var state = await journal.StateAtAsync(end, cancellation);
            var unfollowed = connectors.States.Where(it => it.Name == source.Name).SelectMany(it => it.Findings)
                .Select(finding => UnfollowedTables.TableOf(finding)?.Name).OfType<string>().ToList();
            if (compared == (state, unfollowed.Count))
                continue;
            compared = (state, unfollowed.Count);
            await using var view = await database.OpenViewAsync(readers: 0, end.Source, cancellation);
            var expected = view.Tables.Select(table => table.Names.FullName).Except(unfollowed).ToHashSet();
            if (await view.AgreesAsync(state, tables: null, cancellation)
                && expected.IsSubsetOf(view.Tables.Select(table => table.Names.FullName)))
                return true;
        }
        return false;
    }
}
