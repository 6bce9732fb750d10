using Millrace.Broker.Partitions;

namespace Millrace.Broker.Tiering;

/// <summary>
/// Lets one partition at a time compact in the store, because of the offset map's size. The others continue their
/// rounds, and are woken in order.
/// </summary>
internal sealed class CleanerTurns
{
    private readonly List<Partition> _waiting = [];
    private bool _isTaken;

    public bool TryTake(Partition replica)
    {
        if (!_isTaken)
        {
            _waiting.Remove(replica);
            return _isTaken = true;
        }

        if (!_waiting.Contains(replica))
            _waiting.Add(replica);
        return false;
    }

    public void Release()
    {
        _isTaken = false;
        if (_waiting is not [var next, ..])
            return;
        _waiting.RemoveAt(0);
        (next.Remote as RemotePartition)?.Wake();
    }
}
