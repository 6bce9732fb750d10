using Millrace.Base;
using Millrace.Logging;

namespace Millrace.Unit;

/// <summary>The lines of the program's log.</summary>
public sealed class LogTests
{
    private static readonly DateTimeOffset Time = DateTimeOffset.UnixEpoch;

    [Fact]
    public void A_line_has_time_level_and_sentence_whatever_is_in_it() =>
        Assert.Equal("1970-01-01T00:00:00.000Z WARN  one | two", Log.Text("one\ntwo", Time));

    [Fact]
    public void As_JSON_it_has_the_values_too()
    {
        var (message, count) = ("said \"so\"", 3);
        Assert.Equal(
            """
            {"time":"1970-01-01T00:00:00.000Z","level":"error","message":"3 times: said \u0022so\u0022","count":3}
            """,
            Log.Json(Notice.Error($"{count.As("count")} times: {message.As("message")}"), Time));
    }

    [Fact]
    public void Many_of_a_kind_are_counted_and_do_not_hide_others()
    {
        var clock = new ManualClock();
        var written = new List<string>();
        var limit = new NoticeLimit(notice => written.Add(notice.Text), clock);

        for (var client = 0; client < 100; client++)
            limit.Pass($"{client} sends garbage");
        limit.Pass("the disk fails");
        Assert.Equal(21, written.Count);
        Assert.Equal("the disk fails", written[^1]);

        clock.Seconds++;
        limit.Pass("it goes on");
        Assert.Equal(["Suppressed 80 more lines like: {} sends garbage", "it goes on"], written[21..]);

        written.Clear();
        foreach (var name in Enumerable.Repeat("no_key", 25).Append("sync_binlog"))
            limit.Pass($"{name.As("finding")}: {written.Count}");
        clock.Seconds++;
        limit.Pass("it goes on");
        Assert.Equal(["sync_binlog: 20", "Suppressed 5 more lines like: no_key: {}", "it goes on"], written[20..]);
    }

    [Fact]
    public void Other_lines_do_not_push_changes_out()
    {
        var recent = new RecentLines(2);
        foreach (var text in new[] { "change 1", "change 2", "a", "b", "change 3", "c" })
            recent.Add(new(Time, NoticeLevel.Info, text, text.StartsWith("change", StringComparison.Ordinal)));

        Assert.Equal(["change 2", "b", "change 3", "c"], recent.All().Select(line => line.Text));
    }

    private sealed class ManualClock : TimeProvider
    {
        public long Seconds { get; set; }

        public override long TimestampFrequency => 1;

        public override long GetTimestamp() => Seconds;
    }
}
