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
}
