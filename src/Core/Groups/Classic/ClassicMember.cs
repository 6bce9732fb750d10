using Millrace.Core.Coordinators;
using Millrace.Core.Model;
using Millrace.Protocol.Messages;

namespace Millrace.Core.Groups.Classic;

/// <summary>A JoinGroup or SyncGroup request whose response waits for the other members.</summary>
internal readonly record struct ParkedRequest(PendingReply Token, short ApiVersion);

/// <summary>
/// A protocol that a member supports, with its protocol-specific metadata (a subscription, for consumers).
/// </summary>
internal readonly record struct MemberProtocol(string Name, byte[] Metadata);

/// <summary>A member of a classic group. Owned by its <see cref="ClassicGroup"/>, which counts parked joins.</summary>
internal sealed class ClassicMember(string memberId, string? instanceId)
{
    private const long BytesPerProtocol = 64;

    public string MemberId { get; } = memberId;

    /// <summary>Set for static members (KIP-345).</summary>
    public string? InstanceId { get; } = instanceId;

    public string ClientId { get; set; } = "";

    public string ClientHost { get; set; } = "";

    public int SessionTimeoutMs { get; set; }

    public int RebalanceTimeoutMs { get; set; }

    /// <summary>The supported protocols, in the member's order of preference.</summary>
    public MemberProtocol[] Protocols { get; set; } = [];

    public byte[] Assignment { get; set; } = [];

    /// <summary>
    /// True until the member gets its first JoinGroup response; it cannot send heartbeats before that.
    /// </summary>
    public bool IsNew { get; set; }

    /// <summary>True from the JoinGroup response until the member's SyncGroup request arrives.</summary>
    public bool OwesSync { get; set; }

    /// <summary>When the session ends, unless a heartbeat comes before.</summary>
    public Instant SessionEnd { get; set; } = Instant.Never;

    public ParkedRequest? Join { get; set; }

    public ParkedRequest? Sync { get; set; }

    /// <summary>
    /// When the member expires. A member with a parked request cannot send heartbeats, so it does not expire, except
    /// for a new member waiting on its first join.
    /// </summary>
    public Instant Deadline => (Join is not null && !IsNew) || Sync is not null ? Instant.Never : SessionEnd;

    /// <summary>The member's approximate size in memory.</summary>
    public long Bytes => Group.BytesPerMember + Protocols.Sum(one => BytesOf(one.Name, one.Metadata.Length));

    /// <summary>The approximate size in memory of a member with these protocols.</summary>
    public static long BytesOf(List<JoinGroupRequest.Protocol> protocols) =>
        Group.BytesPerMember + protocols.Sum(one => BytesOf(one.Name, one.Metadata.Length));

    public byte[] MetadataOf(string? protocol)
    {
        foreach (var candidate in Protocols)
            if (candidate.Name == protocol)
                return candidate.Metadata;
        return [];
    }

    public bool Supports(string protocol)
    {
        foreach (var candidate in Protocols)
            if (candidate.Name == protocol)
                return true;
        return false;
    }

    /// <summary>True if the member announced exactly these protocols, in this order, with the same metadata.</summary>
    public bool Matches(List<JoinGroupRequest.Protocol> protocols)
    {
        if (protocols.Count != Protocols.Length)
            return false;
        for (var i = 0; i < Protocols.Length; i++)
            if (Protocols[i].Name != protocols[i].Name
                || !protocols[i].Metadata.Span.SequenceEqual(Protocols[i].Metadata))
                return false;
        return true;
    }

    private static long BytesOf(string protocol, int metadata) =>
        BytesPerProtocol + (sizeof(char) * protocol.Length) + metadata;
}
