using Millrace.Base;

namespace Millrace.Broker.Cluster;

/// <summary>This node's current problems and its etcd member's state, collected from its log. Thread-safe.</summary>
internal sealed class NodeProblems
{
    /// <summary>Bounds the size of a heartbeat. The log and the metrics have the others.</summary>
    private const int MaxSentPerKind = 10;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Kind, string Subject), Problem> _problems = [];

    /// <summary>Increases with each change.</summary>
    public int Version { get; private set; }

    /// <summary>Null on a node that runs no etcd member.</summary>
    public MemberStatus? Member { get; private set; }

    public IReadOnlyList<Problem> Current
    {
        get
        {
            lock (_lock)
                return [.. _problems.Values];
        }
    }

    /// <summary>Returns a log that records problems here, and passes on everything but their repetitions.</summary>
    public Action<Notice> Watch(Action<Notice> log) => notice =>
    {
        if (notice is { Problem: null, Resolved: null, Member: null, WithdrawsMember: false } || Apply(notice))
            log(notice);
    };

    /// <summary>The problems and the member as the entries of a tagged field.</summary>
    public List<string> ToJson(int nodeId) => Version == 0 ? [] :
    [
        .. Current.GroupBy(problem => problem.Kind).SelectMany(kind => Limited([.. kind.OrderBy(it => it.Severity)]))
            .Select(problem => new NodeProblem(nodeId, problem).ToJson()),
        .. Member is { } member ? [(member with { Voter = nodeId }).ToJson()] : Array.Empty<string>(),
    ];

    private static IEnumerable<Problem> Limited(List<Problem> ofKind) => ofKind.Count <= MaxSentPerKind
        ? ofKind
        : ofKind.Take(MaxSentPerKind).Append(ofKind[MaxSentPerKind] with
        {
            Subject = "",
            Text = $"There are {ofKind.Count - MaxSentPerKind} more problems of this kind.",
            Remedy = "The node's log lists them.",
        });

    /// <summary>Returns whether the notice changes anything.</summary>
    private bool Apply(Notice notice)
    {
        lock (_lock)
        {
            if (notice.Problem is { } problem)
            {
                var key = (problem.Kind, problem.Subject);
                if (_problems.GetValueOrDefault(key) == problem)
                    return false;
                _problems[key] = problem;
            }
            else if (notice.Member is not null || notice.WithdrawsMember)
            {
                if (Member == notice.Member)
                    return false;
                Member = notice.Member;
            }
            else if (!_problems.Remove(notice.Resolved!.Value))
            {
                return false;
            }

            Version++;
            return true;
        }
    }
}
