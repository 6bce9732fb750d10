using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>
/// The hash that has the Redis key of each record's key, for a template with further fields of the row. It finds the
/// key that a delete removes, or that an update leaves. A single server only.
/// Invariant: an entry changes in the script that changes its key and the partition's position.
/// </summary>
internal sealed class KeyIndex(RedisConnection redis)
{
    /// <summary>The offsets' prefix keeps the hash out of lists of keys, and within the sink's documented rights.
    /// </summary>
    private readonly RedisKey _hash = $"{RedisConnection.OffsetsPrefix}{redis.Settings.Config.Name}/keys";

    /// <summary>Returns the key that a record's row has now; null if it has none.</summary>
    public async Task<byte[]?> FindAsync(SinkRecord record) =>
        await redis.Database.HashGetAsync(_hash, EntryOf(record));

    /// <summary>Adds the changes of upserts and deletes to a script, which refuses them if they are applied.</summary>
    public async Task AddAsync(WriteScript script, IReadOnlyList<SinkRecord> records)
    {
        var entries = records.Select(EntryOf).ToArray();
        var stored = entries is [] ? [] : await redis.Database.HashGetAsync(_hash, [.. entries]);
        var keys = entries.Zip(stored, (entry, key) => (entry, (byte[]?)key)).DistinctBy(it => it.entry).ToDictionary();
        foreach (var (record, entry) in records.Zip(entries))
        {
            Documents.RefuseIfPartial(record);
            var key = record.Kind == ChangeKind.Delete ? null : redis.Settings.Keys.KeyOf(record);
            if (keys[entry] is { } former && !former.AsSpan().SequenceEqual(key))
                script.Delete(former);
            if (key is not null && redis.Settings.Mode == RedisMode.Invalidate)
                script.Delete(key);
            else if (key is not null)
                script.Set(key, record, stored: null);
            script.SetField(_hash, entry, keys[entry] = key);
        }
    }

    private static string EntryOf(SinkRecord record) => record.Key.IsNull
        ? throw new SinkRecordException("the record has no key", null, record)
        : $"{record.Topic} {Logical.Text(record.KeySchema, record.Key)}";
}
