using System.Collections.Immutable;
using System.Diagnostics;
using Millrace.Client;
using Millrace.Connect.Migrations;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;
using Millrace.Connect.Postgres.Tables;
using Millrace.Connect.Postgres.Tables.Io;
using Npgsql;

namespace Millrace.Connect.Postgres.Migrations.Io;

/// <summary>
/// Finds the migrations that no change of a row follows. It describes the changed tables and writes a logical message
/// in one transaction, under a lock that keeps their columns as they are. So the descriptions are true at the place
/// where the stream has that message. It never waits for a lock, which could deadlock a user's migration.
/// </summary>
internal sealed class MigrationWatch(
    PostgresEndpoint endpoint, string applicationName, TableFilter filter, TableSchemas schemas)
{
    public const string MessagePrefix = "millrace.migrations";

    /// <summary>Earlier versions do not stream logical messages.</summary>
    public const int FirstVersion = 14;

    /// <summary>The pause is at least this multiple of a check's duration.</summary>
    private const int BackoffFactor = 30;

    /// <summary>The selection can change and change back during a round, so an idle server is checked too.</summary>
    private const int MaxSkippedRounds = 59;

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxInterval = TimeSpan.FromSeconds(10);

    private readonly CatalogCache<string> _fingerprints = new();

    /// <summary>Gives the message a place in the stream of a standby, which cannot write it. False if it has none.
    /// </summary>
    public required Func<NpgsqlConnection, string, CancellationToken, Task<bool>> TryPlace { get; init; }

    public async Task RunAsync(TableMigrations migrations, CancellationToken cancellation)
    {
        await using var session = new WatchSession(endpoint, applicationName, timeoutSeconds: 60);
        while (true)
        {
            var visible = await VisibleAsync(session, cancellation);
            var selection = filter.Version;
            var (round, known) = (migrations.BeginRound(), migrations.Tables);
            var (changed, pause) = await session.GetAsync(
                sql => CompareAsync(sql, migrations, known, round, cancellation), cancellation);
            if (changed.Count + round.Gone.Count > 0 && await session.GetAsync(
                sql => TryWriteAsync(sql, changed, round, cancellation), cancellation))
                await round.Done.Task.WaitAsync(cancellation);
            await Task.Delay(pause, cancellation);
            var isSettled = changed.Count + round.Gone.Count == 0 && !known.Values.Any(table => table.IsLoose);
            for (var skipped = 0; isSettled && skipped < MaxSkippedRounds && ReferenceEquals(known, migrations.Tables)
                && filter.Version == selection && await VisibleAsync(session, cancellation) == visible; skipped++)
                await SharedTicks.NextAsync(Interval, cancellation);
        }
    }

    private static async Task<string?> VisibleAsync(WatchSession session, CancellationToken cancellation) =>
        (string?)await session.ScalarAsync(PostgresVersions.OfServer, cancellation);

    /// <summary>Notes the tables that are gone. Returns the changed ones, and the pause before the next round.
    /// </summary>
    private async Task<(List<TableDescription> Changed, TimeSpan Pause)> CompareAsync(
        NpgsqlConnection sql, TableMigrations migrations, ImmutableDictionary<uint, TrackedTable> known,
        WatchRound round, CancellationToken cancellation)
    {
        var begun = Stopwatch.GetTimestamp();
        var catalog = new Definitions(sql, filter);
        var captured = await catalog.CapturedAsync(null, cancellation);
        uint[] oids = [.. captured.Select(it => it.Oid)];
        var fingerprints = await catalog.InTransactionAsync(
            () => _fingerprints.GetAsync(sql, oids, due => catalog.FingerprintsAsync(due, cancellation), cancellation),
            cancellation);
        var pause = Math.Clamp(
            Stopwatch.GetElapsedTime(begun).Ticks * BackoffFactor, Interval.Ticks, MaxInterval.Ticks);
        var changed = await catalog.ReadableAsync([.. captured.Where(it => !known.TryGetValue(it.Oid, out var was)
            || was.Fingerprint != fingerprints.GetValueOrDefault(it.Oid, "")
            || (was.IsLoose && !migrations.IsReading))], cancellation);
        round.Gone.AddRange(known.Keys.Except(captured.Select(table => table.Oid)));
        return (changed, TimeSpan.FromTicks(pause));
    }

    /// <summary>Returns false if a table is locked or has just changed, so that the next round has to try again.
    /// </summary>
    private async Task<bool> TryWriteAsync(
        NpgsqlConnection sql, List<TableDescription> changed, WatchRound round, CancellationToken cancellation)
    {
        var catalog = new Definitions(sql, filter);
        try
        {
            return await catalog.InTransactionAsync(async () =>
            {
                await catalog.QueryAsync("SET LOCAL lock_timeout = '100ms'; SET LOCAL synchronous_commit = local"
                    + string.Concat(changed.Select(it => $"; LOCK TABLE {it.QuotedName} IN ACCESS SHARE MODE NOWAIT")),
                    cancellation);
                round.Tables.AddRange(
                    await catalog.DescribeAsync([.. changed.Select(table => table.Oid)], schemas, cancellation));
                if (StandbyState.IsStandby(sql))
                    return await TryPlace(sql, round.Token, cancellation);
                await catalog.QueryAsync(
                    $"SELECT pg_logical_emit_message(true, '{MessagePrefix}', '{round.Token}')", cancellation);
                return true;
            }, cancellation);
        }
        catch (PostgresException e) when (e.SqlState is PostgresErrorCodes.LockNotAvailable
            or PostgresErrorCodes.UndefinedTable or PostgresErrorCodes.InvalidSchemaName)
        {
            return false;
        }
    }
}
