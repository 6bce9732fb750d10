using Millrace.Connect.Jdbc.Objects.Model;
using Millrace.Pipelines.Control;

namespace Millrace.Connect.Jdbc.Objects;

/// <summary>What the first copy would do about the objects. It changes nothing.</summary>
/// <param name="Before">The statements that precede the tables.</param>
internal sealed record ObjectPlan(List<string> Before, List<string> After, List<Finding> Warnings)
{
    public static async Task<ObjectPlan> OfAsync(
        ObjectReader? reader, string pipeline, bool followsObjects, CancellationToken cancellation)
    {
        if (reader is null)
            return new([], [], []);
        try
        {
            await using (var session = await reader.OpenSourceAsync(cancellation))
            {
                if (!followsObjects || !reader.CanCopy || await reader.FingerprintAsync(session, cancellation) == "")
                    return new([], [], [.. ObjectDifference.OfUnseen(await reader.UnseenAsync(session, cancellation))]);
            }
            var difference = new ObjectDifference(await reader.ReadAsync(cancellation), new([], IsActive: false));
            var statements = difference.Unequal
                .Where(it => difference.ObstacleOf(it) is null && difference.PresentOf(it) is null)
                .Where(it => !it.IsOfTables || it.Phase == ObjectPhase.BeforeTables)
                .ToLookup(it => it.Phase, it => it.Create);
            return new([.. statements[ObjectPhase.BeforeTables].OfType<string>()],
                [.. statements[ObjectPhase.Following].OfType<string>()], [.. difference.Warnings(pipeline)]);
        }
        catch (Exception e) when (!cancellation.IsCancellationRequested) // Each driver has its own exceptions.
        {
            return new([], [], [ObjectDifference.Warning(e.Message, "none is needed: the pipeline tries again")]);
        }
    }

    public SchemaPlan AddTo(SchemaPlan plan)
    {
        // The tables' prerequisites are among these statements.
        if (Before.Count > 0)
            plan.Before.RemoveAll(sql => sql.Split(' ', 3)
                is ["CREATE", "SCHEMA" or "EXTENSION" or "COLLATION" or "TYPE" or "DOMAIN" or "OR", _]);
        plan.Before.InsertRange(0, Before);
        plan.After.AddRange(After);
        plan.Findings.AddRange(Warnings);
        return plan;
    }
}
