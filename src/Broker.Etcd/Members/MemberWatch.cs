using System.Diagnostics;
using Millrace.Base;
using Millrace.Broker.Etcd.Gateway;

namespace Millrace.Broker.Etcd.Members;

/// <summary>
/// Reports a voter's etcd member as a node problem while it does not serve. Nothing else shows that, because the node
/// then works through the other voters' members. Thread-safe.
/// </summary>
/// <param name="member">The member.</param>
/// <param name="isExpected">Returns whether the node is to have a member.</param>
/// <param name="log">The server's log.</param>
internal sealed class MemberWatch(EtcdEndpoint member, Func<bool> isExpected, Action<Notice> log)
{
    private const string Kind = "etcd_member_down";
    private const string Starting = "This voter's etcd member is starting.";

    /// <summary>Longer than a start or an election, during which a healthy member does not serve.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(10);

    /// <summary>A member that exits again and again, as on a full disk, serves for a moment each time.</summary>
    private static readonly TimeSpan Probation = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan IntervalWhileServing = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan IntervalWhileDown = TimeSpan.FromMilliseconds(200);

    private readonly Lock _lock = new();
    private readonly Stopwatch _silence = new();
    private volatile string? _whyDown = Starting;
    private volatile bool _isLearner;
    private volatile int _exits;
    private Stopwatch? _probation; // runs from the first response after an exit; null once that has passed
    private string? _version;
    private bool _isReported;

    /// <summary>Why the member does not serve, as a sentence; null if it does, or need not.</summary>
    public string? WhyDown => isExpected() ? _whyDown : null;

    public bool IsVoting => _whyDown is null && !_isLearner;

    private string Name =>
        _version is null ? "This voter's etcd member" : $"This voter's etcd member (version {_version})";

    public async Task RunAsync(CancellationToken stop)
    {
        var wasExpected = false;
        while (true)
        {
            var isExpectedNow = isExpected();
            if (!wasExpected || !isExpectedNow)
                Reset();
            if (isExpectedNow)
                await CheckAsync(stop);
            wasExpected = isExpectedNow;
            await Task.Delay(_whyDown is null ? IntervalWhileServing : IntervalWhileDown, stop);
        }
    }

    /// <summary>Reports the problem at once. It lasts until a later process has served for a while.</summary>
    public void ReportExit(string? version, string cause, string remedy)
    {
        lock (_lock)
        {
            _exits++;
            _version = version;
            _probation = new Stopwatch();
            Report($"{Name} does not run: {cause.TrimEnd('.', '?')}.", remedy);
        }
    }

    /// <summary>No member runs. If the node is to have one, it counts as starting until it serves.</summary>
    public void Reset()
    {
        var isStarting = isExpected();
        lock (_lock)
        {
            _exits++;
            if (isStarting)
                MemberStatus.Report(log, version: null);
            else
                MemberStatus.ReportNone(log);
            Resolve();
            _whyDown = Starting;
        }
    }

    private async Task CheckAsync(CancellationToken stop)
    {
        var exits = _exits;
        string? version = null;
        string? obstacle;
        try
        {
            var status = await member.CallAsync("maintenance/status", [], stop);
            version = status["version"]?.ToString();
            _isLearner = (bool?)status["isLearner"] == true;
            obstacle = status["leader"]?.ToString() is null or "0" ? "it has no leader" : null;
        }
        catch (EtcdException)
        {
            obstacle = "it does not respond";
        }

        stop.ThrowIfCancellationRequested();
        lock (_lock)
        {
            // The response may be that of a process which has exited since.
            if (exits != _exits)
                return;
            _version = version ?? _version;
            if (obstacle is null)
                OnServing();
            else if (!_isReported)
                OnSilent(obstacle);
        }
    }

    private void OnServing()
    {
        _probation?.Start();
        if (_probation?.Elapsed < Probation)
            return;
        Resolve();
        if (_whyDown is not null)
            MemberStatus.Report(log, _version ?? "unknown");
        _whyDown = null;
    }

    private void Resolve()
    {
        if (_isReported)
            log.Resolve(Kind);
        _isReported = false;
        _probation = null;
        _silence.Reset();
    }

    private void OnSilent(string obstacle)
    {
        var text = $"{Name} does not serve: {obstacle}.";
        _whyDown = text;
        _silence.Start();
        if (_silence.Elapsed > MaxSilence)
        {
            Report(text, "Stop no other voter meanwhile. Check that the voters run and reach each other's controller "
                + "listeners, and read this node's log.");
        }
    }

    private void Report(string text, string remedy)
    {
        _whyDown = text;
        _isReported = true;
        log.Report(new Problem(Kind, ProblemSeverity.Error, text, remedy));
    }
}
