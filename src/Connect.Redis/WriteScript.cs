using System.Globalization;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>One call of the script that changes keys of one slot and a partition's position atomically.</summary>
internal sealed class WriteScript(RedisKey offsets, RedisSettings settings)
{
    /// <summary>
    /// KEYS: the hash of positions, then the keys. ARGV: the partition (empty for no check), the lowest and the highest
    /// position that may be stored, the new position, the TTL, then for each key 0 (delete), -1 and a string, or N and
    /// N names and values of a hash. Positions are compared as text of one width, because Lua's numbers are doubles.
    /// The first write needs memory, because Redis checks maxmemory only before that one.
    /// </summary>
    private const string Lua = """
        local call, KEYS, ARGV, ttl, i = redis.call, KEYS, ARGV, ARGV[5], 6
        if ARGV[1] ~= '' then
          local at = call('HGET', KEYS[1], ARGV[1])
          if at and (at < ARGV[2] or at > ARGV[3]) then return at end
          call('HSET', KEYS[1], ARGV[1], at or ARGV[3])
        end
        for k = 2, #KEYS do
          local key, n = KEYS[k], ARGV[i]
          if n == '-1' then
            if ttl == '-1' then call('SET', key, ARGV[i + 1]) else call('SET', key, ARGV[i + 1], 'EX', ttl) end
            i = i + 2
          else
            call('DEL', key)
            local last = i + n
            for j = i + 1, last, 1000 do call('HSET', key, unpack(ARGV, j, math.min(j + 999, last))) end
            if ttl ~= '-1' then call('EXPIRE', key, ttl) end
            i = last + 1
          end
        end
        if ARGV[1] ~= '' then call('HSET', KEYS[1], ARGV[1], ARGV[4]) end
        return false
        """;

    private readonly List<RedisKey> _keys = [offsets];
    private readonly List<RedisValue> _arguments = ["", "", "", "", settings.Ttl];
    private JsonOutput? _json;

    public static string Text(long position) => position.ToString("D19", CultureInfo.InvariantCulture);

    public static long Position(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public void Delete(RedisKey key)
    {
        _keys.Add(key);
        _arguments.Add(0);
    }

    /// <param name="stored">The stored values of the record's unchanged fields.</param>
    public void Set(RedisKey key, SinkRecord record, Dictionary<string, Value>? stored)
    {
        _keys.Add(key);
        var count = _arguments.Count;
        _arguments.Add(-1);
        if (settings.Mode == RedisMode.Hash)
        {
            AddFields(record, stored);
            _arguments[count] = _arguments.Count - count - 1;
        }
        else if (record.Row is null)
            _arguments.Add(KeyTemplate.Bytes(record.ValueSchema, record.Value));
        else
        {
            (_json ??= new JsonOutput()).Clear();
            Documents.Write(record, _json, stored);
            _arguments.Add(_json.ToArray());
        }
    }

    /// <summary>Applies the changes, unless the stored position is outside the bounds: then it is returned.</summary>
    public async Task<long?> RunAsync(IDatabase database, string partition, long lowest, long highest, long next)
    {
        (_arguments[0], _arguments[1], _arguments[2], _arguments[3]) =
            (partition, Text(lowest), Text(highest), Text(next));
        var result = await database.ScriptEvaluateAsync(Lua, _keys.ToArray(), _arguments.ToArray());
        return result.IsNull ? null : Position((string)result!);
    }

    private void AddFields(SinkRecord record, Dictionary<string, Value>? stored)
    {
        var row = record.Row
            ?? throw new SinkRecordException("a hash needs a struct or a JSON object as the value", null, record);
        for (var i = 0; i < row.Values.Count; i++)
        {
            var (field, isKept) = (row.Schema.Fields![i], stored is not null && row.Values[i].IsUnchanged);
            var value = isKept ? stored![field.Name] : row.Values[i];
            if (value.IsNull)
                continue;
            _arguments.Add(field.Name);
            _arguments.Add(KeyTemplate.Bytes(isKept ? null : field.Schema, value));
        }
    }
}
