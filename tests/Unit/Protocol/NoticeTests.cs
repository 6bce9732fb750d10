using Millrace.Base;

namespace Millrace.Unit.Protocol;

public sealed class NoticeTests
{
    private readonly List<Notice> _told = [];

    [Fact]
    public void Has_the_values_of_its_sentence_by_name()
    {
        Action<Notice> log = _told.Add;
        var (partition, reason) = (new { Id = "orders-0" }, "it is gone.");

        log($"{partition.Id.As("partition_id")} is offline since {3.As("seconds"):D2} s: "
            + $"{reason.TrimEnd('.').As("reason")}, {reason.Length}.");

        var notice = Assert.Single(_told);
        Assert.Equal("orders-0 is offline since 03 s: it is gone, 11.", notice.Text);
        Assert.Equal("{} is offline since {} s: {}, {}.", notice.Kind);
        Assert.Equal(NoticeLevel.Warning, notice.Level);
        var values = new Dictionary<string, object?>
        {
            ["partition_id"] = "orders-0", ["seconds"] = 3, ["reason"] = "it is gone",
        };
        Assert.Equal(values, notice.Values);
    }

    [Fact]
    public void May_be_plain_and_come_from_somebody()
    {
        Action<Notice> log = notice => _told.Add(notice.From("connector", "shop"));

        log.Info("It goes on.");

        var notice = Assert.Single(_told);
        Assert.Equal(("[shop] It goes on.", NoticeLevel.Info), (notice.Text, notice.Level));
        Assert.Equal(new Dictionary<string, object?> { ["connector"] = "shop" }, notice.Values);
    }
}
