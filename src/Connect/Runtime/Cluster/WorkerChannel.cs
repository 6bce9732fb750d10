using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Placing;
using Millrace.Client.Producing;
using Millrace.Client.Tables;
using Millrace.Connect.Config;
using Millrace.Schemas.Journal;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>The format of the workers' topic: the placement, and the reports that travel with it. Thread-safe.
/// </summary>
internal sealed class WorkerChannel
{
    /// <summary>The unit of the stored connectors.</summary>
    public const string Stored = "";

    private const int EntriesPerAppend = 100;

    private static readonly JsonSerializerOptions Json = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new JsonStringEnumConverter() },
    };

    private readonly ITableLog _log;
    private readonly TimeProvider _time;
    private readonly Action<WorkerMessage> _received;
    private readonly ConcurrentDictionary<int, WorkerMessage> _announcements = [];

    /// <summary>The nodes whose last message is of an earlier release, with this node's beats at that time.</summary>
    private readonly ConcurrentDictionary<int, long> _withoutEntries = [];

    /// <summary>The units of the keys whose last message has a secret that an earlier version did not mask.</summary>
    private readonly ConcurrentDictionary<string, string> _exposed = [];

    private volatile ImmutableSortedDictionary<string, UnitReport> _reports =
        ImmutableSortedDictionary.Create<string, UnitReport>(StringComparer.Ordinal);

    private volatile bool _hasJoined;

    /// <param name="received">Gets each message that is read.</param>
    public WorkerChannel(ITableLog log, Worker self, TimeProvider time, Action<WorkerMessage> received)
    {
        (_log, _time, _received) = (log, time, received);
        Service = new PlacementTopic(log, self, Read, time);
        Claims = new UnitClaims(Service, news => RecordOf(MessageOf(news)));
    }

    public PlacementTopic Service { get; }

    public UnitClaims Claims { get; }

    public ConnectorEntries Entries { get; } = new(Json);

    /// <summary>An idle node still reads. But while one node beats, all do, so a silent one has gone.</summary>
    public bool AllReadEntries => _withoutEntries.All(node => Placement.Beats - node.Value >= Placement.MaxSilentBeats);

    public Placement Placement => Service.Current;

    public Worker Self => Placement.Self;

    /// <inheritdoc cref="WorkerMessage.Address"/>
    public string? Address { get; set; }

    public ImmutableSortedDictionary<string, UnitReport> Reports => _reports;

    /// <summary>The last announcement of each live worker.</summary>
    public IEnumerable<WorkerMessage> Alive => Placement.Live.Select(member => _announcements[member.Worker.NodeId]);

    /// <summary>Whether this node has listened long enough to know the live workers, and each reads stored rows.
    /// </summary>
    public bool AllReadRows => Placement.Beats >= Placement.MaxSilentBeats
        && Alive.All(worker => worker.JournalVersion >= FrameSeal.RowsVersion);

    public Ownership? OwnershipOf(string unit) => Placement.Holds.GetValueOrDefault(unit)?.Ownership;

    /// <summary>Whether the states of a unit are those of its current owner.</summary>
    public bool IsReported(string unit) =>
        _reports.GetValueOrDefault(unit)?.Epoch is { } epoch && epoch == OwnershipOf(unit)?.Epoch;

    /// <summary>The owner of a unit, if it has reported and is not silent.</summary>
    public Worker? ServedBy(string unit) => Placement.Holds.GetValueOrDefault(unit) is { IsReleased: false } hold
        && IsReported(unit) && Service.Now - hold.HeardAt < UnitClaims.Silence ? hold.Ownership.Owner : null;

    public WorkerMessage Message(WorkerMessageKind kind, string unit) =>
        new(kind, unit, Self)
        {
            WrittenAt = _time.GetUtcNow(),
            Address = Address,
            JournalVersion = FrameSeal.RowsVersion,
            ReadsEntries = true,
        };

    /// <summary>Reads what the others have written so far. Only later announcements show that a node is alive.
    /// </summary>
    public async Task JoinAsync(CancellationToken cancellation)
    {
        await Claims.CatchUpAsync(cancellation);
        _hasJoined = true;
    }

    /// <inheritdoc cref="PlacementTopic.WriteAsync"/>
    public Task WriteAsync(WorkerMessage message, CancellationToken cancellation) =>
        Service.WriteAsync(RecordOf(message), cancellation);

    /// <inheritdoc cref="PlacementTopic.UntilAsync"/>
    public Task UntilAsync(Func<bool> condition, CancellationToken cancellation) =>
        Service.UntilAsync(condition, cancellation);

    /// <summary>Makes these the only entries up to an epoch. The next heartbeat puts them into effect.</summary>
    /// <exception cref="IOException">The topic is unavailable.</exception>
    public async Task WriteEntriesAsync(long epoch, IEnumerable<PlainRecord> entries, CancellationToken cancellation)
    {
        foreach (var changes in Entries.ChangesTo(epoch, entries).Chunk(EntriesPerAppend))
            await AppendAsync(changes, cancellation);
    }

    /// <summary>Overwrites the former owners' properties that show secrets, so that compaction removes them.</summary>
    /// <exception cref="IOException">The topic is unavailable.</exception>
    public async Task EraseExposedAsync(string unit, CancellationToken cancellation)
    {
        foreach (var (key, _) in _exposed.Where(exposed => exposed.Value == unit))
        {
            await AppendAsync([new(Encoding.UTF8.GetBytes(key), "{}"u8.ToArray())], cancellation);
            _exposed.TryRemove(key, out _);
        }
    }

    private async Task AppendAsync(PlainRecord[] records, CancellationToken cancellation)
    {
        try
        {
            await _log.AppendAsync(records, cancellation);
        }
        catch (ClusterException refused)
        {
            throw new IOException(refused.Message, refused);
        }
    }

    private static PlainRecord RecordOf(WorkerMessage message) =>
        new(Encoding.UTF8.GetBytes(message.Key()), JsonSerializer.SerializeToUtf8Bytes(message, Json));

    private static bool IsExposed(KeyValuePair<string, string> property) =>
        Secrets.Shown(property.Key, property.Value) != property.Value;

    /// <summary>Returns null for a record that is no message of this version, which every such node skips.</summary>
    private static WorkerMessage? Parse(byte[]? value)
    {
        try
        {
            return value is null ? null : JsonSerializer.Deserialize<WorkerMessage>(value, Json);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private WorkerMessage MessageOf(PlacementEvent news) => news switch
    {
        Claimed claim => Message(WorkerMessageKind.Claim, claim.Unit),
        Released release => Message(WorkerMessageKind.Release, release.Unit) with { Ownership = release.Ownership },
        _ => Message(WorkerMessageKind.Probe, ""),
    };

    private IEnumerable<PlacementEvent> Read(ReadRecord record)
    {
        if (Entries.TryApply(record) || Parse(record.Value) is not { Unit: { } unit, Worker: not null } message)
            return [];
        if (message.ReadsEntries)
            _withoutEntries.TryRemove(message.Worker.NodeId, out _);
        else
            _withoutEntries[message.Worker.NodeId] = Placement.Beats;
        var isOwners = message.Kind == WorkerMessageKind.Claim
            || message.Ownership?.Epoch >= (OwnershipOf(unit)?.Epoch ?? 0);
        if (isOwners && SourceUnit.NameOf(unit) is null)
        {
            var whole = message.HasEntries ? Entries.Fill(message) : message;
            _reports = _reports.SetItem(unit, (_reports.GetValueOrDefault(unit) ?? new()).After(whole));
        }

        if (message.Properties?.Values.SelectMany(all => all).Any(IsExposed) == true)
            _exposed[message.Key()] = unit;
        else if (message.Properties is not null)
            _exposed.TryRemove(message.Key(), out _);
        var isAnnouncement = message.Kind == WorkerMessageKind.Tasks && _hasJoined;
        if (isAnnouncement)
            _announcements[message.Worker.NodeId] = message;
        _received(message);
        return isAnnouncement ? message.Ownerships().Prepend(message.Presence()) : message.Ownerships();
    }
}
