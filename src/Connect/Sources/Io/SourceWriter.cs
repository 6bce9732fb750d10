using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;

namespace Millrace.Connect.Sources.Io;

/// <summary>
/// The connector's output to Kafka: a writer for source transactions and the thread that commits them. Owned by one
/// task.
/// </summary>
internal sealed class SourceWriter : IDisposable
{
    private static readonly TimeSpan ReconnectPause = TimeSpan.FromSeconds(1);
    private readonly RequestRouter _router;
    private readonly Action<Notice> _log;
    private readonly TransactionalProducer _producer;
    private readonly Topics _topics;
    private readonly OffsetStore _offsets;
    private readonly TransactionLoop _loop;
    private readonly ConnectorConfig _config;
    private readonly Action<ISourceOffset, int> _committed;
    private JournalLoop? _journal;

    /// <param name="bootstrapServers">The Kafka cluster's addresses.</param>
    /// <param name="config">The connector's properties.</param>
    /// <param name="keys">Where the position is stored in the offsets topic.</param>
    /// <param name="committed">Called with each position that is on stable storage and the number of source
    /// transactions in that commit.</param>
    /// <param name="log">Receives log messages.</param>
    public SourceWriter(string bootstrapServers, ConnectorConfig config, OffsetKeys keys,
        Action<ISourceOffset, int> committed, Action<Notice> log)
    {
        _router = new RequestRouter(config.ClientSettings(bootstrapServers));
        _log = log;
        _config = config;
        _committed = committed;
        var timeout = TimeSpan.FromMilliseconds(config[KafkaProperties.TransactionTimeoutMs]);
        _producer = new TransactionalProducer(_router, new ProducerOptions(config.TransactionalId(), timeout)
        {
            Compression = config.Compression(),
            CompressionLevel = config.CompressionLevel(),
            // Without topic creation of its own, the broker decides, as in Kafka Connect.
            AllowsAutoCreation = !config[KafkaProperties.TopicCreationEnable],
        }, log);
        _topics = new Topics(_router, config, log);
        _offsets = new OffsetStore(_router, config, keys, log);
        Writer = new TransactionWriter(_topics, config[CaptureProperties.MaxQueueSizeInBytes]);
        _loop = new TransactionLoop(_producer, Writer, _offsets, config, committed);
    }

    public TransactionWriter Writer { get; }

    /// <summary>Whether disposal aborts the open Kafka transaction. False leaves it open, as a crash would.</summary>
    public bool AbortsOnDispose { get; set; } = true;

    /// <summary>Whether the thread has ended with an error, so that nothing more is committed.</summary>
    public bool HasFailed { get; private set; }

    /// <inheritdoc cref="OffsetStore.PositionState"/>
    public ISourceOffset? PositionState { set => _offsets.PositionState = value; }

    /// <inheritdoc cref="OffsetStore.State"/>
    public ISourceOffset? State
    {
        get => _offsets.State;
        set => _offsets.State = value;
    }

    /// <summary>Fences the connector's previous producer, and only then reads the stored position.</summary>
    public async Task<StoredOffsets> OpenAsync(Action<Exception> failed, CancellationToken cancellation)
    {
        await ReachAsync(cancellation);
        var stored = await FenceAsync(cancellation);
        _loop.Start(Noting(failed));
        return stored;
    }

    /// <summary>In place of <see cref="OpenAsync"/>: sends records and positions to the capture's journal.</summary>
    public async Task<JournalLoop> OpenJournalAsync(Action<Exception> failed, CancellationToken cancellation)
    {
        await ReachAsync(cancellation);
        await _topics.EnsureJournalAsync(new JournalTopic(_router, _config), cancellation);
        Writer.IsForJournal = true;
        _journal = new JournalLoop(_router, _config, Writer, _offsets, _committed);
        await _journal.OpenAsync(Noting(failed), cancellation);
        return _journal;
    }

    /// <summary>For an empty journal: fences the connector's plain producer, and reads what it has stored.</summary>
    public async Task<StoredOffsets> TakeOverAsync(CancellationToken cancellation)
    {
        var ranges = await _router.RangesAsync(_offsets.Place.Topic, cancellation) ?? [];
        return ranges.Values.All(range => range.IsDone) ? new(null, null) : await FenceAsync(cancellation);
    }

    /// <inheritdoc cref="JournalLoop.TryMark"/>
    public bool TryMark(ISourceOffset last, long currentAtMs) => _journal?.TryMark(last, currentAtMs) == true;

    /// <inheritdoc cref="OffsetStore.ReadPartitionsAsync"/>
    public Task<PartitionOffsets> ReadPartitionsAsync(CancellationToken cancellation) =>
        _offsets.ReadPartitionsAsync(cancellation);

    public void Dispose()
    {
        _journal?.Dispose();
        _loop.Dispose();
        Writer.Dispose();
        if (AbortsOnDispose)
            _producer.Abort();
        _producer.Dispose();
        _router.Dispose();
    }

    private Action<Exception> Noting(Action<Exception> failed) => error =>
    {
        HasFailed = true;
        failed(error);
    };

    private async Task<StoredOffsets> FenceAsync(CancellationToken cancellation)
    {
        await Task.Run(() => _producer.Open(cancellation), cancellation);
        return await _offsets.ReadAsync(_topics, cancellation);
    }

    /// <summary>Waits without a limit for a broker, because services start in any order.</summary>
    private async Task ReachAsync(CancellationToken cancellation)
    {
        for (var isLogged = false; ; isLogged = true)
        {
            try
            {
                await _router.MetadataAsync([], cancellation);
                return;
            }
            catch (ClusterUnreachableException e) when (e.IsRetriable)
            {
                var settings = _router.Settings;
                if (!isLogged)
                    _log($"cannot reach a Kafka broker at {settings.BootstrapServers.As("kafka_bootstrap_servers")} "
                        + $"with security.protocol={settings.SecurityProtocol.As("config")}; trying again: "
                        + $"{e.Message.As("e_error_reason")}");
            }
            await Task.Delay(ReconnectPause, cancellation);
        }
    }
}
