using System.Diagnostics;

namespace Millrace.Demo;

/// <summary>The copies that sinks fill: analytics beside PostgreSQL, cache and search where they can be had.</summary>
internal sealed class SinkCopies : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(60);
    private readonly List<SinkCopy> _all = [];
    private readonly CancellationTokenSource _disposed = new();

    public IReadOnlyList<SinkCopy> All => _all;

    public RedisCopy? Cache => _all.OfType<RedisCopy>().FirstOrDefault();

    public AnalyticsCopy? Analytics => _all.OfType<AnalyticsCopy>().FirstOrDefault();

    public async Task StartAsync(DemoOptions options, IShopDatabase database, string directory, Guard guard,
        Action<string> report, CancellationToken cancelled)
    {
        if (await RedisPrograms.FindAsync(options.RedisPrograms, directory, report, cancelled) is { } redis)
            _all.Add(new RedisCopy(redis, directory, guard));
        else
            report("no Redis here, so the demo runs without its cache; install Redis or Valkey, or give --redis DIR");
        if (database is PrivatePostgres postgres)
            _all.Add(new AnalyticsCopy(postgres));
        if ((options.OpenSearch ?? SearchCopy.Installed()) is { } search)
        {
            report("starting OpenSearch, which takes a while");
            _all.Add(new SearchCopy(Path.GetFullPath(search), directory, guard));
        }

        await Task.WhenAll(_all.OfType<ServerCopy>().Select(copy => copy.StartAsync(cancelled))
            .Concat(_all.OfType<AnalyticsCopy>().Select(copy => copy.CreateAsync(cancelled))));
    }

    /// <summary>Keeps the copies' positions current until this is disposed of.</summary>
    public async Task FollowAsync(PrivateMillrace millrace)
    {
        for (var stop = _disposed.Token; ; await Task.Delay(PollInterval, stop))
        {
            Analytics?.Show(await millrace.AskAsync($"pipelines/{Analytics.Name}", stop));
            foreach (var copy in _all.OfType<ServerCopy>())
                copy.Position = await millrace.PositionAsync(copy.Name, stop) ?? copy.Position;
        }
    }

    /// <summary>Compares a copy with the tables until they are equal, or its sink makes no more progress.</summary>
    public static async Task<SinkVerdict> CompareAsync(
        SinkCopy copy, IShopDatabase database, CancellationToken cancelled)
    {
        var (position, idle) = (copy.Position, Stopwatch.StartNew());
        for (; ; await Task.Delay(PollInterval, cancelled))
        {
            var verdict = await Verdict.OfAsync(copy, database, cancelled);
            if (copy.Position != position)
                (position, idle) = (copy.Position, Stopwatch.StartNew());
            if (verdict.Differences == 0 || idle.Elapsed > StallTimeout)
                return verdict;
        }
    }

    public void Dispose()
    {
        _disposed.Cancel();
        _disposed.Dispose();
        foreach (var copy in _all)
            copy.Dispose();
    }
}
