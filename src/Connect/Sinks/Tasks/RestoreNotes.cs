using Millrace.Client.Routing;
using Millrace.Connect.Config;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>
/// What a sink keeps in the <see cref="TopicHistory"/> because of restores. Owned by one task. Its entries are:
/// - "*", from the last restore: the lowest epoch of versions, and until the target is examined, how many clusters
///   have run since the restore point.
/// - TOPIC, a doubt: how many lost records the target may have, why it is not repaired, and with what force.
/// - TOPIC/TABLE/empty or /filled: how the table was before the topic of that id first wrote it.
/// - /removed/TOPIC: the sink has removed rows that may be another program's, and restore.repair was not given.
/// - "/repairs": the sink repairs by default. Release 0.5.0 wrote no such entry, so a table's entry counts too.
/// - "/held": the last restore may be a rehearsal. Repairs wait until restore.repair differs from the noted value.
/// </summary>
internal sealed class RestoreNotes(ISink sink, ConnectorConfig config, RequestRouter router)
{
    public const string FindingName = "target_ahead", RemovalName = "rows_removed";
    public const int UnknownCount = int.MaxValue;
    private const string Prefix = "/ahead/", Restored = "*", AnyId = "*", Repairs = "/repairs", Held = "/held";
    private const string Removed = "/removed/";
    private const string NotCompared = "the sink has yet to compare them";

    private static readonly TopicIdentity Present = new(0, AnyId, 0);

    private readonly TopicHistory _history = new(router, config, _ => { }, Prefix + config.GroupId);
    private Dictionary<string, TopicIdentity?> _entries = [];

    /// <summary>Whether a record that is written again leaves the target as it is.</summary>
    public bool HasKeys { get; } = sink.IsKeyed(config) && !sink.KeysByOffset(config);

    /// <summary>Whether the doubts of the last restore have yet to be noted.</summary>
    public bool IsUnexamined => _entries.GetValueOrDefault(Restored)?.Count > 0;

    /// <summary>Whether a restored cluster was lost before its first restore point, and its doubts with it.</summary>
    public bool MayLackDoubts => _entries.GetValueOrDefault(Restored)?.Count > 1;

    public List<string> Doubted =>
    [
        .. _entries.Where(it => it.Value is not null && it.Key != Restored && !it.Key.Contains('/'))
            .Select(it => it.Key).Where(Subscription.Selector(config)),
    ];

    /// <summary>The properties with an epoch whose versions are above those of all lost records.</summary>
    public ConnectorConfig Config =>
        HasKeys && _entries.GetValueOrDefault(Restored)?.Epoch is { } epoch
        && epoch > config[SinkProperties.VersionEpoch]
            ? config.With(new(config.All) { [SinkProperties.VersionEpoch.Name] = $"{epoch}" })
            : config;

    public List<Finding> Findings => IsUnexamined
        ? [FindingOf(topic: null, NotCompared)]
        : Doubted.ConvertAll(topic => FindingOf(topic, Uri.UnescapeDataString(_entries[topic]?.Id ?? "")));

    /// <summary>The removals that the user has neither chosen nor confirmed. No comparison shows them.</summary>
    public IEnumerable<Finding> Removals =>
        HasChosenRepair ? [] : RemovalEntries.Select(name => RemovalOf(name[Removed.Length..]));

    /// <summary>Whether the user has accepted the target since the last restore.</summary>
    public bool IsAccepted => config[SinkProperties.RestoreAccepted] == Number;

    /// <summary>Whether a doubt has had no repair yet that may do as much as the properties now allow.</summary>
    public bool AwaitsRepair => IsUnexamined || (HasKeys && Doubted.Exists(topic => _entries[topic]?.Epoch < Force));

    /// <summary>Whether the sink may be made for a release without repairs, and its user has not chosen one since.
    /// </summary>
    public bool PredatesRepairs => !HasChosenRepair
        && !(config.Context.Compatibility.RepairsRestoredSinks && _entries.Keys.Any(IsOfRepairingSink));

    /// <summary>Whether the restore may be a rehearsal, and the user has not changed restore.repair since.</summary>
    public bool IsHeld => _entries.GetValueOrDefault(Held)?.Id is { } noted && (noted == AnyId || noted == GivenRepair);

    /// <summary>The value of restore.repair that is in force.</summary>
    public string Repair =>
        IsHeld || (PredatesRepairs && _entries.ContainsKey(Restored)) ? "none" : config[SinkProperties.RestoreRepair];

    private bool HasChosenRepair => config.Given.ContainsKey(SinkProperties.RestoreRepair);

    private string GivenRepair => HasChosenRepair ? config[SinkProperties.RestoreRepair] : "default";

    private List<string> RemovalEntries =>
    [
        .. _entries.Where(it => it.Value is not null && it.Key.StartsWith(Removed, StringComparison.Ordinal))
            .Select(it => it.Key),
    ];

    private int Number => (_entries.GetValueOrDefault(Restored)?.Epoch ?? 0) + 1;

    private int Force => Repair switch { "none" => 1, "write" => 2, "own" => 3, _ => 4 };

    /// <summary>Changes the whole history for a restore. A refilled topic stands for its predecessor.</summary>
    /// <param name="groups">Sinks that the history may lack.</param>
    public static void Restore(Dictionary<(string Name, string Group), TopicIdentity> entries,
        IEnumerable<string> groups, RestoredTopics topics)
    {
        var (clusters, refilled) = (topics.Ends.Count, topics.Refilled);
        var epochs = entries.ToLookup(it => it.Key.Group, it => it.Value.Epoch);
        var sinks = epochs.Select(it => it.Key).Where(group => !group.StartsWith('/')).Concat(groups).ToHashSet();
        foreach (var (key, identity) in entries.Where(it => refilled.Contains(it.Key.Name.Split('/')[0])).ToList())
        {
            if (sinks.Contains(key.Group))
                entries.Remove(key);
            else if (key.Group.StartsWith(Prefix, StringComparison.Ordinal) && key.Name.Contains('/'))
                entries[key] = identity with { Id = AnyId };
        }

        foreach (var group in sinks)
        {
            var hasNeverRun = !epochs.Contains(group) && !epochs.Contains(Prefix + group);
            if (hasNeverRun || topics.RepairsOlderSinks)
                entries[(Repairs, Prefix + group)] = Present;
            if (topics.HoldsRepairs)
                entries[(Held, Prefix + group)] = Present;
            else
                entries.Remove((Held, Prefix + group));
            var highest = epochs[group].Append(entries.GetValueOrDefault((Restored, Prefix + group))?.Epoch ?? 0).Max();
            entries[(Restored, Prefix + group)] = new TopicIdentity(highest + clusters, AnyId, clusters);
        }
    }

    public async Task<RestoreNotes> ReadAsync(CancellationToken cancellation)
    {
        _entries = await _history.ReadAsync(cancellation);
        return this;
    }

    /// <summary>Marks a sink that has not read any topic yet. Call it before the task stores its topics.</summary>
    public async Task NoteIfNewAsync(CancellationToken cancellation)
    {
        if (!HasKeys || _entries.Count > 0)
            return;
        if ((await new TopicHistory(router, config, _ => { }).ReadAsync(cancellation)).Count == 0)
            await WriteAsync(Repairs, Present, cancellation);
        else
            await ReadAsync(cancellation); // Another task may have marked the sink meanwhile.
    }

    /// <summary>Notes the restore.repair with which a held sink first runs. Another value ends the hold.</summary>
    public Task UpdateHoldAsync(CancellationToken cancellation) =>
        WriteAsync(Held, IsHeld ? Present with { Id = GivenRepair } : null, cancellation);

    /// <summary>Call it before rows of a topic are removed from the target.</summary>
    public Task NoteRemovalAsync(string topic, CancellationToken cancellation) =>
        HasChosenRepair ? Task.CompletedTask : WriteAsync(Removed + topic, Present, cancellation);

    /// <summary>Any value of restore.repair confirms the earlier removals.</summary>
    public async Task UpdateRemovalsAsync(CancellationToken cancellation)
    {
        foreach (var name in HasChosenRepair ? RemovalEntries : [])
            await WriteAsync(name, null, cancellation);
    }

    public int LostRecordsOf(string topic) => _entries.GetValueOrDefault(topic)?.Count ?? 0;

    public Task DoubtAsync(string topic, long lostRecords, CancellationToken cancellation)
    {
        var count = (int)Math.Min(UnknownCount, LostRecordsOf(topic) + lostRecords);
        return WriteAsync(topic, new(0, Uri.EscapeDataString(NotCompared), count), cancellation);
    }

    /// <param name="obstacle">Why the doubt stays; null ends it.</param>
    public Task JudgeAsync(string topic, string? obstacle, CancellationToken cancellation) => WriteAsync(
        topic, obstacle is null ? null : new(Force, Uri.EscapeDataString(obstacle), LostRecordsOf(topic)),
        cancellation);

    public Task ExaminedAsync(CancellationToken cancellation) =>
        WriteAsync(Restored, new(_entries[Restored]?.Epoch ?? 0, AnyId, Count: 0), cancellation);

    /// <summary>Null if it is not noted. One task can find the table empty, and a later one filled.</summary>
    public bool? WasEmpty(SubscribedTopic topic, string table)
    {
        return IsNoted(isEmpty: true) ? true : IsNoted(isEmpty: false) ? false : null;

        bool IsNoted(bool isEmpty) =>
            _entries.GetValueOrDefault(NameOf(topic, table, isEmpty))?.Id is { } id && (id == topic.Id || id == AnyId);
    }

    public Task NoteTableAsync(SubscribedTopic topic, string table, bool isEmpty, CancellationToken cancellation) =>
        WriteAsync(NameOf(topic, table, isEmpty), new(0, topic.Id, topic.Count), cancellation);

    private static bool IsOfRepairingSink(string name) =>
        name == Repairs || name.Split('/') is [not "", _, "empty" or "filled"];

    private static string NameOf(SubscribedTopic topic, string table, bool isEmpty) =>
        $"{topic.Name}/{table}/{(isEmpty ? "empty" : "filled")}";

    private static Finding RemovalOf(string topic) => Finding.Wrong(RemovalName, topic,
        $"after a restore, the sink has removed rows from the target that topic {topic} lacks. It cannot tell them "
        + "from rows that another program has added",
        $"if only the sink adds rows, set {SinkProperties.RestoreRepair.Name}=own. Otherwise put the other program's "
        + $"rows back from the topic that the log names, and set {SinkProperties.RestoreRepair.Name}=write");

    private Finding FindingOf(string? topic, string obstacle)
    {
        var property = SinkProperties.RestoreRepair.Name;
        var mayForce = HasKeys && !IsHeld && config[SinkProperties.RestoreRepair] != "all"
            && !LastingObstacles.Include(obstacle);
        var search = HasKeys ? $" ('millrace connector verify {config.Name} --source' names the rows)" : "";
        var write = mayForce && Repair == "none" ? $"set {property}=write to write the rows that differ, or " : "";
        var consent = GivenRepair is "default" or "none" ? "own" : $"none, and then to {GivenRepair} again";
        var repair = mayForce ? $"{write}set {property}=all if the target is to have only the topic's rows. Otherwise "
            : HasKeys && IsHeld ? $"if the restore is no rehearsal, set {property} to {consent}. Otherwise "
            : "";
        var cure = obstacle == NotCompared ? "none is needed while the sink and its source run"
            : $"{repair}correct the target yourself{search}, and set {SinkProperties.RestoreAccepted.Name}={Number}";
        var topics = topic is null ? "its topics" : $"topic {topic}";
        return Finding.Wrong(
            FindingName, topic, $"the target may have changes that a restore has lost in {topics}: {obstacle}", cure);
    }

    private async Task WriteAsync(string name, TopicIdentity? value, CancellationToken cancellation)
    {
        if (_entries.GetValueOrDefault(name) != value)
            await _history.WriteAsync(new() { [name] = value }, cancellation);
        _entries[name] = value;
    }
}
