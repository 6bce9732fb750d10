using Millrace.Integration.Apps.Databases;

namespace Millrace.Integration.Apps;

/// <summary>A real application runs on its copy.</summary>
public sealed class WordPressTests(ITestOutputHelper output)
{
    /// <summary>Finds drafts, which have zero dates, and depends on a collation that ignores case.</summary>
    private const string Search = "posts&search=WATERWHEEL&status=publish,draft&orderby=id";

    [Fact(Explicit = true)]
    public async Task WordPressMovesFromMariaDbToMySqlAndBack()
    {
        await using var servers = new AppServers();
        await using var site = new WordPressSite();
        await using var mariadb = await servers.SourceAsync("mariadb");
        await site.InstallAsync(mariadb);
        await WorkAsync(site, round: 1);
        await using var mysql = await servers.SourceAsync("mysql");
        var server = await servers.MillraceAsync();
        await using var there = new Mover(server, "blog", output.WriteLine);
        await using var back = new Mover(server, "blog-back", output.WriteLine);

        await there.ReplicateAsync(mariadb.Url, mysql.Url);
        var posts = await WorkAsync(site, round: 2);
        await there.CutOverAsync(mayAccept: false, "--reverse");
        await SwitchAsync(mysql);

        posts = await WorkAsync(site, round: 3);
        await back.CutOverAsync(mayAccept: false);
        await SwitchAsync(mariadb);

        await WorkAsync(site, round: 4);
        Assert.Empty(there.Followed.Concat(back.Followed));

        async Task SwitchAsync(AppDatabase database)
        {
            var judge = new AppJudge(new AppPair("mariadb", "mysql"), mariadb, mysql);
            await judge.CompareRowsAsync();
            await judge.CompareDefinitionsAsync();
            Assert.True(judge.Faults.Count == 0, string.Join('\n', judge.Faults));
            await site.UseAsync(database);
            Assert.Equal(posts, (await site.ListAsync(Search)).ToJsonString());
        }
    }

    /// <summary>Logs in, writes, and returns all posts that the rounds have written.</summary>
    private static async Task<string> WorkAsync(WordPressSite site, int round)
    {
        await site.LogInAsync("editor");
        await site.CreateAsync("posts", new() { ["title"] = $"A waterwheel's draft {round}" });
        var post = await site.CreateAsync("posts", new() { ["title"] = "Waterwheel 🌊", ["status"] = "publish" });
        await site.CreateAsync("comments", new() { ["post"] = $"{post}", ["content"] = $"It turns {round} times." });

        Assert.Equal(round, (await site.ListAsync("comments&search=TURNS")).Count);
        var posts = await site.ListAsync(Search);
        Assert.Equal(2 * round, posts.Count);
        return posts.ToJsonString();
    }
}
