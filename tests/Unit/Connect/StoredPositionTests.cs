using System.Text;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Sources.Io;

namespace Millrace.Unit.Connect;

/// <summary>PostgreSQL's position keeps the form in which release 0.2.0 stores it.</summary>
public sealed class StoredPositionTests
{
    private const string Position = """
        {"lsn_proc":24023128,"messageType":"COMMIT","lsn_commit":24023000,"lsn":24023128,"txId":741,
        "ts_usec":1767323045006000,"snapshot_completed":true,"system_id":"7","timeline":1
        """;

    [Theory]
    [InlineData("")]
    [InlineData(""","resync":["public.t"]""")]
    [InlineData("""
        ,"incremental_snapshot":{"tables":[{"table":"public.t","signal":"s","key":["id"],"last":["5"],"maximum":["9"],
        "rows":5,"chunks":1}],"is_paused":true,"added_tables":["public.u"],"signal_offset":3}
        """)]
    public void PositionIsStoredAgainAsItWasRead(string more)
    {
        var json = (Position + more + "}").ReplaceLineEndings("");

        var offset = StoredState.Of(new StoredOffsets(Encoding.UTF8.GetBytes(json), null)).Offset!;

        Assert.Equal("0/16E9058", offset.Log.Describe());
        Assert.Equal(json, Encoding.UTF8.GetString(offset.ToJson()));
        Assert.Null(offset.State); // The core's form of a state would overwrite the stored publication.
    }
}
