using Millrace.Base;
using Millrace.Broker.Cluster.Control;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol.Messages;

namespace Millrace.Broker.Cluster.Lifecycle;

/// <summary>
/// Reports this node's settings that are not in force, and on the active controller the throttles that outlast their
/// reassignments. It runs on the background loop.
/// </summary>
internal sealed class SettingsWatch(
    ILoop loop, BrokerSettings settings, NodeMetadata metadata, ControllerChannel controller, Action<Notice> log)
{
    private const int IntervalMs = 5000;

    private static readonly string[] Throttles =
        ["leader.replication.throttled.replicas", "follower.replication.throttled.replicas"];

    private List<string>? _ofController;
    private List<Problem> _overridden = [];
    private List<Problem> _throttles = [];
    private HashSet<string> _idleThrottles = [];

    private bool IsController => metadata.ControllerId == metadata.NodeId;

    public void Start() => loop.Post(Run);

    private static Problem Forgotten(string topic) => new("throttle_forgotten", ProblemSeverity.Warning,
        $"The replication of topic {topic} is throttled, and no reassignment runs. A replica that falls behind may "
            + "not catch up.",
        $"Run 'millrace config delete topic/{topic} {string.Join(' ', Throttles)}'.")
    {
        Subject = topic,
    };

    private void Run()
    {
        if (IsController)
            _ofController = null;
        else if (SettingsInForce.ForController(settings).Count > 0)
            RequestControllerSettings();
        CheckSettings();
        CheckThrottles();
        loop.Schedule(loop.Steady + IntervalMs, Run);
    }

    /// <summary>A controller of version 0.2.0 returns none.</summary>
    private void RequestControllerSettings() => controller.Send<DescribeQuorumResponse>(
        ApiKey.DescribeQuorum, new DescribeQuorumRequest { IncludeSettings = true }, response => loop.Post(() =>
        {
            _ofController = response.Settings ?? _ofController;
            CheckSettings();
        }));

    private void CheckSettings() =>
        _overridden = Replace(_overridden, [.. SettingsInForce.Overridden(settings, metadata.Image, _ofController)]);

    /// <summary>A throttle is set just before its reassignment and removed just after, so it must be seen twice.
    /// </summary>
    private void CheckThrottles()
    {
        HashSet<string> idle =
        [
            .. from topic in IsController ? metadata.Image.Topics.Values : []
               where Throttles.Any(name => topic.Configs.GetValueOrDefault(name, "").Length > 0)
               where !topic.Partitions.Any(partition => partition.IsReassigning)
               select topic.Name,
        ];
        _throttles = Replace(_throttles, [.. idle.Intersect(_idleThrottles).Select(Forgotten)]);
        _idleThrottles = idle;
    }

    private List<Problem> Replace(List<Problem> before, List<Problem> now)
    {
        foreach (var gone in before.ExceptBy(now.Select(problem => problem.Subject), problem => problem.Subject))
            log.Resolve(gone.Kind, gone.Subject);
        now.ForEach(log.Report);
        return now;
    }
}
