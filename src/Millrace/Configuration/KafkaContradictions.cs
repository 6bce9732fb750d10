using Millrace.Base.Config;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>
/// Refuses the combinations of settings that Kafka refuses at its start, also of settings without effect here: they
/// show that the file does not say what its author believes.
/// </summary>
/// <param name="given">The given settings, with their references resolved.</param>
/// <param name="report">Receives the problems and warnings.</param>
internal sealed class KafkaContradictions(IReadOnlyDictionary<string, GivenValue> given, SettingsReport report)
{
    private const string InterBroker = "inter.broker.listener.name";
    private const string Controllers = "controller.listener.names";

    /// <summary>Pairs of which the first must not exceed the second, unless the second is switched off.</summary>
    private static readonly (string Lower, string Upper)[] Bounds =
    [
        ("socket.request.max.bytes", "queued.max.request.bytes"),
        ("log.cleaner.min.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"),
        ("group.share.max.size", "group.share.max.share.sessions"),
        ("replica.fetch.wait.max.ms", "replica.socket.timeout.ms"),
        ("replica.fetch.wait.max.ms", "replica.lag.time.max.ms"),
        ("connection.failed.authentication.delay.ms", "connections.max.idle.ms"),
    ];

    public void Check()
    {
        foreach (var (lower, upper) in Bounds)
            CheckBound(lower, upper);
        CheckRoles();
        CheckListenerNames();
        if (given.GetValueOrDefault(AuthorizationConfigs.Class) is { } old
            && AuthorizationConfigs.IsForZooKeeper(old.Text))
        {
            report.Warn(old, $"treated as {AuthorizationConfigs.StandardAuthorizer}. ACLs in ZooKeeper are not "
                + "imported: create them again with 'millrace acl create'");
        }

        if (Both(InterBroker, "security.inter.broker.protocol") is var (name, protocol))
            report.Refuse(protocol, $"cannot be set together with {InterBroker} ({name.Origin}); keep one of them");
        if (new[] { "log.retention.ms", "log.retention.minutes", "log.retention.hours" }
            .Select(given.GetValueOrDefault).FirstOrDefault(value => value is not null) is { Text: "0" } retention)
            report.Warn(retention, "0 deletes records at once, and Kafka refuses it; -1 keeps them without limit");
    }

    /// <summary>A conflict with a default is only a warning: the user has not written anything contradictory.</summary>
    private void CheckBound(string lowerKey, string upperKey)
    {
        var (lower, upper) = (given.GetValueOrDefault(lowerKey), given.GetValueOrDefault(upperKey));
        if ((lower ?? upper) is not { } either || !long.TryParse(lower?.Text ?? Default(lowerKey), out var low)
            || !long.TryParse(upper?.Text ?? Default(upperKey), out var high) || high <= 0 || low <= high)
            return;
        if (lower is not null && upper is not null)
            report.Refuse(lower, $"must not exceed {upperKey}={high} ({upper.Origin}); change one of them");
        else
            report.Warn(either, $"{lowerKey}={low} exceeds {upperKey}={high}, which Kafka refuses");
    }

    private void CheckRoles()
    {
        if (given.GetValueOrDefault("process.roles") is not { } roles)
            return;
        if (ConfigText.Items(roles.Text).Except(["broker", "controller"]).Any())
            report.Refuse(roles, "must be a list of broker and controller");
        if (Both("controller.quorum.voters", "node.id") is not var (voters, node) || voters.Text.Length == 0
            || !int.TryParse(node.Text, out var id))
            return;
        var isVoter = ConfigText.Items(voters.Text)
            .Any(voter => int.TryParse(voter.Split('@')[0], out var voterId) && voterId == id);
        if (IsController != isVoter)
        {
            report.Refuse(voters, $"must {(isVoter ? "not " : "")}include node.id={id} ({node.Origin}), because "
                + $"process.roles {(isVoter ? "lacks" : "has")} controller");
        }
    }

    private void CheckListenerNames()
    {
        if (given.GetValueOrDefault("listeners") is not { } listeners
            || !listeners.Text.Contains("://", StringComparison.Ordinal))
            return;
        var (all, controllers) = (Names(listeners), Names(given.GetValueOrDefault(Controllers)));
        if (IsController)
            MustBeAmong(Controllers, all, "listeners");
        if (!IsOnlyController)
            MustBeAmong(InterBroker, all.Except(controllers), $"listeners and not in {Controllers}");
        MustBeAmong("early.start.listeners", all.Union(controllers), $"listeners or {Controllers}");

        void MustBeAmong(string key, IEnumerable<string> known, string where)
        {
            if (Both(key, "listeners") is var (value, _) && Names(value).Except(known).FirstOrDefault() is { } name)
                report.Refuse(value, $"{name} must be a listener that is in {where} ({listeners.Origin})");
        }
    }

    private bool IsController =>
        ConfigText.Items(given.GetValueOrDefault("process.roles")?.Text ?? "").Contains("controller");

    /// <summary>Such a node has no listener for brokers, but may name the one on which it reaches them.</summary>
    private bool IsOnlyController =>
        ConfigText.Items(given.GetValueOrDefault("process.roles")?.Text ?? "") is ["controller"];

    /// <summary>Null unless both are given. Also null if Millrace's own options override one of a Kafka set-up.
    /// </summary>
    private (GivenValue, GivenValue)? Both(string one, string other) =>
        given.TryGetValue(one, out var first) && given.TryGetValue(other, out var second)
        && IsOverride(first) == IsOverride(second) ? (first, second) : null;

    private static bool IsOverride(GivenValue value) => value.Origin.StartsWith("--", StringComparison.Ordinal)
        || value.Origin.StartsWith(EnvironmentSettings.Own, StringComparison.Ordinal);

    private static List<string> Names(GivenValue? list) =>
        [.. ConfigText.Items(list?.Text ?? "").Select(item => item.Split("://")[0].ToUpperInvariant())];

    private static string? Default(string key) => (BrokerConfigs.Find(key) ?? KafkaConfigs.Find(key))?.Default;
}
