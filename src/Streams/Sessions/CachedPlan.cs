using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Queries;
using Millrace.Streams.Serving;
using Millrace.Streams.Values;

namespace Millrace.Streams.Sessions;

/// <summary>A query that was planned with variables for its parameters, and a last one for now().</summary>
/// <param name="planned">The snapshot with whose definitions it was planned.</param>
internal sealed class CachedPlan(
    StoredQuery query, Variables variables, IReadOnlyList<SqlParameter> parameters, Snapshot planned)
{
    /// <summary>How long it is known that connectors give no warning, which costs more than a lookup to find out.
    /// </summary>
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(20);

    private readonly int[] _fixed = [.. variables.Evaluated];
    private (Task? Statuses, long At) _quiet;

    public StoredQuery Query => query;

    public IReadOnlyList<Relation> Inputs { get; } = query.Plan.Inputs;

    /// <summary>The snapshot of its last run, which may still be open.</summary>
    public Snapshot? LastRun { get; set; }

    /// <summary>The statement's description, for the types that a client has given.</summary>
    public (IReadOnlyList<SqlType> Given, SqlDescription Description)? Described { get; set; }

    /// <summary>Takes the moments of a run, and returns whether they have the plan's definitions.</summary>
    public bool TryTake(Snapshot snapshot, SourceReads reads)
    {
        foreach (var (source, moment) in planned.Moments)
        {
            if (reads.TryTake(snapshot, source)?.Relations != moment.Relations)
                return false;
        }
        return true;
    }

    /// <summary>Returns false if the plan does not apply to the values.</summary>
    public bool TrySet(IReadOnlyList<SqlParameter> given, Datum now)
    {
        var values = variables.Values;
        if (given.Count != parameters.Count)
            return false;
        foreach (var index in _fixed)
        {
            if (index == given.Count || !values[index].IsIdentical(given[index].Value.GetValueOrDefault()))
                return false;
        }
        for (var i = 0; i < given.Count; i++)
        {
            if (!SqlType.WithDeclared.Equals(given[i].Type, parameters[i].Type) || given[i].Value is not { } value)
                return false;
            values[i] = value;
        }
        values[^1] = now;
        return true;
    }

    /// <summary>Whether its readers need no warning.</summary>
    public bool IsQuiet(SessionContext session, Catalog catalog)
    {
        var time = session.Engine.Host.Time;
        var statuses = session.Engine.Supervisor.Changed;
        if (statuses == _quiet.Statuses && time.GetElapsedTime(_quiet.At) < QuietTime)
            return true;
        if (query.Plan.Meaning.Differences.Count > 0 || session.Health.ImportWarningOf(query.Plan) is not null
            || ViewPositions.MixesSources(Inputs)
            || Inputs.Any(input => planned.IsInDoubt(input) || session.Health.IsInDoubt(input, catalog)
                || session.Health.HasFindingWithoutWarning(input, catalog)))
            return false;
        _quiet = (statuses, time.GetTimestamp());
        return true;
    }
}
