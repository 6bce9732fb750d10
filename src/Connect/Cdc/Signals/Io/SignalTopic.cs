using System.Text;
using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Client.Routing;
using Millrace.Connect.Config;
using Millrace.Protocol;

namespace Millrace.Connect.Cdc.Signals.Io;

/// <summary>
/// Consumes signals from the first partition of a topic in the background: records whose key is the connector's
/// topic.prefix. The next offset is stored with the connector's position, so that each signal is applied once.
/// </summary>
internal sealed class SignalTopic : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private readonly RequestRouter _router;
    private readonly string _prefix;
    private readonly TopicPartition _partition;
    private readonly SignalQueue _signals;
    private readonly Action<Notice> _log;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;
    private long? _next;

    /// <param name="bootstrapServers">The Kafka cluster's addresses.</param>
    /// <param name="config">The connector's properties.</param>
    /// <param name="next">The offset of the next signal; null to start at the topic's end.</param>
    /// <param name="signals">Receives the signals.</param>
    /// <param name="log">Receives warnings about invalid signals.</param>
    public SignalTopic(
        string bootstrapServers, ConnectorConfig config, long? next, SignalQueue signals, Action<Notice> log)
    {
        (_prefix, _next, _signals, _log) = (config[CaptureProperties.TopicPrefix], next, signals, log);
        _partition =
            new(config[SnapshotProperties.SignalKafkaTopic] is { Length: > 0 } own ? own : _prefix + "-signal", 0);
        _router = new RequestRouter(config.ClientSettings(bootstrapServers));
        _running = Task.Run(() => RunAsync(_stop.Token));
    }

    public void Dispose()
    {
        _stop.Cancel();
        _running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        _router.Dispose();
        _stop.Dispose();
    }

    private async Task RunAsync(CancellationToken cancellation)
    {
        for (var logged = ErrorCode.None; ; await Task.Delay(RetryPause, cancellation))
        {
            try
            {
                await ReadAsync(cancellation);
            }
            catch (ClusterException e) when (e.Code == ErrorCode.OffsetOutOfRange)
            {
                _next = null; // The topic was created again and is shorter.
            }
            catch (ClusterException e)
            {
                if (!e.IsRetriable && e.Code != logged)
                    _log($"cannot read signals: {e.Message.As("error_message")}");
                logged = e.Code;
            }
        }
    }

    /// <summary>Reads until an error occurs. Returns at once while the topic does not exist.</summary>
    private async Task ReadAsync(CancellationToken cancellation)
    {
        var ranges = await _router.RangesAsync(_partition.Topic, cancellation);
        if (_next is null)
        {
            _next = ranges?[0].End ?? 0; // All signals of a topic that is created later are new.
            _signals.Add(new Signal("", Signal.TopicFound, []) { Offset = _next - 1 });
        }
        if (ranges is null)
        {
            await _router.MetadataAsync([_partition.Topic], allowAutoCreation: true, cancellation);
            return;
        }

        using var fetches = new PartitionFetches(_router, IsolationLevel.ReadCommitted);
        fetches.Add(_partition.Topic, new() { [0] = new OffsetRange(_next.Value, null) });
        while (await fetches.NextAsync(cancellation) is { } fetched)
        {
            foreach (var record in fetched.SelectMany(data => data.Records))
            {
                _next = record.Offset + 1;
                if (record.Key is { } key && Encoding.UTF8.GetString(key) == _prefix)
                    Take(record);
            }
        }
    }

    private void Take(ReadRecord record)
    {
        if (Signal.Parse(Encoding.UTF8.GetString(record.Value ?? [])) is { } signal)
            _signals.Add(signal with { Offset = record.Offset });
        else
            _log($"{_partition.Topic.As("topic_topic")}@{record.Offset.As("record_offset")} is not a valid signal; "
                + $"example: {{\"type\":\"execute-snapshot\","
                + $"\"data\":{{\"data-collections\":[\"public.orders\"]}}}}");
    }
}
