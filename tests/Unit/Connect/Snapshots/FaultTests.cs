using Millrace.Connect;
using Millrace.Connect.Cdc.Progress;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres;

namespace Millrace.Unit.Connect.Snapshots;

public sealed class FaultTests
{
    private static readonly TopicFault Left = new("left", "rows are left", ["a", "b"]) { Repair = FaultRepair.Sweep };

    private readonly ConnectorFindings _findings = new() { StoresFaults = true };

    [Fact]
    public void OnlyAWholeReadThatBeginsAfterAFaultRepairsIt()
    {
        var (whole, faulty) = (new TableSnapshot("a", "s"), SnapshotQueue.Empty.With(Left));

        Assert.Equal(["b"], TablesAfter(faulty.Add([whole])));
        Assert.Equal(["b"], TablesAfter(SnapshotQueue.Empty.Add([whole]).With(Left)));
        Assert.Equal(["a", "b"], TablesAfter(faulty.Add([whole with { Filter = "id > 1" }])));
        Assert.Equal(["a", "b"], TablesAfter(faulty.Add([whole with { Chunks = 1 }]).With(Left)));
        _findings.Add(Finding.Wrong("left", "a", "the cause remains", "remove it"), _ => { });
        Assert.Equal(["a", "b"], TablesAfter(faulty.Add([whole])));

        IEnumerable<string> TablesAfter(SnapshotQueue queue) => Report()
            .Finish(SnapshotQueue.FromJson(queue.ToJson()), hasExtraKeys: false, obstacle: null).Faults![0].Tables;
    }

    [Theory]
    [InlineData("other", true)]
    [InlineData("left:b", true)]
    [InlineData("left:a", false)]
    [InlineData("left", false)]
    public void ASnapshotKeepsTheKeysThatAUserHasAccepted(string accepted, bool deletes)
    {
        var queue = SnapshotQueue.Empty.With(Left).Add([new TableSnapshot("a", "s")]);

        Assert.Equal(deletes, Report(accepted).NeedsSweep(queue, queue.Tables[0]));
        Assert.Equal(deletes, Report(accepted).Deletes(queue, queue.Tables[0]));
    }

    [Fact]
    public void ManyFaultsLoseTheirSentencesButNoTable()
    {
        var tables = Enumerable.Range(0, 200).Select(number => $"t{number}").ToList();
        var queue = tables.SelectMany(table => new TopicFault[]
        {
            new("wrong", $"{table} is wrong", [table]),
            new("hint", $"{table} is gone", [table]) { Repair = FaultRepair.NotNeeded },
        }).Aggregate(SnapshotQueue.Empty, QueuedFaults.With);

        Report().Show(queue);

        Assert.InRange(queue.Faults!.Count, 1, QueuedFaults.MaxFaults);
        Assert.Equal(tables, _findings.Current.Where(it => it.IsWrong).Select(it => it.Table));
    }

    private FaultReport Report(params string[] accepted) => new(PostgresConfig.Of(new Dictionary<string, string>
    {
        ["name"] = "c",
        ["topic.prefix"] = "c",
        ["database.hostname"] = "127.0.0.1",
        ["database.user"] = "u",
        ["database.dbname"] = "d",
    }).In(new ConnectorContext { AcceptedFindings = accepted }), _findings, _ => { });
}
