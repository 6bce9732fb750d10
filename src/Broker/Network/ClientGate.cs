namespace Millrace.Broker.Network;

/// <summary>
/// Lets a node turn its clients away, so that they ask another. Thread-safe.
/// 1. Closing the gate closes every connection that has entered, and none enters until it is open again.
/// </summary>
internal sealed class ClientGate
{
    private readonly Lock _lock = new();
    private readonly HashSet<Connection> _entered = [];
    private bool _isClosed;

    public bool TryEnter(Connection connection)
    {
        lock (_lock)
            return !_isClosed && _entered.Add(connection);
    }

    public void Exit(Connection connection)
    {
        lock (_lock)
            _entered.Remove(connection);
    }

    public void Close()
    {
        List<Connection> entered;
        lock (_lock)
        {
            _isClosed = true;
            entered = [.. _entered];
        }

        entered.ForEach(connection => connection.Leave());
    }

    public void Open()
    {
        lock (_lock)
            _isClosed = false;
    }
}
