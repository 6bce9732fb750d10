using Millrace.Core.Tiering;
using Millrace.Simulation.Machine;

namespace Millrace.Simulation.Tiering;

/// <summary>
/// The bucket as the brokers reach it. Each call takes its own time, so calls overtake each other. One that fails may
/// have taken effect, or take effect later, even after its process has died.
/// </summary>
internal sealed class SimRemoteStore(World world, Bucket bucket) : IRemoteStore
{
    /// <summary>How long after its failure a write may still appear.</summary>
    public const int MaxLateMs = 4000;

    private const int UsualDelayMs = 10;
    private static readonly RemoteFailure Unavailable = new(RemoteError.Unavailable, "the store did not respond");

    private int _failurePercent;
    private int _maxDelayMs = UsualDelayMs;

    public string Url => "simulated://bucket";

    /// <summary>While it holds, new calls fail without an effect.</summary>
    public Func<bool> IsCutOff { get; init; } = () => false;

    private Random Chance => world.Chance;

    /// <summary>Alternates between health, errors, slowness and outages until the world is quiet.</summary>
    public void Disturb()
    {
        (_failurePercent, _maxDelayMs) = (world.IsQuiet ? 0 : Chance.Next(7)) switch
        {
            1 => (100, UsualDelayMs),
            2 or 3 => (Chance.Next(20), UsualDelayMs),
            4 => (Chance.Next(5), 100 << Chance.Next(5)),
            _ => (0, UsualDelayMs),
        };
        world.Trace.Line($"bucket: fails {_failurePercent} % and delays by up to {_maxDelayMs} ms");
        if (!world.IsQuiet)
            After(6000, Disturb);
    }

    public void Put(string key, IRemoteContent content, Action<RemoteFailure?> done)
    {
        var bytes = Copy(content);
        Change(() => bucket.Write(key, bytes), done);
    }

    public void Create(string key, IRemoteContent content, Action<RemoteFailure?> done)
    {
        var bytes = Copy(content);
        var isConditional = world.Bug != PlantedBug.ManifestsAreOverwritten;
        Change(() => isConditional ? bucket.Create(key, bytes) : bucket.Write(key, bytes), done);
    }

    public void Delete(string key, Action<RemoteFailure?> done)
    {
        var isSkipped = world.Bug == PlantedBug.OrphansAreKept && bucket.WasNeverNamed(key);
        Change(() => isSkipped ? null : bucket.Delete(key), done);
    }

    public void Get(string key, Action<RemoteResult<byte[]>> done) => Query(then => bucket.Memory.Get(key, then), done);

    public void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done) =>
        Query(then => bucket.Memory.Read(key, position, destination, then), done);

    public void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done) =>
        Query(then => bucket.Memory.List(prefix, page, Math.Min(limit, Chance.Next(3, 60)), then), done);

    public void Dispose()
    {
    }

    private static byte[] Copy(IRemoteContent content)
    {
        var bytes = new byte[content.Length];
        content.Read(0, bytes);
        return bytes;
    }

    private void Change(Func<RemoteFailure?> apply, Action<RemoteFailure?> done) => After(_maxDelayMs, () =>
    {
        if (IsCutOff())
        {
            done(Unavailable);
            return;
        }

        var fails = Chance.Next(100) < _failurePercent;
        var result = fails ? Unavailable : apply();
        if (fails && Chance.Next(2) == 0)
            After(MaxLateMs >> Chance.Next(10), () => apply());
        After(_maxDelayMs, () => done(result));
    });

    private void Query<T>(Action<Action<RemoteResult<T>>> read, Action<RemoteResult<T>> done) => After(
        _maxDelayMs,
        () => read(result =>
            After(_maxDelayMs, () => done(IsCutOff() || Chance.Next(100) < _failurePercent ? Unavailable : result))));

    private void After(int maxMs, Action work) => world.Time.After(Chance.Next(maxMs * 1000), Lane.Nature, work);
}
