using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Readers;

/// <summary>
/// Ends a session when its reader gets its own lists, or other ones, as it does when another reader wants more. A
/// capture stores its lists in its state, so a commit with a new state precedes each row that has more than before.
/// </summary>
/// <param name="seen">The capture's configuration as the session has it.</param>
internal sealed class ListsWatch(IConnectors connectors, string reader, ConnectorConfig seen)
{
    /// <inheritdoc cref="EntryFilter"/>
    /// <exception cref="OutdatedSessionException">The reader has other lists now.</exception>
    public async ValueTask<IReadOnlyList<JournalEntry>> CheckAsync(
        IReadOnlyList<JournalEntry> entries, CancellationToken cancellation)
    {
        if (!entries.Any(entry => entry is CommitEntry { HasNewState: true }) || !IsShared())
            return entries;

        // In a cluster, this node may not have heard of the change, so the stored configuration decides.
        var shared = await connectors.ConfigAsync(seen.Name, cancellation);
        var present = shared.For(reader, connectors.Plugins);
        var isCurrent = (seen.ReaderSelection, present.ReaderSelection) switch
        {
            (null, null) => true,
            (null, _) => HasSeenLists(present) && HasSeenLists(shared), // A running copy need not begin again.
            (_, var own) => own is not null && HasSeenLists(present),
        };
        return isCurrent ? entries : throw new OutdatedSessionException();
    }

    private bool HasSeenLists(ConnectorConfig capture) =>
        new Selection(capture, stored: null).Current.ToHashSet().SetEquals(new Selection(seen, stored: null).Current);

    private bool IsShared() => connectors.Properties(seen.Name) is { } capture
        && (capture.ContainsKey(JournalProperties.Readers.Name) || capture.ContainsKey(CaptureProperties.UsedBySql.Name)
            || connectors.States.Any(other => other.Name != reader && CaptureOf(other.Name) == seen.Name));

    private string? CaptureOf(string sink) =>
        connectors.Properties(sink)?.GetValueOrDefault(PipelineSettings.CaptureProperty);
}
