namespace Millrace.Connect.Runtime;

/// <summary>Reports each start of a connector that this worker owns. A handler must not block.</summary>
internal sealed class ConnectorStarts
{
    public event EventHandler<ConnectorStart>? Started;

    public void Report(string name, IReadOnlyDictionary<string, string> properties, CancellationToken stopped) =>
        Started?.Invoke(this, new ConnectorStart(name, properties, stopped));
}

/// <param name="stopped">Cancelled when the connector is stopped, changed, deleted or moved.</param>
internal sealed class ConnectorStart(
    string name, IReadOnlyDictionary<string, string> properties, CancellationToken stopped) : EventArgs
{
    public string Name => name;

    public IReadOnlyDictionary<string, string> Properties => properties;

    public CancellationToken Stopped => stopped;
}
