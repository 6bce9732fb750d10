namespace Millrace.Integration.Feeds;

public sealed partial class FeedTests
{
    [Fact]
    public async Task NewAndResumedStreamsAreWarnedOfAFailedRow()
    {
        await server.SqlAsync("""
            CREATE TABLE divisors (id int PRIMARY KEY, n int);
            CREATE MATERIALIZED VIEW quotients AS SELECT id, 6 / n AS n FROM divisors
            """);
        using var first = await server.FollowAsync("/views/quotients/events");
        Assert.Matches("^snapshot", await first.NextAsync());
        using var resumed = await server.FollowAsync("/views/quotients/events", first.LastId);

        await server.SqlAsync("INSERT INTO divisors VALUES (1, 0); FLUSH");
        Assert.Matches("^notice.*wrong", await first.NextAsync());
        Assert.Matches("^notice.*wrong", await resumed.NextAsync());
        using var later = await server.FollowAsync("/views/quotients/events", first.LastId);
        Assert.Matches("^notice.*division by zero", await later.NextAsync());
    }
}
