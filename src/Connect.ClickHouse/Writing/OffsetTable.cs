using System.Text;
using Millrace.Client;
using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;
using static Millrace.Connect.ClickHouse.Sessions.SqlText;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>What a connector has stored about a partition.</summary>
internal sealed record PartitionState(string Topic, int Partition)
{
    /// <summary>Grows with each change, so that the row of an earlier task does not replace a later one.</summary>
    public long Sequence { get; init; }

    /// <summary>The offset before which all records are written.</summary>
    public long? Next { get; init; }

    /// <summary>The end of the records that a task has begun to append, with the token in <see cref="Text"/>.</summary>
    public long? Pending { get; init; }

    /// <summary>The version of the last truncate.</summary>
    public long Truncated { get; init; }

    public string Text { get; init; } = "";
}

/// <summary>A connector's rows in millrace_sink_offsets, as its task has last read or written them.</summary>
/// <param name="connector">Null for the session's.</param>
internal sealed class OffsetTable(Session session, string? connector = null) : IOriginStore
{
    private const string Columns = "topic, partition, sequence, next, pending, truncated, text";

    /// <summary>The partition whose text is the topic's origin, or in <see cref="ClaimRows"/> a claim.</summary>
    private const int OfOrigin = -1;

    private const int MaxClaims = 10;

    private readonly string _connector = Literal(connector ?? session.Settings.Config.Name);
    private Dictionary<TopicPartition, PartitionState> _states = [];
    private bool _exists;

    public string Name => $"{PipelineSettings.OwnPrefixOf(session.Settings.Config.Name)}_sink_offsets";

    public PartitionState this[TopicPartition id] => _states.GetValueOrDefault(id) ?? new(id.Topic, id.Partition);

    public bool IsTruncated(SinkRecord record) =>
        record.Version < _states.GetValueOrDefault(record.Partition)?.Truncated;

    public async Task<IReadOnlyDictionary<TopicPartition, long>> ReadAsync(
        IEnumerable<TopicPartition> partitions, CancellationToken cancellation)
    {
        _states = await QueryAsync(cancellation);
        return partitions.Where(id => this[id].Next is not null).ToDictionary(id => id, id => this[id].Next ?? 0);
    }

    /// <summary>False if the table was emptied, or restored from an earlier time.</summary>
    public async Task<bool> IsCurrentAsync(CancellationToken cancellation)
    {
        var stored = await QueryAsync(cancellation);
        return _states.All(known => stored.GetValueOrDefault(known.Key)?.Sequence >= known.Value.Sequence);
    }

    public Task WriteAsync(IEnumerable<PartitionState> states, CancellationToken cancellation) =>
        InsertAsync([.. states], $"{Guid.NewGuid()}", cancellation);

    /// <summary>Writes a state unless another task has changed the last one: of two inserts with one token, the table
    /// keeps the first.</summary>
    /// <exception cref="SinkUnavailableException">Another task has the partition.</exception>
    public async Task ClaimAsync(PartitionState state, CancellationToken cancellation)
    {
        var id = new TopicPartition(state.Topic, state.Partition);

        // A server that has crashed may remember a token without its row.
        for (var attempt = 0; attempt < MaxClaims; attempt++)
        {
            await InsertAsync([state], $"{_connector} {id} {state.Sequence} {attempt}", cancellation);
            var stored = (await QueryAsync(cancellation)).GetValueOrDefault(id);
            if (stored == this[id])
                return;
            if (stored?.Sequence > state.Sequence)
                break;
        }
        throw new SinkUnavailableException($"another task writes {id}");
    }

    public async Task SetAsync(IReadOnlyDictionary<TopicPartition, long?> offsets, CancellationToken cancellation)
    {
        _states = await QueryAsync(cancellation);
        await WriteAsync(offsets.Where(it => it.Value is not null || _states.ContainsKey(it.Key))
            .Select(it => this[it.Key] with { Next = it.Value, Pending = null, Truncated = 0 }), cancellation);
    }

    public async Task<Dictionary<string, string>> ReadOriginsAsync(
        IReadOnlyList<string> topics, CancellationToken cancellation) =>
        (await QueryAsync(cancellation)).Values
            .Where(it => it is { Partition: OfOrigin, Text.Length: > 0 } && topics.Contains(it.Topic))
            .ToDictionary(it => it.Topic, it => it.Text);

    public Task WriteOriginAsync(string topic, string origin, CancellationToken cancellation) =>
        WriteTextsAsync(new Dictionary<string, string?> { [topic] = origin }, cancellation);

    /// <param name="texts">By their topics; null for none.</param>
    public async Task WriteTextsAsync(IReadOnlyDictionary<string, string?> texts, CancellationToken cancellation)
    {
        var stored = await QueryAsync(cancellation);
        await WriteAsync(
            from text in texts
            let old = stored.GetValueOrDefault(new(text.Key, OfOrigin)) ?? new(text.Key, OfOrigin)
            where old.Text != (text.Value ?? "")
            select old with { Text = text.Value ?? "" }, cancellation);
    }

    private async Task<Dictionary<TopicPartition, PartitionState>> QueryAsync(CancellationToken cancellation)
    {
        try
        {
            var states = await session.QueryAsync<PartitionState>(
                $"SELECT {Columns} FROM {session.Qualified(Name)} FINAL WHERE connector = {_connector}", cancellation);
            _exists = true;
            return states.ToDictionary(state => new TopicPartition(state.Topic, state.Partition));
        }
        catch (ConnectorException e) when (e.ServerError is ServerError.NoTable or ServerError.NoDatabase)
        {
            _exists = false;
            return [];
        }
    }

    private async Task InsertAsync(List<PartitionState> states, string token, CancellationToken cancellation)
    {
        if (states.Count == 0)
            return;
        if (!_exists)
            await CreateAsync(cancellation);
        states = states.ConvertAll(state => state with { Sequence = state.Sequence + 1 });
        var rows = states.Select(it => $"({_connector}, {Literal(it.Topic)}, {it.Partition}, {it.Sequence}, "
            + $"{OrNull(it.Next)}, {OrNull(it.Pending)}, {it.Truncated}, {Literal(it.Text)})");
        var insert = $"INSERT INTO {session.Qualified(Name)} (connector, {Columns}) VALUES {string.Join(',', rows)}";
        await session.InsertAsync(Encoding.UTF8.GetBytes(insert), token, cancellation);
        foreach (var state in states)
            _states[new(state.Topic, state.Partition)] = state;

        static string OrNull(long? number) => number is null ? "NULL" : $"{number}";
    }

    private async Task CreateAsync(CancellationToken cancellation)
    {
        var storage = (await new Catalog(session).DatabaseAsync(cancellation))
            .StorageOf("ReplacingMergeTree(sequence)", ["connector", "topic", "partition"], deduplicates: true);
        await session.DefineAsync($"""
            CREATE TABLE IF NOT EXISTS {session.Qualified(Name)} (connector String, topic String, partition Int32,
                sequence UInt64, next Nullable(Int64), pending Nullable(Int64), truncated Int64, text String) {storage}
            """, cancellation);
        _exists = true;
    }
}
