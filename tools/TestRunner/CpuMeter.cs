namespace Millrace.TestRunner;

/// <summary>
/// Divides the CPU time of a test program and its servers among the tests that run side by side. A test pays for the
/// processes that its class has started. The program itself and shared servers are divided by running time.
/// </summary>
internal sealed class CpuMeter
{
    private readonly Dictionary<Test, TimeSpan> _runningSince = [];
    private readonly Dictionary<Test, TimeSpan> _ranSinceSample = [];
    private Dictionary<int, double> _previousOwnSeconds = [];
    private double _previousTotal;

    public Dictionary<Test, double> Seconds { get; } = [];

    public IEnumerable<Test> Running => _runningSince.Keys;

    public void Start(Test test, TimeSpan now) => _runningSince[test] = now;

    public void Stop(Test test, TimeSpan now)
    {
        if (_runningSince.Remove(test, out var since) && now > since)
            _ranSinceSample[test] = _ranSinceSample.GetValueOrDefault(test) + now - since;
    }

    public void Sample(IReadOnlyList<ProcessTime> processes, TimeSpan now)
    {
        foreach (var test in Running.ToList())
        {
            Stop(test, now);
            Start(test, now);
        }

        var total = processes.Sum(process => process.OwnSeconds + process.ReapedSeconds);
        var shared = total - _previousTotal;
        foreach (var process in processes)
        {
            var owners = _ranSinceSample.Keys.Where(test => test.Class == process.Owner).ToList();
            if (owners.Count == 0)
                continue;
            var used = process.OwnSeconds - _previousOwnSeconds.GetValueOrDefault(process.Id);
            Charge(owners, used);
            shared -= used;
        }

        // The total falls when a process is killed before its children, because their time is then not reaped here.
        Charge([.. _ranSinceSample.Keys], Math.Max(0, shared));
        _previousOwnSeconds = processes.ToDictionary(process => process.Id, process => process.OwnSeconds);
        _previousTotal = total;
        _ranSinceSample.Clear();
    }

    private void Charge(List<Test> tests, double seconds)
    {
        var allTicks = tests.Sum(test => _ranSinceSample[test].Ticks);
        foreach (var test in tests)
            Seconds[test] = Seconds.GetValueOrDefault(test) + (seconds * _ranSinceSample[test].Ticks / allTicks);
    }
}
