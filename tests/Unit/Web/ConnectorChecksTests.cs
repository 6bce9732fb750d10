using Millrace.Connect;
using Millrace.Connect.Runtime;
using Millrace.Web.Findings;

namespace Millrace.Unit.Web;

public sealed class ConnectorChecksTests
{
    [Fact]
    public void AConnectorThatRunsNeedsNothing() =>
        Assert.Empty(Check(new ConnectorReport("shop", "RUNNING", null)));

    [Fact]
    public void AFailureIsToldWithItsCure()
    {
        var failed = new ConnectorReport("shop", "FAILED", "wal_level is not 'logical'\n  Fix: ALTER SYSTEM ...");
        var finding = Assert.Single(Check(failed));
        Assert.Equal("Connector shop has failed: wal_level is not 'logical'", finding.Problem);
        Assert.Equal("ALTER SYSTEM ...", finding.Cure);
    }

    [Fact]
    public void ASinkHasTheRecordOfItsFailedTaskWhateverItsText()
    {
        var error = new ConnectorException("the value 'a\n  Fix: b' is refused", "run " + Remedy.Resync("shop"));
        var task = new TaskReport(1, "FAILED", error.Message) { Failure = ConnectorException.FindingOf(error) };
        var sink = new ConnectorReport("shop", "RUNNING", null) { Type = ConnectorType.Sink };

        var finding = Assert.Single(Check(sink.With([new TaskReport(0, "RUNNING"), task])));

        Assert.Equal($"Connector shop has failed: {error.Problem}", finding.Problem);
        Assert.Equal(RemedyCommand.Resync, Assert.Single(finding.Remedy.Commands).Verb);
    }

    [Fact]
    public void APausedConnectorIsToldWithWhatItsSlotKeeps()
    {
        var finding = Assert.Single(Check(Reading("PAUSED", retained: 3 << 20)));
        Assert.Equal("Connector shop is paused, and its slot shop_slot retains 3.0 MiB of WAL; "
            + "there is no limit, so the database's disk can fill up.", finding.Problem);
        Assert.Contains("pg_drop_replication_slot('shop_slot')", finding.Cure, StringComparison.Ordinal);
        Assert.Equal(Severity.Hint, finding.Severity);
    }

    [Theory]
    [InlineData("RUNNING", 2L << 30, null, Severity.Wait)]
    [InlineData("RUNNING", 30L << 20, 20L << 20, Severity.Wait)]
    [InlineData("FAILED", 2L << 30, null, Severity.Error)]
    [InlineData("PAUSED", 2L << 30, null, Severity.Error)]
    public void MuchWalIsToldWithItsSlot(string state, long retained, long? safe, Severity severity)
    {
        var finding = Check(Reading(state, retained, safe)).Last();
        Assert.Contains("slot shop_slot retains", finding.Problem, StringComparison.Ordinal);
        Assert.Equal(severity, finding.Severity);
    }

    [Fact]
    public void LittleWalOfOneThatRunsIsNothingToTell() =>
        Assert.Empty(Check(Reading("RUNNING", retained: 20 << 20, safe: 30 << 20)));

    [Fact]
    public void ItIsToldWhyAConnectorIsBehind()
    {
        var behind = Reading("RUNNING", retained: 0);
        behind = behind with { Source = behind.Source! with { LagSeconds = 125, LagBytes = 5 << 20 } };
        var reading = behind with { Snapshot = "public.orders: 7 rows, 1 table left" };
        Assert.Equal("Connector shop is 2 min 5 s behind its database: the database writes faster than the "
            + "connector reads; 5.0 MiB of WAL is unread.", Problem(behind));
        Assert.EndsWith("a snapshot is in progress (public.orders: 7 rows, 1 table left).", Problem(reading),
            StringComparison.Ordinal);
        Assert.EndsWith(": 12 records waiting for the brokers.", Problem(reading with
        {
            Topics = [new TopicReport("a", null, 0, 12, 100, 30)],
        }), StringComparison.Ordinal);
        Assert.Empty(Check(behind with { Source = behind.Source! with { LagSeconds = 60 } }));

        static string Problem(ConnectorReport connector) => Assert.Single(Check(connector)).Problem;
    }

    private static IEnumerable<Finding> Check(ConnectorReport connector) =>
        ConnectorChecks.Risks(connector).Prepend(ConnectorChecks.Failure(connector)).OfType<Finding>();

    private static ConnectorReport Reading(string state, long retained, long? safe = null) => new("shop", state, null)
    {
        Source = new SourceReport("0/0", 0, 0)
        {
            Slot = "shop_slot",
            RetainedWalBytes = retained,
            SafeWalBytes = safe,
            WalStatus = "reserved",
        },
    };
}
