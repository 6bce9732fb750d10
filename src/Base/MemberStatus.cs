using System.Text.Json;

namespace Millrace.Base;

/// <summary>A voter's etcd member. Requests and responses carry it among the entries of <see cref="NodeProblem"/>.
/// </summary>
/// <param name="Voter">The id of the member's node.</param>
/// <param name="Version">etcd's version; null until the node's present member has served once.</param>
public sealed record MemberStatus(int? Voter, string? Version)
{
    public string ToJson() => JsonSerializer.Serialize(this);

    /// <summary>Skips the entries that are not about a member.</summary>
    public static IEnumerable<MemberStatus> FromJson(IEnumerable<string> entries) =>
        entries.Select(Parse).OfType<MemberStatus>().Where(member => member.Voter is not null);

    /// <summary>Reports the member through its node's log, which passes on only changes.</summary>
    public static void Report(Action<Notice> log, string? version)
    {
        Notice notice = $"This voter's etcd member is starting.";
        if (version is not null)
            notice = $"This voter's etcd member serves, with version {version.As("version")}.";
        notice.Member = new MemberStatus(null, version);
        log.Info(notice);
    }

    /// <summary>Withdraws the last report, for a node that is not a voter.</summary>
    public static void ReportNone(Action<Notice> log)
    {
        Notice notice = $"This node needs no etcd member, because it is not a voter.";
        notice.WithdrawsMember = true;
        log.Info(notice);
    }

    private static MemberStatus? Parse(string json)
    {
        try
        {
            return JsonSerializer.Deserialize<MemberStatus>(json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
