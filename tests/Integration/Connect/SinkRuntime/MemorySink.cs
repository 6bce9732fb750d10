using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Integration.Connect.SinkRuntime;

/// <summary>
/// A sink whose target is this object, so that tests of the runtime can see each write and make it fail. The target
/// keeps offsets, and refuses a range that does not continue them.
/// </summary>
internal sealed class MemorySink : ISink
{
    private readonly Lock _lock = new();
    private readonly List<SinkRecord> _written = [];
    private readonly List<int> _batches = [];
    private readonly Dictionary<TopicPartition, long> _offsets = [];
    private readonly Dictionary<string, string> _origins = [];
    private readonly Dictionary<string, Dictionary<string, string?>> _rows = [];

    /// <summary>Runs before each write, and may throw or wait.</summary>
    public Func<SinkContext, SinkBatch, Task> BeforeWrite { get; set; } = (_, _) => Task.CompletedTask;

    /// <summary>Runs after each write has taken effect, and may throw.</summary>
    public Action AfterWrite { get; set; } = () => { };

    public bool IsVersioned { get; init; }

    public bool AppliesTruncates { get; init; } = true;

    /// <summary>False leaves the offsets to the consumer groups, of which each connector has its own.</summary>
    public bool KeepsOffsets { get; init; } = true;

    /// <summary>False leaves the target as release 0.2.0 left it.</summary>
    public bool KeepsOrigins { get; set; }

    /// <summary>Versions that release 0.2.0 has left.</summary>
    public Dictionary<TopicPartition, long> OldVersions { get; } = [];

    public IReadOnlyList<SinkRecord> Written => Locked(() => _written.ToList());

    public IReadOnlyList<int> Batches => Locked(() => _batches.ToList());

    /// <summary>The rows, for a test to read or damage while no task writes.</summary>
    public Dictionary<string, Dictionary<string, string?>> Rows => _rows;

    public IEnumerable<ConfigDefinition> Properties =>
        [new("request.timeout.ms", ConfigType.String, "own", "A name that Kafka's client has too")];

    public IEnumerable<string> Hosts(ConnectorConfig config) => [];

    public bool IsKeyed(ConnectorConfig config) => true;

    public bool UsesVersions(ConnectorConfig config) => IsVersioned;

    public Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<IReadOnlyList<Finding>>([]);

    public Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        Task.FromResult<ISinkTask>(new Connection(this, context));

    public Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        Task.FromResult<ISinkReader?>(new Connection(this, null));

    private T Locked<T>(Func<T> read)
    {
        lock (_lock)
            return read();
    }

    private void Apply(SinkBatch batch)
    {
        lock (_lock)
        {
            if (batch.Ranges.Any(range => _offsets.GetValueOrDefault(range.Partition, range.From) != range.From))
                throw new SinkUnavailableException("the task is fenced");
            foreach (var range in KeepsOffsets ? batch.Ranges : [])
                _offsets[range.Partition] = range.To;
            _written.AddRange(batch.Records);
            _batches.Add(batch.Records.Count);
            foreach (var record in batch.Latest())
            {
                if (record.Kind == ChangeKind.Truncate && AppliesTruncates)
                    _rows.Clear();
                else if (record.Row is { } row && record.Kind == ChangeKind.Upsert)
                    _rows[$"{record.Key}"] = row.Schema.Fields!.Zip(row.Values).ToDictionary(
                        field => field.First.Name, field => field.Second.IsUnchanged
                            ? _rows.GetValueOrDefault($"{record.Key}")?[field.First.Name]
                            : Logical.Text(field.First.Schema, field.Second));
                else
                    _rows.Remove($"{record.Key}");
            }
        }
    }

    private sealed class Connection(MemorySink target, SinkContext? context) : ISinkTask, ISinkReader, IOriginStore
    {
        public IOriginStore? Origins => target.KeepsOrigins ? this : null;

        public Task<Dictionary<string, string>> ReadOriginsAsync(
            IReadOnlyList<string> topics, CancellationToken cancellation) =>
            Task.FromResult(target.Locked(() => target._origins.Where(it => topics.Contains(it.Key)).ToDictionary()));

        public Task<Dictionary<TopicPartition, long>> VersionsWithoutOriginAsync(
            IReadOnlyList<TopicPartition> partitions, CancellationToken cancellation) =>
            Task.FromResult(target.OldVersions);

        public Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation) =>
            Task.FromResult(target.Locked(() => target._origins[topic] = origin));

        public Task<IReadOnlyDictionary<TopicPartition, long>> StoredOffsetsAsync(CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyDictionary<TopicPartition, long>>(
                target.Locked(() => target._offsets.ToDictionary()));

        public SinkTargetName TargetOf(string topic, Struct? source) =>
            new(topic.ToLowerInvariant(), topic) { Address = "memory", AppliesTruncates = target.AppliesTruncates };

        public async Task WriteAsync(SinkBatch batch, CancellationToken cancellation)
        {
            await target.BeforeWrite(context!, batch);
            target.Apply(batch);
            target.AfterWrite();
        }

        public Task SetOffsetsAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
        {
            foreach (var (id, offset) in offsets)
            {
                target._offsets.Remove(id);
                if (offset is { } next)
                    target._offsets[id] = next;
            }
            return Task.CompletedTask;
        }

        public Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
            IReadOnlyList<SinkRecord> records, CancellationToken cancellation) =>
            Task.FromResult<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>>(target.Locked(() => records
                .Select(record => target._rows.GetValueOrDefault($"{record.Key}")
                    ?.ToDictionary(field => field.Key, field => StoredValue.Of(Value.Of(field.Value)))).ToList()));

        public Task<long?> CountAsync(string topic, CancellationToken cancellation) =>
            Task.FromResult<long?>(target._rows.Count);

        public ValueTask DisposeAsync() => default;
    }
}
