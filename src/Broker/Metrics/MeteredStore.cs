using Millrace.Core.Tiering;

namespace Millrace.Broker.Metrics;

/// <summary>Counts the calls of a remote store, by the kinds that a cloud bills. Thread-safe.</summary>
internal sealed class MeteredStore(IRemoteStore store) : IRemoteStore
{
    private readonly RemoteCalls _puts = new("put");
    private readonly RemoteCalls _gets = new("get");
    private readonly RemoteCalls _lists = new("list");
    private readonly RemoteCalls _deletes = new("delete");

    public IEnumerable<RemoteCalls> Calls => [_puts, _gets, _lists, _deletes];

    public string Url => store.Url;

    public void Put(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        store.Put(key, content, _puts.Counted(done, content.Length));

    public void Create(string key, IRemoteContent content, Action<RemoteFailure?> done) =>
        store.Create(key, content, _puts.Counted(done, content.Length));

    public void Get(string key, Action<RemoteResult<byte[]>> done) =>
        store.Get(key, _gets.Counted(done, bytes => bytes.Length));

    public void Read(string key, long position, Memory<byte> destination, Action<RemoteResult<int>> done) =>
        store.Read(key, position, destination, _gets.Counted(done, count => count));

    public void List(string prefix, string? page, int limit, Action<RemoteResult<RemotePage>> done) =>
        store.List(prefix, page, limit, _lists.Counted(done, _ => 0));

    public void Delete(string key, Action<RemoteFailure?> done) => store.Delete(key, _deletes.Counted(done, 0));

    public void Dispose() => store.Dispose();
}

/// <summary>The completed calls of one kind.</summary>
internal sealed class RemoteCalls(string operation)
{
    private long _count;
    private long _errors;
    private long _bytes;

    public string Operation => operation;

    public long Count => _count;

    public long Errors => _errors;

    public long Bytes => _bytes;

    public Action<RemoteFailure?> Counted(Action<RemoteFailure?> done, long bytes) => failure =>
    {
        Add(failure, failure is null ? bytes : 0);
        done(failure);
    };

    public Action<RemoteResult<T>> Counted<T>(Action<RemoteResult<T>> done, Func<T, long> bytesOf) => result =>
    {
        Add(result.Failure, result.Failure is null ? bytesOf(result.Value) : 0);
        done(result);
    };

    private void Add(RemoteFailure? failure, long bytes)
    {
        Interlocked.Increment(ref _count);
        Interlocked.Add(ref _bytes, bytes);
        if (failure?.Error is RemoteError.Unavailable or RemoteError.Refused)
            Interlocked.Increment(ref _errors);
    }
}
