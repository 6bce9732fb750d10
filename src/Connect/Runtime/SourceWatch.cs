using Millrace.Connect.Checks;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Looks now and then, beside the stream, whether the publication still gives everything. A gap ends the attempt; the
/// next start finds it again and does what gap.policy says. A new table that the lists choose is told, and the others
/// go on: to publish it would wait for its locks. Owned by one task; has a connection of its own.
/// </summary>
internal sealed class SourceWatch(PostgresEndpoint endpoint, ConnectorConfig config, TableFilter filter,
    Func<PublicationState> publication, ConnectorProgress progress, Action<Notice> log)
{
    private readonly HashSet<uint> _toldRenamed = [];
    private HashSet<uint> _told = [];

    /// <summary>Runs until cancelled, or until something is missing: <see cref="GapFoundException"/>.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(config.Int("gap.check.interval.ms")));
        await using var sql = new NpgsqlConnection(endpoint.ConnectionString($"millrace {config.Name} watch", 30));
        await SqlSession.LogInAsync(sql, cancellation);
        var rules = new RuleWatch(config, filter, progress.Findings, log);
        while (await timer.WaitForNextTickAsync(cancellation))
        {
            await CheckAsync(sql, cancellation);
            await TellNewTablesAsync(sql, cancellation);
            await TellRenamedTablesAsync(sql, cancellation);
            await rules.CheckAsync(sql, cancellation);
        }
    }

    /// <summary>Fails with <see cref="GapFoundException"/> if the publication gives less than it did.</summary>
    public async Task CheckAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        var before = publication(); // First: a table that is added meanwhile is no gap.
        var watched = new Publication(sql, config);
        var now = await watched.StateAsync(cancellation);
        if (now is not null && now.ToJson().AsSpan().SequenceEqual((before with { Unchosen = [] }).ToJson()))
            return;
        var captured = filter.Captured(await new Catalog(sql).NamesAsync(null, cancellation));
        var gaps = Gaps.OfPublication(before, now, captured, watched.Operations, config.String("publication.name"));
        if (gaps.FirstOrDefault() is { } gap)
            throw new GapFoundException(gap);
    }

    /// <summary>Also those that somebody else has published since: what was in them then is in no topic.</summary>
    private async Task TellNewTablesAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        if (publication().Members.Count == 0 || config.String("publication.autocreate.mode") == "no_tables")
            return; // It has all tables, or says itself which are captured.
        var captured = filter.Captured(await new Catalog(sql).NamesAsync(null, cancellation));
        var members = publication().Members; // Last: a table that is added meanwhile is not new.
        var unpublished = captured.ExceptBy(members.Select(m => m.Relation), t => t.Oid)
            .Where(t => !members.Any(m => m.Brings(t))).ToList();
        var names = unpublished.ExceptBy(_told, t => t.Oid).Select(t => t.FullName).ToList();
        _told = [.. unpublished.Select(t => t.Oid)];
        if (names.Count == 0)
            return;
        var gap = new Gap("table_new", $"the lists choose {TableChecks.Names(names)}, not there at the start: rows may "
            + $"be missing until 'millrace cdc add {config.Name} {names[0]}'");
        Tell(gap);
    }

    private async Task TellRenamedTablesAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        if (publication().Unchosen is not { Count: > 0 } unchosen)
            return;
        var captured = filter.Captured(await new Catalog(sql).NamesAsync([.. unchosen], cancellation));
        var names = captured.IntersectBy(publication().Unchosen, t => t.Oid) // Anew: one may have been added meanwhile.
            .Where(t => _toldRenamed.Add(t.Oid)).Select(t => t.FullName).ToList();
        if (names.Count > 0)
            Tell(new Gap("table_renamed", $"{TableChecks.Names(names)} had a name that the lists do not choose: "
                + "changes of that time are missing until the connector starts again and reads the table"));
    }

    private void Tell(Gap gap)
    {
        progress.Found(gap);
        log($"{gap}");
    }
}

/// <summary>Ends an attempt because changes are missing; the next one decides what is done.</summary>
internal sealed class GapFoundException(Gap gap) : IOException($"{gap}");
