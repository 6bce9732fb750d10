using System.Text;
using Millrace.Client.Producing;

namespace Millrace.Client.Placing;

/// <summary>
/// Which work falls to which live worker. Workers that have read the same records agree; they may disagree for a
/// moment, so whatever runs must fence its predecessor. The rules for tasks and views are those of release 0.2.0, whose
/// workers apply them too.
/// </summary>
public static class Shares
{
    /// <summary>A worker that starts listens for this many beats before it takes a view or gives a unit away.</summary>
    private const int WarmupBeats = 3;

    /// <summary>The tasks of a group go round the workers.</summary>
    public static bool HasTask(this Placement placement, string group, int task) =>
        placement.Live is { Count: > 0 } live
        && live[(Hash(group, live.Count) + task) % live.Count].Worker.NodeId == placement.Self.NodeId;

    /// <summary>A unit without claims stays on a worker that runs it, and otherwise goes to the highest hash.</summary>
    public static bool HasUnclaimed(this Placement placement, string unit)
    {
        var live = placement.Live;
        var running = live.Where(member => member.Runs.Contains(unit)).ToList();
        var chosen = (running.Count > 0 ? running : live).MaxBy(member => Rank(unit, member))?.Worker;
        return placement.Beats >= WarmupBeats && (chosen ?? placement.Self).NodeId == placement.Self.NodeId;
    }

    /// <summary>The units without a live owner that this worker must claim. Each goes to the least loaded.</summary>
    public static List<string> ToClaim(this Placement placement, IReadOnlyCollection<string> units)
    {
        var loads = Loads(placement, units);
        var mine = new List<string>();
        foreach (var unit in units.Where(unit => placement.LiveOwner(unit) is null).Order(StringComparer.Ordinal))
        {
            var chosen = Candidates(placement, unit)
                .MinBy(member => (loads.GetValueOrDefault(member.Worker), -Rank(unit, member)))?.Worker;
            if (chosen is null)
                continue;
            loads[chosen] = loads.GetValueOrDefault(chosen) + 1;
            if (chosen == placement.Self)
                mine.Add(unit);
        }

        return mine;
    }

    /// <summary>
    /// A unit that this worker should give away: one that it declines and another does not, or a movable one while it
    /// has two more than another. Null while any unit has no owner, so that few move at a time.
    /// </summary>
    public static string? ToGiveAway(
        this Placement placement, IReadOnlyCollection<string> units, Func<string, bool> isMovable)
    {
        if (placement.Beats < WarmupBeats || units.Any(unit => placement.LiveOwner(unit) is null))
            return null;
        var loads = Loads(placement, units);
        var own = loads.GetValueOrDefault(placement.Self);
        var mine = units.Where(unit => placement.Mine(unit) is not null);
        return mine.Order(StringComparer.Ordinal).FirstOrDefault(unit =>
        {
            var candidates = Candidates(placement, unit);
            var isDeclined = candidates.Count > 0 && candidates.TrueForAll(member => member.Worker != placement.Self);
            var isUneven = candidates.Exists(member => loads.GetValueOrDefault(member.Worker) + 2 <= own);
            return isDeclined || (isUneven && isMovable(unit));
        });
    }

    private static Dictionary<Worker, int> Loads(Placement placement, IEnumerable<string> units) =>
        units.Select(placement.LiveOwner).OfType<Worker>().CountBy(owner => owner).ToDictionary();

    /// <summary>If all decline a unit, one of them still takes it, and shows why it fails.</summary>
    private static List<Announced> Candidates(Placement placement, string unit)
    {
        var takers = placement.Live.Where(member => member.TakesUnits).ToList();
        var willing = takers.FindAll(member => !member.Declines.Contains(unit));
        return willing.Count > 0 ? willing : takers;
    }

    private static int Rank(string unit, Announced member) => Hash($"{unit}/{member.Worker.NodeId}", int.MaxValue);

    private static int Hash(string text, int count) => Murmur2.PartitionOf(Encoding.UTF8.GetBytes(text), count);
}
