using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;

namespace Millrace.Connect.Postgres.Replication;

/// <summary>
/// Keeps a stream from releasing commits in the place of a synchronous standby. The setting can change at any time, so
/// the stream reports only WAL that is older than the last harmless value that was read. Thread-safe.
/// </summary>
internal sealed class StandbyGuard(ConnectorConfig config)
{
    private volatile Sample _last = new(StandbyRole.None, null, new Lsn(ulong.MaxValue));
    private volatile bool _isWatched = true;

    public StandbyRole Role => _last.Role;

    /// <summary>Why the stream must end; null if it may run.</summary>
    public IOException? Refusal => _last is { Role: StandbyRole.Substitute, Finding: { } found }
        ? new IOException($"{found.Problem}\n  Fix: {found.Cure}") : null;

    /// <summary>False while the setting cannot be polled, which must not make the slot retain WAL.</summary>
    public bool IsWatched
    {
        get => _isWatched;
        set => _isWatched = value;
    }

    /// <summary>The highest position that the stream may report.</summary>
    public ulong Limit => _last switch
    {
        { Role: StandbyRole.Substitute } => 0,
        { Role: StandbyRole.None } last when IsWatched => last.Earlier.Value,
        _ => ulong.MaxValue,
    };

    /// <summary>PostgreSQL ignores a WAL sender whose client confirms nothing, such as that of a copy.</summary>
    public static bool AppliesTo(ConnectorConfig config) => config[PostgresProperties.LsnFlushMode] != "manual"
        && config[PostgresProperties.SnapshotMode] != "initial_only";

    /// <param name="setting">The result of <see cref="SynchronousStandbys.Sql"/>.</param>
    /// <param name="earlier">A position that the WAL had reached before that query.</param>
    public void Take(string setting, Lsn earlier)
    {
        if (!AppliesTo(config))
            return;
        var role = SynchronousStandbys.RoleOf(setting, config.Name);
        _last = new Sample(role, SynchronousStandbys.Check(setting, config.Name), earlier);
    }

    private sealed record Sample(StandbyRole Role, Finding? Finding, Lsn Earlier);
}
