using Millrace.Base;
using Millrace.Broker.Cluster;

namespace Millrace.Unit.Broker.Cluster;

public sealed class NodeProblemsTests
{
    private static readonly Problem Full = new("disk_full", ProblemSeverity.Error, "It is full.", "Delete a topic.");

    private readonly NodeProblems _problems = new();
    private readonly List<Notice> _logged = [];

    private Action<Notice> Log => _problems.Watch(_logged.Add);

    [Fact]
    public void Only_the_start_and_the_end_of_a_problem_are_logged()
    {
        Log.Resolve(Full.Kind);
        Log.Report(Full);
        Log.Report(Full);
        Assert.Equal([new NodeProblem(3, Full)], NodeProblem.FromJson(_problems.ToJson(3)));

        Log.Resolve(Full.Kind);
        Assert.Empty(_problems.ToJson(3));
        Assert.Equal([NoticeLevel.Error, NoticeLevel.Info], _logged.Select(notice => notice.Level));
    }

    [Fact]
    public void Many_problems_of_one_kind_are_counted_and_hide_no_other()
    {
        for (var i = 0; i < 500; i++)
            Log.Report(Full with { Subject = $"t-{i}" });
        Log.Report(Full with { Kind = "other" });

        var sent = NodeProblem.FromJson(_problems.ToJson(1)).Select(it => it.Problem).ToList();
        Assert.Equal(12, sent.Count);
        Assert.Contains(sent, problem => problem.Text.Contains("490 more", StringComparison.Ordinal));
        Assert.Contains(sent, problem => problem.Kind == "other");
    }

    [Fact]
    public void Entries_of_another_form_are_skipped() =>
        Assert.Empty(NodeProblem.FromJson(["", "null", "{}", """{"Problem":{}}""", "[1]"]));
}
