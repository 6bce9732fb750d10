using Millrace.Connect;
using Millrace.Pipelines.Cutover;

namespace Millrace.Unit.Connect.Pipelines;

public sealed class CutoverReportTests
{
    [Fact]
    public void AWrongResultForbidsTheSwitchUntilItIsAcceptedByName()
    {
        Finding[] wrong = [Finding.Wrong("rows_missing", "public.a", "a row was missing", "copy the table")];
        var refusing = new CutoverReport("shop", new CutoverRequest { Accept = ["rows_missing:public.b"] });
        var accepting = new CutoverReport("shop", new CutoverRequest { Accept = ["rows_missing:public.a"] });

        Assert.Equal("the pipeline is not healthy (rows_missing:public.a)", refusing.Judge(wrong));
        Assert.Null(accepting.Judge(wrong));
        Assert.Equal(["accepted: rows_missing:public.a: a row was missing", "safe"], accepting.Safe("safe").Report);
    }

    [Fact]
    public void ARefusalHasTheCommandThatAcceptsItsObstacles()
    {
        var report = new CutoverReport("shop", new CutoverRequest { WaitMs = 1500, Reverse = true });
        report.Judge([Finding.Wrong("rows_missing", "public.a b", "a row was missing", "copy the table")]);

        var verdict = report.Refused("it is wrong");

        var command = Assert.Single(verdict.Commands!);
        Assert.Equal("'millrace pipeline cutover shop --wait 2s --reverse --accept rows_missing:\"public.a*b\"'",
            command.Quoted());
        Assert.Equal("rows_missing:public.a*b", command.Options[^1].Value);
        Assert.EndsWith(command.Quoted(), verdict.Report[^1], StringComparison.Ordinal);
    }
}
