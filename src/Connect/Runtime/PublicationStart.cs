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
    NpgsqlConnection sql, ConnectorConfig config, TableFilter filter, ConnectorFindings findings, Action<Notice> log)
{
    private readonly Publication _publication = new(sql, config);
    private List<TableDescription> _unchosen = [];

    public IReadOnlyList<TableDescription> Tables { get; private set; } = [];

    /// <summary>Tables that the publication or the lists did not have all the time: their topics lack rows.</summary>
    public IReadOnlyList<string> Added { get; private set; } = [];

    /// <param name="before">The publication as it was while the connector last ran; null if it never did.</param>
    /// <param name="cancellation">Ends it in the middle.</param>
    public async Task<List<Gap>> CheckAsync(PublicationState? before, CancellationToken cancellation)
    {
        var all = await new Catalog(sql).TablesAsync(null, cancellation);
        var found = await new Preflight(sql, config, filter).RunAsync(all, cancellation);
        findings.Start(found, log);
        Stop(found);
        if (await new ReplicaIdentities(config).SetAsync(
            sql, all.Where(t => filter.IncludesTable(t.Schema, t.Name)), cancellation))
            all = await new Catalog(sql).TablesAsync(null, cancellation);
        Tables = filter.Captured(all);
        _unchosen = all.FindAll(t => !filter.IncludesTable(t.Schema, t.Name));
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
        if (before is not null)
            FindAdded(before, state, changed);
        var brought = _unchosen.Where(t => state.Members.Count == 0 || state.Members.Any(m => m.Brings(t)));
        return state with { Unchosen = [.. brought.Select(t => t.Oid)] };
    }

    private void FindAdded(PublicationState before, PublicationState now, string? changed)
    {
        var members = now.Members.Where(m => before.Members.Count > 0 && !before.Has(m));

        // Changes of partitions come into other topics from now on, which lack what was before.
        var turned = changed?.Contains("publish_via_partition_root =", StringComparison.Ordinal) == true
            ? Tables.Where(t => t.Kind == 'p' || t.IsPartition) : [];
        var added = members.SelectMany(m => Tables.Where(m.Brings)).Concat(turned)
            .Concat(Tables.IntersectBy(before.Unchosen, t => t.Oid)).Select(t => t.FullName).Distinct().ToList();
        if (added.Count == 0)
            return;
        if (config.String("snapshot.mode") != "no_data")
            Added = added;
        log.Info($"captured anew{(Added.Count == 0 ? ", and not read (snapshot.mode=no_data)" : "")}: "
            + string.Join(", ", added));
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
