using Millrace.Admin.Recovery;
using Millrace.Base;
using Millrace.Commands.Answers;

namespace Millrace.Commands.Clusters;

/// <summary>The output of <c>millrace cluster recover</c>.</summary>
/// <param name="Survey">Null for a single node and for data directories.</param>
/// <param name="Steps">What was found.</param>
/// <param name="IsExecuted">Whether the executable steps were done.</param>
internal sealed record RecoveryReport(QuorumSurvey? Survey, IReadOnlyList<RecoveryStep> Steps, bool IsExecuted)
{
    /// <summary>What the quorum still needs after the steps.</summary>
    public RecoveryStep? Next { get; init; }

    /// <summary>Why partitions and connectors were not inspected although the quorum works.</summary>
    public string? Unchecked { get; init; }

    public void Show(Answer answer)
    {
        var nodes = Nodes();
        var document = new
        {
            State = Unchecked is not null ? "not_inspected"
                : Steps.Count == 0 ? "nothing_to_recover"
                : IsExecuted && Steps.Any(step => step.IsExecutable) ? "executed"
                : "needs_recovery",
            Quorum = Survey?.Phase,
            Nodes = nodes,
            Steps,
            Next,
            Unchecked,
        };
        answer.Show(document, output =>
        {
            if (nodes.Count > 0)
                new Answer(AnswerForm.Table, output).Show(nodes.Select(node => node.Row));
            foreach (var node in nodes.Where(node => node.Failure is not null))
                output.WriteLine($"Node {node.Id}: {node.Failure}.");
            if (nodes.Count > 0)
                output.WriteLine();
            foreach (var step in Steps)
                Write(step, IsExecuted, output);
            WriteOutcome(output);
        });
    }

    private static void Write(RecoveryStep step, bool isExecuted, TextWriter output)
    {
        output.WriteLine(TerminalText.Line(step.Problem));
        var lead = !step.IsExecutable ? "To do" : isExecuted ? "Done" : "With --execute";
        output.WriteLine(TerminalText.Line($"  {lead}: {step.Action}"));
        if (step.IsExecutable)
            output.WriteLine(TerminalText.Line($"  Loses: {step.Loss ?? "nothing"}."));
    }

    private static Node Describe(int id, string role, string state, MetadataOfNode? copy) => new(id, role, state)
    {
        Epoch = copy?.Epoch,
        EndOffset = copy?.EndOffset,
        Topics = copy?.Topics,
        ChangedAt = copy is { EndOffset: > 0, ChangedAtMs: > 0 }
            ? DateTimeOffset.FromUnixTimeSeconds(copy.ChangedAtMs / 1000).UtcDateTime
            : null,
    };

    private void WriteOutcome(TextWriter output)
    {
        if (Next is not null)
        {
            output.WriteLine("\nThe quorum does not work yet.");
            Write(Next, isExecuted: false, output);
        }
        else if (Unchecked is not null)
        {
            output.WriteLine($"The quorum needs no recovery. The partitions were not inspected: {Unchecked}");
        }
        else if (Steps.Count == 0)
        {
            output.WriteLine("There is nothing to recover.");
        }
        else if (IsExecuted && Survey is not null && Steps.All(step => step.IsExecutable))
        {
            output.WriteLine("Follow the recovery with 'millrace cluster status --wait 600'.");
        }
    }

    private List<Node> Nodes()
    {
        if (Survey?.View is not { } view)
            return [];
        var voters = Survey.Voters.Select(voter =>
            Describe(voter.Id, "voter", StateOf(voter), voter.Report?.Own) with { Failure = voter.Failure });
        var waiting = view.Waiting.Select(copy => Describe(copy.Node, "broker", Waits(copy), copy));
        var missing = view.Missing.Select(id => Describe(id, "broker", "missing", null));
        return [.. voters.Concat(waiting).Concat(missing).DistinctBy(node => node.Id).OrderBy(node => node.Id)];

        string StateOf(SurveyedVoter voter) => voter.Report is not { } report ? "unreachable"
            : view.Waiting.FirstOrDefault(copy => copy.Node == voter.Id) is { } copy ? Waits(copy)
            : report.Phase == QuorumPhase.Formed ? "in the quorum"
            : "without quorum";

        string Waits(MetadataOfNode copy) => copy.Objects ? "in conflict"
            : copy.Node == view.Source ? "waiting, newest"
            : "waiting";
    }

    /// <summary>A node, and the end of its copy of the metadata.</summary>
    private sealed record Node(int Id, string Role, string State)
    {
        public int? Epoch { get; init; }

        public long? EndOffset { get; init; }

        public int? Topics { get; init; }

        public DateTime? ChangedAt { get; init; }

        public string? Failure { get; init; }

        internal object Row => new { Id, Role, State, Epoch, EndOffset, Topics, ChangedAt };
    }
}
