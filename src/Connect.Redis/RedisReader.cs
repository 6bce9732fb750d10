using System.Runtime.CompilerServices;
using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>Reads keys back. With a TTL, an absent key is no difference.</summary>
internal sealed class RedisReader(RedisConnection redis) : IRowRemover
{
    private readonly RedisSettings _settings = redis.Settings;
    private readonly Dictionary<string, RowShape> _shapes = [];

    /// <summary>A record's header can give a TTL too, which shows when its key is made.</summary>
    public bool RowsExpire { get; private set; } = redis.Settings.Ttl > 0;

    /// <summary>The fields of a key; null if it is absent. A key of another type has none.</summary>
    public static async Task<Dictionary<string, Value>?> ReadAsync(RedisConnection redis, RedisKey key, bool isRow)
    {
        try
        {
            if (redis.Settings.Mode == RedisMode.Hash)
                return await redis.Database.HashGetAllAsync(key) is { Length: > 0 } fields
                    ? fields.ToDictionary(field => field.Name.ToString(), field => Value.OfBytes((byte[])field.Value!))
                    : null;
            var bytes = redis.Settings.Mode == RedisMode.Json
                ? (byte[]?)await redis.Database.ExecuteAsync("JSON.GET", key)
                : (byte[]?)await redis.Database.StringGetAsync(key);
            return bytes is null ? null
                : isRow ? Documents.Members(bytes) ?? [] : new() { [ExpectedField.Whole] = Value.OfBytes(bytes) };
        }
        catch (RedisServerException e) when (e.Message.StartsWith("WRONGTYPE", StringComparison.Ordinal))
        {
            return [];
        }
    }

    /// <summary>The keys that match a pattern. A key may come twice.</summary>
    public static async IAsyncEnumerable<RedisKey> ScanAsync(
        RedisConnection redis, string pattern, [EnumeratorCancellation] CancellationToken cancellation)
    {
        foreach (var server in redis.Primaries)
        {
            await foreach (var key in server.KeysAsync(redis.Settings.Database, pattern, pageSize: 1000)
                .WithCancellation(cancellation))
                yield return key;
        }
    }

    /// <summary>The same without the sinks' offsets.</summary>
    public static IAsyncEnumerable<RedisKey> KeysAsync(
        RedisConnection redis, string pattern, CancellationToken cancellation) =>
        ScanAsync(redis, pattern, cancellation).Where(key => !IsOfOffsets(key.ToString()));

    public Value KeyOf(SinkRecord record)
    {
        RowsExpire |= _settings.TtlOf(record) > 0;
        if (record.Row is not null && !_shapes.ContainsKey(record.Topic))
            _shapes[record.Topic] = RowShape.Of(_settings.Keys, record);
        return _settings.HasKeyIndex ? record.Key : ValueOf(_settings.Keys.KeyOf(record));
    }

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation) =>
        await Task.WhenAll(records.Select(ReadRowAsync)).WaitAsync(cancellation);

    /// <summary>A pipeline leaves the application's keys alone, so they are no difference.</summary>
    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation)
    {
        if (RowsExpire || _settings.Keys.PatternOf(topic) is not { } pattern)
            return null;
        var keys = KeysAsync(redis, pattern, cancellation);
        var shape = _shapes.GetValueOrDefault(topic) ?? new RowShape(_settings.Keys, topic, [], []);
        if (_settings.Config.Given.ContainsKey(PipelineSettings.CaptureProperty))
            keys = new RowKeys(redis, shape, found: null).AmongAsync(keys, cancellation);
        return keys.Select(key => ValueOf((byte[]?)key ?? []).Text ?? "");
    }

    /// <summary>Any key counts, because a row of its name would replace it.</summary>
    public async Task<bool> HasRowsAsync(string topic, CancellationToken cancellation) =>
        !RowsExpire && _settings.Keys.PatternOf(topic) is { } pattern
        && await KeysAsync(redis, pattern, cancellation).AnyAsync(cancellation);

    public Task RemoveAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation) =>
        Task.WhenAll(keys.Select(key => redis.Database.KeyDeleteAsync(key))).WaitAsync(cancellation);

    /// <summary>A key may have any type, so its value is in the form that RESTORE takes.</summary>
    public async Task<List<byte[]>> ReadWholeAsync(
        string topic, IReadOnlyList<string> keys, CancellationToken cancellation)
    {
        var dumps = await Task.WhenAll(keys.Select(key => redis.Database.KeyDumpAsync(key))).WaitAsync(cancellation);
        return [.. keys.Zip(dumps, (key, dump) => JsonSerializer.SerializeToUtf8Bytes(new { key, dump }))];
    }

    public ValueTask DisposeAsync() => redis.DisposeAsync();

    private static bool IsOfOffsets(string key) =>
        key.AsSpan(key.StartsWith('{') ? key.IndexOf('}', StringComparison.Ordinal) + 1 : 0)
            .StartsWith(RedisConnection.OffsetsPrefix, StringComparison.Ordinal);

    private static Value ValueOf(byte[] key) =>
        System.Text.Unicode.Utf8.IsValid(key) ? Value.OfUtf8(key) : Value.OfBytes(key);

    private async Task<Dictionary<string, StoredValue>?> ReadRowAsync(SinkRecord record)
    {
        var key = _settings.HasKeyIndex && record.Kind != ChangeKind.Upsert
            ? await new KeyIndex(redis).FindAsync(record) : _settings.Keys.KeyOf(record);
        if (key is null || await ReadAsync(redis, key, record.Row is not null) is not { } fields)
            return null;
        if (_settings.HasKeyIndex)
            fields[ISinkReader.RowKey] = ValueOf(key);
        return fields.ToDictionary(field => field.Key, field => StoredValue.Of(field.Value));
    }
}
