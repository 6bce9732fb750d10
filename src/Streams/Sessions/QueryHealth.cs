using Millrace.Client.Consuming;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>Reports the status of continuous queries, and warns of rows that may be out of date.</summary>
internal sealed class QueryHealth(SessionContext session)
{
    /// <summary>The status of the materialized views and continuous INSERTs that the user may describe.</summary>
    public async Task<IReadOnlyList<QueryStatus>> QueriesAsync(CancellationToken cancellation)
    {
        var statuses = new List<QueryStatus>();
        var objects = await session.Permissions.ObjectsAsync(cancellation);
        foreach (var (entry, query) in objects.Where(it => it.Entry.IsContinuous))
            statuses.Add(await session.Guard(() => StatusOfAsync(entry, query, cancellation), cancellation));
        return statuses;
    }

    /// <summary>An error or a warning may quote a record, so only those who may read the query's inputs get it.
    /// </summary>
    public async Task<QueryStatus> StatusOfAsync(CatalogEntry entry, Relation query, CancellationToken cancellation)
    {
        const string Withheld = "may quote a record, so it needs Read on the input topics";
        var status = StatusOf(entry, query);
        var hasError = status.ErrorState is not (null or SqlState.InsufficientPrivilege);
        if (session.Caller.User is null || (!hasError && status.Warning is null))
            return status;
        foreach (var topic in DroppedTopics.SourcesOf(query))
        {
            if (await session.Router.MayAsync(TopicOperation.Read, topic, cancellation))
                continue;
            var warning = status.Warning is null ? null
                : $"its rows may be out of date or wrong; the reason {Withheld}";
            return status with { Warning = warning, Message = hasError ? $"its error {Withheld}" : warning };
        }
        return status;
    }

    public bool IsInDoubt(Relation input, Catalog catalog) => input.Plan is null
        ? TableWarningOf(input) is not null
        : WarningOf(input, StatusOf(catalog.Entries[input.Name], input)) is not null;

    public bool HasFindingWithoutWarning(Relation input, Catalog catalog) =>
        FindingWithoutWarning(input, catalog, []) is not null;

    /// <summary>The warning of the imported views and functions that a query computes itself; null for none.</summary>
    public string? ImportWarningOf(QueryPlan plan) => OutdatedImports.WarningOf(
        plan.Uses.Except(plan.Inputs.Select(input => input.Name)), session.Engine.Catalog.Current);

    /// <summary>Returns an action that reports each input of a plan whose rows have become doubtful.</summary>
    /// <param name="interval">The least time between two checks.</param>
    public Action WatchInputs(QueryPlan plan, Catalog catalog, TimeSpan interval)
    {
        var reported = plan.Inputs.Where(input => IsInDoubt(input, catalog)).Select(input => input.Name).ToHashSet();
        var reportedImport = ImportWarningOf(plan);
        var checkedAt = session.Engine.Host.Time.GetTimestamp();
        return () =>
        {
            if (session.Engine.Host.Time.GetElapsedTime(checkedAt) < interval)
                return;
            checkedAt = session.Engine.Host.Time.GetTimestamp();
            if (ImportWarningOf(plan) is { } outdated && outdated != reportedImport)
                session.Notice(reportedImport = outdated);
            foreach (var input in plan.Inputs)
            {
                if (!IsInDoubt(input, catalog))
                    reported.Remove(input.Name);
                else if (reported.Add(input.Name))
                    session.Notice((input.Plan is null ? TableWarningOf(input) : null)
                        ?? $"the rows of view \"{input.Name}\" may be out of date or wrong; see SHOW QUERIES");
            }
        };
    }

    /// <summary>Reports the inputs whose rows are out of date or incomplete.</summary>
    /// <param name="isRebuilt">Whether the result replaces one that has seen the deleted records.</param>
    /// <param name="isStored">Whether an input is read from a source's store, so that its topic does not count.</param>
    /// <exception cref="SqlException">An input is a view that its records have contradicted.</exception>
    public async Task WarnOfInputsAsync(QueryPlan plan, Catalog catalog, CancellationToken cancellation,
        bool isRebuilt = false, Func<Relation, bool>? isStored = null)
    {
        foreach (var difference in plan.Meaning.Differences)
            session.Notice($"the result can differ from the source's: {difference}");
        if (ImportWarningOf(plan) is { } outdated)
            session.Notice(outdated);
        if (session.TimeZone is { IsUtc: false } own && plan.Meaning.UsedZone is { } zone && zone.Name != own.Name)
            session.Notice($"the query is stored with the time zone {zone.Name}, not the session's; use AT TIME ZONE");
        foreach (var input in plan.Inputs)
        {
            // This comes first, so that a view which finishes its start meanwhile has its warning in the status.
            var mayHaveFailedRows = await MayHaveUnreportedFailuresAsync(input, catalog, cancellation);
            var status = input.Plan is null ? null
                : await StatusOfAsync(catalog.Entries[input.Name], input, cancellation);
            if (status is
                { State: QueryState.Failed, ErrorState: SqlState.UndefinedColumn or SqlState.InvalidDefinition })
                throw new SqlException(status.ErrorState, $"view \"{input.Name}\" has failed: {status.Message}");
            var warning = status is not null ? WarningOf(input, status)
                : (isStored?.Invoke(input) == false ? ConnectorWarningOf(input) : null) ?? TableWarningOf(input);
            if (warning is not null)
                session.Notice(warning);
            else if (mayHaveFailedRows)
                session.Notice($"view \"{input.Name}\" may be wrong: it or a view that it reads has dropped records, "
                    + "and reports failed rows only once it runs; see SHOW QUERIES");
            else if (FindingWithoutWarning(input, catalog, []) is { } code)
                session.Notice($"\"{input.Name}\" may be wrong, because of the finding {code}; see SHOW FINDINGS");
            if ((isRebuilt || input.Kind == ObjectKind.Table) && isStored?.Invoke(input) != true
                && await HasLostRecordsAsync(input, cancellation))
                session.Notice(
                    $"topic {input.Topic} has lost its first records, so rows of \"{input.Name}\" may be missing");
        }
    }

    public async Task<bool> HasLostRecordsAsync(Relation input, CancellationToken cancellation) =>
        (await session.Router.OffsetsAsync(input.Topic!, OffsetSpec.Earliest, cancellation))
            .Values.Any(start => start > 0);

    /// <summary>The stored rows of a source's table do not depend on its topic.</summary>
    public string? TableWarningOf(Relation input) =>
        input.Source is null ? ConnectorWarningOf(input) : session.Sources.WarningOf(input);

    public static string? ConnectorWarningOf(Relation input)
    {
        var cause = input.Divergence ?? input.Connector() switch
        {
            { Delay: { } delay } connector => $"connector {connector.Name} {delay}",
            { } connector when connector.FindingOf(input.Topic!) is { } finding =>
                $"connector {connector.Name} has the finding {finding} in its status",
            _ => null,
        };
        return cause is null ? null : $"{cause}, so the rows of \"{input.Name}\" may be out of date";
    }

    /// <summary>The code of a wrong result of a relation or its inputs that no status has as its warning.</summary>
    /// <param name="seen">The relations that have been checked.</param>
    private string? FindingWithoutWarning(Relation relation, Catalog catalog, HashSet<string> seen)
    {
        if (relation is { Source: not null, Plan: null } || !seen.Add(relation.Name)
            || catalog.Entries.GetValueOrDefault(relation.Name) is not { } entry)
            return null;
        SqlFinding?[] own = relation.Plan is null ? [ObjectFindings.OfTable(entry, relation)]
            : [.. session.Engine.Supervisor.StatusOf(entry).Findings ?? []];
        if (relation is { IsExternal: true, Plan: { } exported })
            own = [.. own, ObjectFindings.OfFlink(exported), FlinkInputs.FindingOf(entry, catalog)];
        var inherited = (relation.Plan?.Inputs ?? []).Select(input => FindingWithoutWarning(input, catalog, seen));
        var codes = own.Select(it => it is null || ObjectFindings.IsTolerated(entry, it) ? null : it.Name);
        return codes.Where(code => code is SqlFinding.RecordsDropped or SqlFinding.ScaleUnchecked
                or SqlFinding.TransactionIncomplete or SqlFinding.LateRowsUnreported or SqlFinding.RowsRepeated
                or SqlFinding.TimeUnitSuspect or SqlFinding.TypeDiffers or SqlFinding.ScriptOutdated
                or SqlFinding.RowsLate or SqlFinding.JobStalled)
            .Concat(inherited).FirstOrDefault(code => code is not null && entry.Accepted?.Contains(code) != true);
    }

    /// <summary>A view over topics can be read while it restores the state that has its failures.</summary>
    private async Task<bool> MayHaveUnreportedFailuresAsync(
        Relation view, Catalog catalog, CancellationToken cancellation)
    {
        if (view is not { Plan: { } plan, Key: not null, Source: null })
            return false;
        var state = session.Engine.Supervisor.StatusOf(catalog.Entries[view.Name]).State;
        if (state is QueryState.Starting or QueryState.Replacing
            && await DroppedTopics.ExistsAsync(session.Engine.Server, view, cancellation))
            return true;
        foreach (var input in plan.Inputs)
        {
            if (await MayHaveUnreportedFailuresAsync(input, catalog, cancellation))
                return true;
        }
        return false;
    }

    /// <summary>A query's status, with a warning if an input is behind, in doubt, or was incomplete.</summary>
    /// <param name="seen">The views that have been checked, since layers can reach one in very many ways.</param>
    private QueryStatus StatusOf(CatalogEntry entry, Relation query, HashSet<string>? seen = null)
    {
        var status = session.Engine.Supervisor.StatusOf(entry);
        if (OutdatedImports.WarningOf([entry.Name], session.Engine.Catalog.Current) is { } outdated)
            return status with
            {
                Warning = status.Warning is null ? outdated : $"{status.Warning}; {outdated}",
                Message = status.Message ?? outdated,
            };
        if (status is { Warning: not null } or { State: QueryState.Failed or QueryState.Retrying or QueryState.Paused })
            return status;
        if (InheritedWarningOf(query, seen ?? []) is { } inherited)
            return status with { Warning = inherited, Message = status.Message ?? inherited };
        if (status.State != QueryState.Running && entry.Source is null)
            return status;
        var warning = query.Plan!.Inputs
            .Select(it => entry.Source is null ? ConnectorWarningOf(it)
                : TableWarningOf(it) ?? (query.IsExternal ? ConnectorWarningOf(it) : null))
            .FirstOrDefault(it => it is not null)
            ?? (entry.IncompleteTopic is { } topic
                ? $"rows may be missing, because topic {topic} had lost its first records when the view was created"
                : null);
        return warning is null ? status : status with { Warning = warning, Message = warning };
    }

    private string? InheritedWarningOf(Relation query, HashSet<string> seen)
    {
        var catalog = session.Engine.Catalog.Current;
        var inner = query.Plan!.Inputs.FirstOrDefault(input => input.Plan is not null && seen.Add(input.Name)
            && catalog.Entries.TryGetValue(input.Name, out var entry)
            && WarningOf(input, StatusOf(entry, input, seen)) is not null);
        return inner is null ? null
            : $"it reads view \"{inner.Name}\", whose rows may be out of date or wrong; see SHOW QUERIES";
    }

    /// <summary>Says why the rows of a view may be wrong; null if nothing is known.</summary>
    private static string? WarningOf(Relation view, QueryStatus status)
    {
        if (status.State is QueryState.Failed or QueryState.Retrying or QueryState.Paused)
            return $"view \"{view.Name}\" is not running, so its rows may be out of date: "
                + (status.Message ?? "it is paused");
        if (status.Warning is { } warning)
            return $"view \"{view.Name}\": {warning}";
        return status is { State: QueryState.Starting, RecordsIn: > 0 }
            ? $"view \"{view.Name}\" has no rows yet, because it is still being built" : null;
    }
}
