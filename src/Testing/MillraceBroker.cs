using System.Net;
using System.Net.Sockets;
using Millrace.Base;
using Millrace.Broker;
using Millrace.Broker.Hosting;
using Millrace.Broker.Io;
using Millrace.Broker.Network;
using Millrace.Broker.Partitions;
using Millrace.Core.Configs;
using Millrace.Core.Controller;
using Millrace.Core.Log;
using Millrace.Protocol;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Records;
using Millrace.Protocol.Wire;
using Millrace.Testing.Machine;

namespace Millrace.Testing;

/// <summary>
/// An in-process Kafka broker for tests: Millrace's server code on its own port of 127.0.0.1, for any Kafka client,
/// with its logs in memory. Any number of brokers may run at once. The test owns and disposes it, and makes one call at
/// a time.
/// 1. The address stays the same until the broker is disposed.
/// 2. The broker runs on one thread, its <see cref="SelectLoop"/>; a restart or reset starts a new one.
/// </summary>
public sealed class MillraceBroker : IAsyncDisposable
{
    private const int Backlog = 512;
    private const int ReceiveBytes = 64 * 1024;

    /// <summary>One partition per internal topic, so that startup opens few logs.</summary>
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

    /// <summary>The address for the clients' <c>bootstrap.servers</c>.</summary>
    public string BootstrapServers => _listener.LocalEndPoint!.ToString()!;

    /// <summary>Set by a registry while it runs. Each start of the broker creates its own validator.</summary>
    internal Func<IRecordValidator>? NewValidator { get; set; }

    /// <summary>Starts a broker with no topics, ready for clients.</summary>
    /// <exception cref="InvalidConfigException">A setting is unknown or can't be used.</exception>
    public static async Task<MillraceBroker> StartAsync(MillraceBrokerOptions? options = null)
    {
        var broker = new MillraceBroker(options ?? new MillraceBrokerOptions());
        await broker._loop.Do(() => broker.Serve(wasCleanlyShutDown: false));
        return broker;
    }

    /// <summary>Creates a topic, which is visible to clients once the task completes.</summary>
    /// <exception cref="InvalidOperationException">The broker refuses it; the message says why.</exception>
    public async Task CreateTopicAsync(string name, int partitions = 1)
    {
        var error = await ChangeAsync((core, records) => core.CreateTopic(name, partitions, 1, records));
        if (error != ErrorCode.None)
            throw new InvalidOperationException($"Cannot create topic {name}: {error}.");
    }

    /// <summary>Creates a table's topic, in which the test publishes what <c>millrace stream</c> would.</summary>
    /// <param name="topic">NAME.SCHEMA.TABLE, such as shop.public.orders.</param>
    /// <param name="key">The columns of the primary key.</param>
    /// <exception cref="ArgumentException">The topic has another form, or the key has no column.</exception>
    /// <exception cref="InvalidOperationException">The broker refuses the topic; the message says why.</exception>
    public async Task<StreamedTable> CreateTableAsync(string topic, params string[] key)
    {
        var table = new StreamedTable(new TableTopic(this, _options.Time, topic, key));
        await CreateTopicAsync(topic);
        return table;
    }

    /// <inheritdoc cref="CreateTableAsync(string, string[])"/>
    /// <typeparam name="TRow">A class with a property for each column, such as a generated one.</typeparam>
    public async Task<StreamedTable<TRow>> CreateTableAsync<TRow>(string topic, params string[] key)
        where TRow : notnull
    {
        const string DefaultSuffix = "_events"; // A stream without a name has its database's, followed by this.
        var stream = topic.Split('.')[0];
        var table = new StreamedTable<TRow>(new TableTopic(this, _options.Time, topic, key)
        {
            Database = stream.EndsWith(DefaultSuffix, StringComparison.Ordinal)
                ? stream[..^DefaultSuffix.Length] : stream,
        });
        await CreateTopicAsync(topic);
        return table;
    }

    /// <summary>Selects the next requests of an API for fault injection.</summary>
    /// <param name="api">The API, such as <see cref="ApiKey.Produce"/>.</param>
    /// <param name="times">The number of requests.</param>
    public FaultyRequests Next(ApiKey api, int times = 1)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(times);
        return new(_faults, api, times);
    }

    /// <summary>
    /// Selects all requests of an API for fault injection, until the fault is disposed or the broker is reset.
    /// </summary>
    public FaultyRequests Every(ApiKey api) => new(_faults, api, 0);

    /// <summary>
    /// Triggers a new leader election for a partition. Clients that know the previous leader get an error
    /// (FENCED_LEADER_EPOCH, and NOT_LEADER_OR_FOLLOWER for the next Produce) and look up the leader again.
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
            throw new InvalidOperationException($"Partition {partition} of topic {topic} does not exist.");
        Next(ApiKey.Produce).FailsWith(ErrorCode.NotLeaderOrFollower);
    }

    /// <summary>Shuts the broker down cleanly and restarts it with its data. All clients are disconnected.</summary>
    public Task RestartAsync() => StopAndStartAsync(() =>
    {
        _parts!.StopCleaner();
        return _parts.Close();
    });

    /// <summary>
    /// Resets the broker for the next test: no topics, groups or faults. Connected clients are disconnected and
    /// reconnect.
    /// </summary>
    public Task ResetAsync() => StopAndStartAsync(() =>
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

    /// <summary>Commits a batch in a topic's first partition. It takes no request, so no fault affects it.</summary>
    internal async Task AppendAsync(string topic, Memory<byte> batch)
    {
        var commit = new Commit();
        var error = await _loop.Do(() =>
        {
            var missing = _parts!.Topics.FindLeader(topic, 0, out var leader);
            return leader is null ? missing : leader.Append(batch.Span, AppendOrigin.Client, _loop.Now, commit).Error;
        });
        if (error == ErrorCode.None)
            error = await commit.Task;
        if (error != ErrorCode.None)
            throw new InvalidOperationException($"Cannot publish to topic {topic}: {error}.");
    }

    private async Task StopAndStartAsync(Func<bool> end)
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
        _parts!.Controller.Post(decide, done.SetResult);
        return done.Task;
    }

    /// <summary>Builds the broker and starts accepting clients. Loop thread only.</summary>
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
                Peers = Peers.None,
                Randomness = Randomness.Machine,
                MemberIds = new MemberIds(),
                LogDirectory = new LogDirectory(),
                Log = LogUnlessAudit,
                Validator = new(() => new AttachedValidator(() => NewValidator)),
            },
            _settings,
            wasCleanlyShutDown);
        _parts.Recover(new NodeState(_clusterId, Randomness.Machine.NewUuid())
        {
            WasCleanlyShutDown = wasCleanlyShutDown,
            Endpoints = [(BrokerListener.DefaultName, address.Address.ToString(), address.Port, Protocol: 0)],
        });
        _parts.StartTasks();
        var dispatcher = _parts.Apis(new NodeIdentity(_clusterId.ToString(), _settings.NodeId)).Dispatcher();
        var shared = new LoopResources(_loop, ReceiveBytes, LoopResources.OnHeap);
        _loop.Accept = transport => new FaultInjector(transport, shared, dispatcher, _faults, LogUnlessAudit).Start();
        return true;
    }

    private void LogUnlessAudit(Notice notice)
    {
        if (!notice.IsAudit)
            _options.Log(notice.Text);
    }

    /// <summary>Memory needs no flush, so flush requests complete immediately.</summary>
    private sealed class FlushQueue(SelectLoop loop) : IFlushQueue
    {
        public void Enqueue(Partition partition) => loop.Post(partition.Flush);
    }

    private sealed class Commit()
        : TaskCompletionSource<ErrorCode>(TaskCreationOptions.RunContinuationsAsynchronously), ICommitListener
    {
        public void OnCommitted(ErrorCode error) => SetResult(error);
    }

    private sealed class LogDirectory : ILogDirectory
    {
        public string Path => "/memory";

        public (long Total, long Usable) Space() => (-1, -1);
    }
}
