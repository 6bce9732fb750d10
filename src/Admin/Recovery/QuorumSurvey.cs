using Millrace.Base;
using Millrace.Base.Config;

namespace Millrace.Admin.Recovery;

/// <summary>A voter's report, or why there is none.</summary>
public sealed record SurveyedVoter(int Id, HostPort Address, VoterReport? Report, string? Failure = null);

/// <summary>One thing that a recovery does, or that an operator must do first.</summary>
/// <param name="Kind">A stable code in snake case.</param>
/// <param name="Problem">What is wrong.</param>
/// <param name="Action">What is to be done.</param>
/// <param name="Loss">What that loses; null if nothing.</param>
public sealed record RecoveryStep(string Kind, string Problem, string Action, string? Loss = null)
{
    /// <summary>Whether the command can do it. Otherwise the operator must.</summary>
    public bool IsExecutable { get; init; }
}

/// <summary>A step for the quorum, with the request that carries it out and the voters that get the request.</summary>
public sealed record QuorumStep(RecoveryStep Step, RecoveryAction Action, IReadOnlyList<SurveyedVoter> Voters)
{
    public int Source { get; init; }
}

/// <summary>What the voters report, and what follows from it. Pure.</summary>
/// <param name="ClusterId">Empty until a voter has joined the cluster.</param>
/// <param name="Voters">All voters, by id.</param>
public sealed record QuorumSurvey(string ClusterId, IReadOnlyList<SurveyedVoter> Voters)
{
    private const int MaxNamesShown = 10;

    /// <summary>The report of a voter that reads the store, if any does.</summary>
    public VoterReport? View => Viewer?.Report;

    public QuorumPhase Phase => View?.Phase ?? QuorumPhase.NoQuorum;

    private SurveyedVoter? Viewer => Voters.Where(voter => voter.Report is not null)
        .MaxBy(voter => (voter.Report!.Phase, !Objects(voter), voter.Report.Own.EndOffset));

    /// <summary>The next step; null if the quorum needs none.</summary>
    /// <param name="source">The node whose metadata the operator has chosen; null if none.</param>
    public QuorumStep? Plan(int? source) => Phase switch
    {
        QuorumPhase.NoQuorum => WithoutQuorum(),
        QuorumPhase.Forming => source is { } chosen ? FromAnnounced(chosen) : WhileForming(),
        _ => View!.Waiting.Count == 0 ? null : WithObjections(source),
    };

    private static bool Objects(SurveyedVoter voter) =>
        voter.Report!.Waiting.Any(copy => copy.Objects && copy.Node == voter.Id);

    private static string Nodes(IEnumerable<int> ids) =>
        ids.ToList() is var all && all is [var only] ? $"node {only}" : $"nodes {string.Join(", ", all)}";

    private static QuorumStep ByOperator(string kind, string problem, string action) =>
        new(new RecoveryStep(kind, problem, action), RecoveryAction.None, []);

    private static string LossOf(IReadOnlyList<MetadataOfNode> givenUp, MetadataOfNode kept)
    {
        var topics = givenUp.SelectMany(copy => copy.FirstTopics).Except(kept.FirstTopics)
            .Select(topic => topic.Name).Distinct().ToList();
        var named = string.Join(", ", topics.Take(MaxNamesShown))
            + (topics.Count > MaxNamesShown ? $" and {topics.Count - MaxNamesShown} more" : "");
        return $"the changes to topics, settings, users and ACLs that node {kept.Node} lacks"
            + (topics.Count > 0 ? $", among them the topics {named}" : "")
            + ", and records that were written only under the other metadata. The nodes keep their former metadata in "
            + "__cluster_metadata-0/replaced-N, and the affected partitions as folders that end in -stray";
    }

    private QuorumStep WithoutQuorum()
    {
        const string Problem = "No voter reaches a quorum.";
        var absent = Voters.Where(voter => voter.Report is null).Select(voter => voter.Id).ToList();
        if (!View!.RunsEtcd)
        {
            return ByOperator("etcd_unreachable", Problem, "Repair the etcd of metadata.etcd.endpoints. If its data is "
                + "lost, start it empty: the nodes then rebuild the quorum from their copies.");
        }

        if (absent.Count > 0)
        {
            return ByOperator("voters_down", Problem, $"Start {Nodes(absent)}. A voter whose disk is lost starts with "
                + "the same settings on a new disk. If it needs another address, restart all nodes with the new "
                + "controller.quorum.voters. If there is still no quorum then, run this command again.");
        }

        var step = new RecoveryStep("majority_lost", $"{Problem} All run, so a majority has lost etcd's data, or they "
            + "cannot reach each other.", "Every voter moves etcd's data aside, and the quorum is rebuilt from the "
            + "newest metadata of any node. All nodes restart.");
        return new QuorumStep(step with { IsExecutable = true }, RecoveryAction.ResetEtcd, Voters);
    }

    private QuorumStep WhileForming()
    {
        var missing = Nodes(View!.Missing);
        if (View.Missing.Count == 0)
        {
            return ByOperator("forming", "The quorum is being formed.", "Wait a few seconds."
                + (View.Source is { } from ? $" If node {from} has stopped, start it or give another --source." : ""));
        }

        if (View.Source is not { } source)
            return ByOperator("nodes_down", $"No node has metadata so far, and {missing} may.", $"Start {missing}.");
        var step = new RecoveryStep(
            "nodes_missing", $"The rebuild of the quorum waits for {missing}, which may have newer metadata. If you "
            + "can, start what is missing instead, on a new disk if its own is lost.",
            $"The quorum is rebuilt without {missing}, from the metadata of node {source}.",
            $"any change to topics, settings, users and ACLs that only {missing} had");
        return new QuorumStep(step with { IsExecutable = true }, RecoveryAction.GiveUpMissing, [Viewer!]);
    }

    private QuorumStep FromAnnounced(int source)
    {
        var candidates = View!.Waiting.Where(copy => copy.EndOffset > 0).Select(copy => copy.Node).ToList();
        if (!candidates.Contains(source))
            return ByOperator("unknown_source", $"Node {source} has announced no metadata.", "Give another --source.");
        var step = new RecoveryStep(
            "source_chosen", "The quorum is being rebuilt.", $"It is rebuilt from the metadata of node {source}.",
            source == View.Source ? null : $"the changes that node {View.Source} has and node {source} lacks");
        return new QuorumStep(step with { IsExecutable = true }, RecoveryAction.UseSource, [Viewer!])
        {
            Source = source,
        };
    }

    private QuorumStep WithObjections(int? source)
    {
        var (objecting, current) = (View!.Waiting, View.Own);
        var problem = $"The quorum lacks metadata of {Nodes(objecting.Select(copy => copy.Node))}, and has been used "
            + "without it. The two cannot be merged.";
        var newest = objecting.MaxBy(copy => (copy.Epoch, copy.EndOffset))!;
        var objector = objecting.FirstOrDefault(copy => copy.Node == source);
        var follower = Voters.FirstOrDefault(voter => voter.Id == source && voter.Report?.Phase == QuorumPhase.Formed);
        if (objector is null && follower is null)
        {
            return ByOperator("metadata_conflict", problem, $"Choose with --source {current.Node}, which loses "
                + $"{LossOf(objecting, current)}. Or choose --source {newest.Node}, which loses "
                + $"{LossOf([current], newest)}.");
        }

        var step = new RecoveryStep(
            "metadata_conflict", problem,
            $"The quorum is rebuilt from the metadata of node {source}. All nodes restart.",
            objector is null ? LossOf(objecting, current) : LossOf([current], objector));
        return new QuorumStep(step with { IsExecutable = true }, RecoveryAction.UseSource, [follower ?? Viewer!])
        {
            Source = source!.Value,
        };
    }
}
