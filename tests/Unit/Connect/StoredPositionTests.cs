using System.Text;
using System.Text.Json.Nodes;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Postgres.Publications;
using Millrace.Connect.Sources.Io;
using Millrace.Connect.SqlServer.Reading;
using ChangeTables = Millrace.Connect.SqlServer.Reading.Coverage;

namespace Millrace.Unit.Connect;

/// <summary>Positions keep the form in which release 0.2.0 stores them.</summary>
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

    /// <summary>The other sources continue from the release's program, which cannot reach SQL Server's stand-in.
    /// </summary>
    [Fact]
    public void SqlServersPositionAndStateAreStoredAgainAsTheyWereRead()
    {
        var position = """
            {"commit_lsn":"00000027:00000758:0005","change_lsn":"NULL","event_serial_no":0,
            "other_databases":{"second":"00000031:00000010:0002"}}
            """.ReplaceLineEndings("");
        const string Tables = """{"first.dbo.t":"00000027:00000100:0001"}""";
        const string State = $$"""{"lists":{"table.include.list":"dbo.t"},"source":{{Tables}}}""";

        var offset = CaptureOffset.Of(
            SqlServerPosition.Parse, Encoding.UTF8.GetBytes(position), Encoding.UTF8.GetBytes(State));

        Assert.Equal("00000027:00000758:0005, second 00000031:00000010:0002", offset.Log.Describe());
        Assert.Equal(position, Encoding.UTF8.GetString(offset.ToJson()));
        Assert.Equal(State, Encoding.UTF8.GetString(offset.State!.ToJson()));
        Assert.Equal(Tables, Encoding.UTF8.GetString(ChangeTables.Parse(JsonNode.Parse(Tables)!).ToJson()));
    }
}
