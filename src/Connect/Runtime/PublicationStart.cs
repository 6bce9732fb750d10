using Millrace.Connect.Checks;
using Millrace.Connect.Checks.Io;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Protocol;
using Npgsql;

namespace Millrace.Connect.Runtime;

/// <summary>
/// Finds the captured tables, checks what must hold before anything is created in the database, and makes the
/// publication. It is looked at first: what it has lost since the connector last ran can't be seen once it is adapted.
/// </summary>
internal sealed class PublicationStart(
    NpgsqlConnection sql, ConnectorConfig config, TableFilter filter, Action<Notice> log)
{
    private readonly Publication _publication = new(sql, config);

    public IReadOnlyList<TableDescription> Tables { get; private set; } = [];

    /// <summary>Tables that came into the publication now: what is in them is in no topic yet.</summary>
    public IReadOnlyList<string> Added { get; private set; } = [];

    /// <param name="before">The publication as it was while the connector last ran; null if it never did.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    public async Task<List<Gap>> CheckAsync(PublicationState? before, CancellationToken cancellation)
    {
        var all = await new Catalog(sql).TablesAsync(null, cancellation);
        Stop(await new Preflight(sql, config, filter).RunAsync(all, cancellation));
        if (await _publication.LeftOutAsync(cancellation) is { } leftOut)
            log($"{leftOut.Problem}; {leftOut.Cure}");
        if (await new ReplicaIdentities(config).SetAsync(
            sql, all.Where(t => filter.IncludesTable(t.Schema, t.Name)), cancellation))
            all = await new Catalog(sql).TablesAsync(null, cancellation);
        Tables = filter.Captured(all);
        if (before is null)
            return [];
        return [.. Gaps.OfPublication(before, await _publication.StateAsync(cancellation), Tables,
            _publication.Operations, config.String("publication.name"))];
    }

    /// <summary>Makes the publication what it has to be; returns what it is then.</summary>
    public async Task<PublicationState> EnsureAsync(PublicationState? before, CancellationToken cancellation)
    {
        if (config.Int("guardrail.collections.max") is var most and > 0 && Tables.Count > most)
        {
            var problem = $"{Tables.Count} tables are captured, more than guardrail.collections.max={most}";
            if (config.String("guardrail.collections.limit.action") == "fail")
                throw new ConnectorException(problem, "choose fewer with table.include.list, or raise the limit");
            log(problem);
        }
        var changed = await _publication.EnsureAsync(Tables, before, cancellation);
        if (changed is not null)
            log.Info($"the publication was not what it has to be: {changed}");
        var state = await _publication.StateAsync(cancellation)
            ?? throw new ConnectorException("the publication was dropped a moment ago", "start the connector again");
        var added = state.Members.Where(m => before is not null && before.Members.All(b => b.Relation != m.Relation));
        if (before?.Members.Count > 0 && config.String("snapshot.mode") != "no_data")
        {
            // Changes of partitions come into other topics from now on, which lack what was before.
            var renamed = changed?.Contains("publish_via_partition_root =", StringComparison.Ordinal) == true
                ? Tables.Where(t => t.Kind == 'p' || t.IsPartition).Select(t => t.FullName) : [];
            Added = [.. added.SelectMany(m => Tables.Where(m.Brings)).Select(t => t.FullName).Union(renamed)];
        }
        if (Added.Count > 0)
            log.Info($"new in the publication: {string.Join(", ", Added)}");
        return state;
    }

    /// <summary>Ends the start, or this attempt of it, if something stands in its way.</summary>
    private static void Stop(List<Finding> found)
    {
        var errors = found.FindAll(f => f.Severity == Severity.Error);
        if (errors.Count > 0)
            throw new ConnectorException(errors);
        if (found.Find(f => f.Severity == Severity.Wait) is { } busy)
            throw new IOException(busy.Problem);
    }
}
