using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Connect.Config;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>Writes this node's messages to the workers' topic and follows it into placements. Thread-safe.</summary>
internal sealed class WorkerChannel(IWorkerTopic topic, Worker self, TimeProvider time)
{
    private static readonly TimeSpan Backoff = TimeSpan.FromMilliseconds(250);
    private static readonly JsonSerializerOptions Json = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new JsonStringEnumConverter() },
    };

    private volatile ImmutableSortedDictionary<string, Placement> _placements =
        ImmutableSortedDictionary.Create<string, Placement>(StringComparer.Ordinal);

    private volatile TaskCompletionSource _progress = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _next;

    /// <summary>The units of the keys whose last message has a secret that an earlier version did not mask.</summary>
    private readonly ConcurrentDictionary<string, string> _exposed = [];

    public Worker Self => self;

    /// <inheritdoc cref="WorkerMessage.Address"/>
    public string? Address { get; set; }

    public ImmutableSortedDictionary<string, Placement> Placements => _placements;

    public WorkerMessage Message(WorkerMessageKind kind, string unit) =>
        new(kind, unit, self) { WrittenAt = time.GetUtcNow(), Address = Address };

    /// <summary>Appends a message, and returns once this node has read it and all messages before it.</summary>
    /// <exception cref="IOException">The message may or may not be stored.</exception>
    public async Task WriteAsync(WorkerMessage message, CancellationToken cancellation)
    {
        var value = JsonSerializer.SerializeToUtf8Bytes(message, Json);
        var offset = await topic.AppendAsync(message.Key(), value, cancellation);
        await UntilAsync(() => Volatile.Read(ref _next) > offset, cancellation);
    }

    /// <summary>Overwrites the former owners' properties that show secrets, so that compaction removes them.</summary>
    /// <exception cref="IOException">The topic is unavailable.</exception>
    public async Task EraseExposedAsync(string unit, CancellationToken cancellation)
    {
        foreach (var (key, _) in _exposed.Where(exposed => exposed.Value == unit))
        {
            await topic.AppendAsync(key, "{}"u8.ToArray(), cancellation);
            _exposed.TryRemove(key, out _);
        }
    }

    /// <summary>Returns once the placements are at least as new as this call. Retries until then.</summary>
    public async Task CatchUpAsync(CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await WriteAsync(Message(WorkerMessageKind.Probe, ""), cancellation);
                return;
            }
            catch (IOException)
            {
                await Task.Delay(Backoff, time, cancellation);
            }
        }
    }

    /// <summary>Waits for a condition, which is checked after each message.</summary>
    public async Task UntilAsync(Func<bool> condition, CancellationToken cancellation)
    {
        for (var progress = _progress; !condition(); progress = _progress)
            await progress.Task.WaitAsync(cancellation);
    }

    /// <summary>Follows the topic until cancelled, and passes on each message after it is applied.</summary>
    public async Task FollowAsync(Action<WorkerMessage> received, CancellationToken cancellation)
    {
        while (true)
        {
            try
            {
                await foreach (var (offset, value) in topic.FollowAsync(_next, cancellation))
                    Apply(offset, value, received);
            }
            catch (IOException)
            {
                // The topic is yet to be created, or its leader is changing.
            }

            await Task.Delay(Backoff, time, cancellation);
        }
    }

    private void Apply(long offset, byte[] value, Action<WorkerMessage> received)
    {
        if (Parse(value) is { Unit: { } unit, Worker: not null } message)
        {
            if (Placement.After(_placements.GetValueOrDefault(unit), message, offset, time.GetTimestamp()) is { } next)
                _placements = _placements.SetItem(unit, next);
            if (message.Properties?.Values.SelectMany(all => all).Any(IsExposed) == true)
                _exposed[message.Key()] = unit;
            else if (message.Properties is not null)
                _exposed.TryRemove(message.Key(), out _);
            received(message);
        }

        Volatile.Write(ref _next, offset + 1);
        Interlocked.Exchange(ref _progress, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
    }

    private static bool IsExposed(KeyValuePair<string, string> property) =>
        Secrets.Shown(property.Key, property.Value) != property.Value;

    /// <summary>Returns null for a record that is no message of this version, which every such node skips.</summary>
    private static WorkerMessage? Parse(byte[] value)
    {
        try
        {
            return JsonSerializer.Deserialize<WorkerMessage>(value, Json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
