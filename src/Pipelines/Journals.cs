using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;

namespace Millrace.Pipelines;

internal static class Journals
{
    /// <summary>Opens a capture's journal for a reader of its rows or events.</summary>
    public static IJournal JournalOf(this IConnectors connectors, ConnectorConfig capture) =>
        ((ICapturePlugin)connectors.Plugins.Of(capture.Given)).JournalOf(capture, connectors.BootstrapServers);
}
