using Millrace.Protocol.Messages;

namespace Millrace.Testing;

/// <summary>The injected faults, in the order in which the test added them. Thread-safe.</summary>
internal sealed class Faults
{
    private readonly Lock _lock = new();
    private readonly List<Fault> _faults = [];

    public Fault Add(Fault fault)
    {
        lock (_lock)
            _faults.Add(fault);
        return fault;
    }

    public void Remove(Fault fault)
    {
        lock (_lock)
            _faults.Remove(fault);
    }

    public void Clear()
    {
        lock (_lock)
            _faults.Clear();
    }

    /// <summary>The fault that applies to the next request of an API, if any.</summary>
    public Fault? Meet(ApiKey api)
    {
        lock (_lock)
        {
            var fault = _faults.Find(fault => fault.Api == api);
            if (fault?.IsLast() == true)
                _faults.Remove(fault);
            return fault;
        }
    }
}
