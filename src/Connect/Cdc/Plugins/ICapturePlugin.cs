using Millrace.Base;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;

namespace Millrace.Connect.Cdc.Plugins;

/// <summary>A plugin that captures the changes of a database.</summary>
public interface ICapturePlugin : IConnectorPlugin
{
    /// <param name="config">The connector's properties.</param>
    /// <param name="bootstrapServers">The cluster to read from unless the configuration names another.</param>
    CaptureVerification NewVerification(ConnectorConfig config, string bootstrapServers);

    /// <summary>The capture's database, for those who copy its tables.</summary>
    internal ICopySource CopySourceOf(ConnectorConfig config, Action<Notice> log);

    /// <summary>Runs work that reads the capture's database, and cancels it if its connections freeze.</summary>
    /// <exception cref="Tasks.FrozenException">They have frozen.</exception>
    internal Task WatchAsync(
        ConnectorConfig config, Func<CancellationToken, Task> work, CancellationToken cancellation);

    /// <summary>The capture's journal, for those who read its rows, with the configuration's tables and masks.
    /// </summary>
    internal IJournal JournalOf(ConnectorConfig config, string bootstrapServers);
}
