using System.Net;
using System.Net.Sockets;
using Millrace.Broker;
using Millrace.Broker.Io;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;
using Millrace.Testing.Machine;

namespace Millrace.Testing;

/// <summary>
/// A Kafka broker in the process of a test: the code of Millrace's server behind a port of its own on 127.0.0.1, for
/// any Kafka client, with its logs in memory. As many may run beside each other as a test run wants.
/// </summary>
/// <remarks>
/// <para>Owned by the test, which disposes it; one call at a time. 1. The address is the same until then. 2. What the
/// broker does runs on one thread, its <see cref="SelectLoop"/>; a restart and a reset begin a new one.</para>
/// </remarks>
public sealed class MillraceBroker : IAsyncDisposable
{
    private const int Backlog = 512;

    /// <summary>What a server has many of, so that a start opens few logs.</summary>
    private static readonly Dictionary<string, string> Small = new()
    {
        ["offsets.topic.num.partitions"] = "1",
        ["transaction.state.log.num.partitions"] = "1",
        ["share.coordinator.state.topic.num.partitions"] = "1",
    };

    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly MillraceBrokerOptions _options;
    private readonly BrokerSettings _settings;
    private readonly Uuid _clusterId = Randomness.Machine.NewUuid();
    private readonly Faults _faults = new();
    private MemoryDisk _disk = new();
    private SelectLoop _loop;
    private BrokerParts? _parts;

    private MillraceBroker(MillraceBrokerOptions options)
    {
        _options = options;
        _settings = new BrokerSettings(Small.Concat(options.Settings));
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen(Backlog);
        _loop = NewLoop();
    }

    /// <summary>Where clients connect to: their <c>bootstrap.servers</c>.</summary>
    public string BootstrapServers => _listener.LocalEndPoint!.ToString()!;

    /// <summary>Starts a broker that serves, without topics.</summary>
    /// <exception cref="InvalidConfigException">A setting is unknown or can't be used.</exception>
    public static async Task<MillraceBroker> StartAsync(MillraceBrokerOptions? options = null)
    {
        var broker = new MillraceBroker(options ?? new MillraceBrokerOptions());
        await broker._loop.Do(() => broker.Serve(wasCleanlyShutDown: false));
        return broker;
    }

    /// <summary>Creates a topic, which clients find when the task has ended.</summary>
    /// <exception cref="InvalidOperationException">The broker refuses it; the message says why.</exception>
    public async Task CreateTopicAsync(string name, int partitions = 1)
    {
        var error = await ChangeAsync((core, records) => core.CreateTopic(name, partitions, 1, records));
        if (error != ErrorCode.None)
            throw new InvalidOperationException($"The topic {name} can't be created: {error}.");
    }

    /// <summary>The next requests of an API, with which something is to go wrong.</summary>
    /// <param name="api">Such as <see cref="ApiKey.Produce"/>.</param>
    /// <param name="times">So many requests.</param>
    public FaultyRequests Next(ApiKey api, int times = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(times);
        return new(_faults, api, times);
    }

    /// <summary>All requests of an API, until the fault is disposed or the broker reset.</summary>
    public FaultyRequests Every(ApiKey api) => new(_faults, api, 0);

    /// <summary>
    /// Elects the leader of a partition anew. Consumers and producers that know the former one are told so
    /// (FENCED_LEADER_EPOCH, and NOT_LEADER_OR_FOLLOWER for the next Produce) and look for the leader again.
    /// </summary>
    /// <exception cref="InvalidOperationException">There is no such partition.</exception>
    public async Task ChangeLeaderAsync(string topic, int partition = 0)
    {
        var isKnown = await ChangeAsync((core, records) =>
        {
            if (core.Image.Find(topic) is not { } found || (uint)partition >= (uint)found.Partitions.Length)
                return false;
            records.Add(new PartitionChangeRecord
            {
                TopicId = found.Id,
                PartitionId = partition,
                Leader = _settings.NodeId,
            });
            return true;
        });
        if (!isKnown)
            throw new InvalidOperationException($"There is no partition {partition} of a topic {topic}.");
        Next(ApiKey.Produce).FailsWith(ErrorCode.NotLeaderOrFollower);
    }

    /// <summary>Stops the broker in order and starts it again with all that it has; every client is cut off.</summary>
    public Task RestartAsync() => BeginAnewAsync(() =>
    {
        _parts!.StopCleaner();
        return _parts.Close();
    });

    /// <summary>
    /// Makes the broker as new for the next test: no topics, groups or faults. Clients that are still there are cut off
    /// and connect again.
    /// </summary>
    public Task ResetAsync() => BeginAnewAsync(() =>
    {
        _disk = new MemoryDisk();
        _faults.Clear();
        return false;
    });

    public ValueTask DisposeAsync()
    {
        _loop.Dispose();
        _listener.Dispose();
        return ValueTask.CompletedTask;
    }

    private async Task BeginAnewAsync(Func<bool> end)
    {
        var wasCleanlyShutDown = await _loop.Do(() =>
        {
            _loop.Accept = null;
            return end();
        });
        _loop.Dispose();
        _loop = NewLoop();
        await _loop.Do(() => Serve(wasCleanlyShutDown));
    }

    private SelectLoop NewLoop() => new(_listener, _options.Time, _options.Log);

    private Task<T> ChangeAsync<T>(Func<Controller, List<IMessage>, T> decide)
    {
        var done = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        _parts!.Controller.Run(decide, done.SetResult);
        return done.Task;
    }

    /// <summary>Builds the broker and lets clients in. On the loop.</summary>
    private bool Serve(bool wasCleanlyShutDown)
    {
        var address = (IPEndPoint)_listener.LocalEndPoint!;
        _parts = new BrokerParts(
            new BrokerMachine
            {
                Disk = _disk,
                FlushQueue = new FlushQueue(_loop),
                Background = _loop,
                Maintenance = _loop,
                Cleaner = _loop,
                Randomness = Randomness.Machine,
                MemberIds = new MemberIds(),
                LogDirectory = new LogDirectory(),
                Log = notice => _options.Log(notice.Text),
            },
            _settings,
            wasCleanlyShutDown);
        _parts.Recover(new NodeState(_clusterId, Randomness.Machine.NewUuid())
        {
            WasCleanlyShutDown = wasCleanlyShutDown,
            Endpoints = [(BrokerListener.DefaultName, address.Address.ToString(), address.Port)],
        });
        _parts.StartTasks();
        var dispatcher = _parts.Apis(new NodeIdentity(_clusterId.ToString(), _settings.NodeId)).Dispatcher();
        var loop = _loop;
        loop.Accept = socket => new ClientConnection(socket, loop, dispatcher, _faults, _options.Log);
        return true;
    }

    /// <summary>Memory needs no flush: who waits for one is answered at once.</summary>
    private sealed class FlushQueue(SelectLoop loop) : IFlushQueue
    {
        public void Enqueue(Partition partition) => loop.Post(partition.Flush);
    }

    private sealed class LogDirectory : ILogDirectory
    {
        public string Path => "/memory";

        public (long Total, long Usable) Space() => (-1, -1);
    }
}
