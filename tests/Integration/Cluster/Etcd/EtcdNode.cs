using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Millrace.Broker.Cluster;
using Millrace.Broker.Cluster.Quorum;
using Millrace.Broker.Etcd;
using Millrace.Broker.Etcd.Gateway;
using Millrace.Shared;

namespace Millrace.Integration.Cluster.Etcd;

/// <summary>A node that has only its store: a real etcd member, and a port in place of the controller listener.
/// </summary>
internal sealed class EtcdNode(ClusterSettings settings, int port) : IDisposable
{
    private TcpListener? _listener;
    private EtcdStore? _store;

    public ClusterSettings Settings { get; set; } = settings;

    /// <summary>The data directory. Its path is too long for the address of a unix socket.</summary>
    public string Data { get; } = Directory.CreateTempSubdirectory($"millrace-etcd-{new string('x', 100)}").FullName;

    public ConcurrentQueue<string> Log { get; } = new();

    public EtcdStore Store => _store!;

    public int ProcessId => Store.Member!.ProcessId;

    public static Voter[] Voters(int count) =>
        [.. Enumerable.Range(1, count).Select(id => new Voter(id, "127.0.0.1", FreePort.Next()))];

    public static EtcdNode[] Of(Voter[] voters) =>
        [.. voters.Select(voter => new EtcdNode(new ClusterSettings(voter.Id, voters), voter.Port))];

    public EtcdNode Start()
    {
        var store = _store = EtcdStore.Start(Settings, Data, notice => Log.Enqueue(notice.Text));
        _listener = new TcpListener(IPAddress.Loopback, port);
        _listener.Start();
        _ = AcceptAsync(_listener, store);
        return this;
    }

    public void Stop()
    {
        _store?.Dispose();
        _listener?.Dispose();
        _store = null;
    }

    public void Wipe()
    {
        Stop();
        Directory.Delete(Data, recursive: true);
        Directory.CreateDirectory(Data);
    }

    public Task Signal(string name) => ChildProcess.Run("", "sh", "-c", $"kill -{name} {ProcessId}");

    public Task Logs(string text) => Poll.Until(() => Log.Any(line => line.Contains(text)), Describe);

    /// <summary>Asserts that the node logs the reason instead of starting its member.</summary>
    public async Task Waits(string reason)
    {
        await Poll.Until(() => ProcessId != 0 || Log.Any(line => line.Contains(reason)), Describe);
        Assert.Equal(0, ProcessId);
    }

    public async Task<string> Fails()
    {
        await Poll.Until(() => Store.Failure is not null, Describe);
        return Store.Failure!;
    }

    /// <summary>Stores a key, and repeats that until it is acknowledged.</summary>
    public Task Put(string key) => Poll.Until(
        async () => await Store.WriteAsync(new() { Puts = [new(key, Encoding.ASCII.GetBytes(key))] })
            == WriteOutcome.Applied,
        Describe);

    /// <summary>The keys that this node's own member has, once that serves linearizable reads.</summary>
    public async Task<string> OwnKeys()
    {
        var keys = new EtcdKeyValues("/millrace:");
        StoreRange? range = null;
        await Poll.Until(
            async () =>
            {
                try
                {
                    var response = await Store.Member!.Endpoint.CallAsync("kv/range", keys.Range("a", "z"), default);
                    range = keys.RangeOf(response);
                }
                catch (IOException)
                {
                    // The member is not ready.
                }

                return range is not null;
            },
            Describe);
        return string.Join(' ', range!.Entries.Select(entry => entry.Key));
    }

    public void Dispose()
    {
        Stop();
        Directory.Delete(Data, recursive: true);
    }

    private string Describe() => $"Node {Settings.NodeId}: {_store?.Failure}\n{string.Join('\n', Log)}";

    private static async Task AcceptAsync(TcpListener listener, EtcdStore store)
    {
        while (true)
        {
            var socket = await listener.AcceptSocketAsync();
            socket.NoDelay = true;
            store.Accept(socket);
        }
    }
}

internal static class StoreCalls
{
    public static Task<WriteOutcome> WriteAsync(this IQuorumStore store, StoreWrite write)
    {
        var done = new TaskCompletionSource<WriteOutcome>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Write(write, done.SetResult);
        return done.Task;
    }

    public static Task<StoreRange?> ReadAsync(this IQuorumStore store, string from, string to, int limit = 1000)
    {
        var done = new TaskCompletionSource<StoreRange?>(TaskCreationOptions.RunContinuationsAsynchronously);
        store.Read(from, to, limit, done.SetResult);
        return done.Task;
    }
}
