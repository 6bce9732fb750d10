using Millrace.Connect.Checks;
using Millrace.Connect.Checks.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Looks now and then, beside the stream, whether the publication still gives everything. A gap ends the attempt; the
/// next start finds it again and does what gap.policy says. So does a new table that the lists choose, which the next
/// start publishes and reads. Owned by one task; has a connection of its own.
/// </summary>
internal sealed class SourceWatch(PostgresEndpoint endpoint, ConnectorConfig config, TableFilter filter,
    Func<PublicationState> publication, ConnectorProgress progress, Action<Notice> log)
{
    private Gap? _told;

    /// <summary>Runs until cancelled, or to a <see cref="GapFoundException"/> or <see cref="RestartException"/>.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(config.Int("gap.check.interval.ms")));
        await using var sql = new NpgsqlConnection(endpoint.ConnectionString($"millrace {config.Name} watch", 30));
        await SqlSession.LogInAsync(sql, cancellation);
        while (await timer.WaitForNextTickAsync(cancellation))
        {
            await CheckAsync(sql, cancellation);
            await FindNewTablesAsync(sql, cancellation);
        }
    }

    /// <summary>Fails with <see cref="GapFoundException"/> if the publication gives less than it did.</summary>
    public async Task CheckAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        var before = publication(); // First: a table that is added meanwhile is no gap.
        var watched = new Publication(sql, config);
        var now = await watched.StateAsync(cancellation);
        if (now is not null && now.ToJson().AsSpan().SequenceEqual(before.ToJson()))
            return;
        var captured = filter.Captured(await new Catalog(sql).NamesAsync(null, cancellation));
        var gaps = Gaps.OfPublication(before, now, captured, watched.Operations, config.String("publication.name"));
        if (gaps.FirstOrDefault() is { } gap)
            throw new GapFoundException(gap);
    }

    /// <summary>Where a start would fail the other tables go on, and the new ones are told as a gap.</summary>
    private async Task FindNewTablesAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        var catalog = new Catalog(sql);
        var unpublished = await new Publication(sql, config).UnpublishedAsync(
            filter.Captured(await catalog.NamesAsync(null, cancellation)), cancellation);
        if (unpublished.Count == 0)
            return;
        var names = TableChecks.Names(unpublished.Select(t => t.FullName));
        var found = await new Preflight(sql, config, filter)
            .RunAsync(await catalog.TablesAsync(null, cancellation), cancellation);
        if (found.Find(f => f.Severity == Severity.Error) is not { } obstacle)
            throw new RestartException($"{names}: chosen by the lists, and not published yet");
        var gap = new Gap("table_unpublished", $"{names}: changes are missing, for {obstacle.Problem}");
        if (gap == _told)
            return;
        progress.Found(_told = gap);
        log($"{gap}; cure: {obstacle.Cure}");
    }
}

/// <summary>Ends an attempt because changes are missing; the next one decides what is done.</summary>
internal sealed class GapFoundException(Gap gap) : IOException($"{gap}");
