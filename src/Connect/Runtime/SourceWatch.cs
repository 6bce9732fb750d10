using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Npgsql;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Looks now and then, beside the stream, whether the publication still gives everything. A gap ends the attempt; the
/// next start finds it again and does what gap.policy says. Owned by one task; has a connection of its own.
/// </summary>
internal sealed class SourceWatch(
    PostgresEndpoint endpoint, ConnectorConfig config, TableFilter filter, Func<PublicationState> publication)
{
    /// <summary>Runs until cancelled, or until something is missing: <see cref="GapFoundException"/>.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(config.Int("gap.check.interval.ms")));
        await using var sql = new NpgsqlConnection(endpoint.ConnectionString($"millrace {config.Name} watch", 30));
        await SqlSession.LogInAsync(sql, cancellation);
        while (await timer.WaitForNextTickAsync(cancellation))
            await CheckAsync(sql, cancellation);
    }

    /// <summary>Fails with <see cref="GapFoundException"/> if the publication gives less than it did.</summary>
    public async Task CheckAsync(NpgsqlConnection sql, CancellationToken cancellation)
    {
        var before = publication(); // First: a table that is added meanwhile is no gap.
        var watched = new Publication(sql, config);
        var now = await watched.StateAsync(cancellation);
        if (now is not null && now.ToJson().AsSpan().SequenceEqual(before.ToJson()))
            return;
        var tables = await new Catalog(sql).TablesAsync(null, cancellation);
        var captured = tables.Where(t => filter.IncludesTable(t.Schema, t.Name))
            .ToDictionary(t => t.Oid, t => t.FullName);
        var gaps = Gaps.OfPublication(before, now, captured, watched.Operations, config.String("publication.name"));
        if (gaps.FirstOrDefault() is { } gap)
            throw new GapFoundException(gap);
    }
}

/// <summary>Ends an attempt because changes are missing; the next one decides what is done.</summary>
internal sealed class GapFoundException(Gap gap) : IOException($"{gap}");
