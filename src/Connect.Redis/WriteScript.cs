using System.Globalization;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>One call of the script that changes keys of one slot and a partition's position atomically.</summary>
internal sealed class WriteScript(RedisKey offsets, RedisSettings settings)
{
    /// <summary>A script blocks the server, so each is kept to a few milliseconds.</summary>
    public const int MaxKeys = 1000;

    /// <summary>
    /// KEYS: the hash of positions, then the keys. ARGV: the partition (empty for no check), the lowest and the highest
    /// position that may be stored, the new position, the TTL, then for each key 0 (delete), s and a string, j and a
    /// JSON document, N and N names and values of a hash, or x and the same for a stream's entry. Before any of them, t
    /// and a number change the TTL. Positions are compared as text of one width, because Lua's numbers are doubles.
    /// The first write needs memory, because Redis checks maxmemory only before that one. A failed script is not
    /// undone, so the keys of streams, which cannot be written twice, are checked first. It returns a position that is
    /// out of range, an empty text if it has written without finding one, and otherwise nil.
    /// A new hash with the names of the previous one is r and its values. One field of a hash that never expires is h,
    /// its name and its value, or d and its name to delete it.
    /// </summary>
    private const string Lua = """
        local call, KEYS, ARGV, ttl, i, result = redis.call, KEYS, ARGV, ARGV[5], 6, false
        if ARGV[1] ~= '' then
          local at = call('HGET', KEYS[1], ARGV[1])
          if at and (at < ARGV[2] or at > ARGV[3]) then return at end
          call('HSET', KEYS[1], ARGV[1], at or ARGV[3])
          if not at then result = '' end
        end
        if ARGV[ARGV[i] == 't' and i + 2 or i] == 'x' then
          for k = 2, #KEYS do if KEYS[k] ~= KEYS[k - 1] then call('XLEN', KEYS[k]) end end
        end
        local from, to
        for k = 2, #KEYS do
          if ARGV[i] == 't' then ttl, i = ARGV[i + 1], i + 2 end
          local key, n, last = KEYS[k], ARGV[i], i + 1
          if n == 's' then
            if ttl == '-1' then call('SET', key, ARGV[last]) else call('SET', key, ARGV[last], 'EX', ttl) end
          elseif n == 'j' then
            call('DEL', key)
            call('JSON.SET', key, '$', ARGV[last])
          elseif n == 'x' then
            last = last + ARGV[last]
            call('XADD', key, '*', unpack(ARGV, i + 2, last))
          elseif n == 'h' then
            last = i + 2
            call('HSET', key, ARGV[i + 1], ARGV[last])
          elseif n == 'd' then
            call('HDEL', key, ARGV[last])
          elseif n == 'r' then
            last = i
            for j = from + 1, to, 2 do last = last + 1; ARGV[j] = ARGV[last] end
            call('HSET', key, unpack(ARGV, from, to))
          else
            call('DEL', key)
            last = i + n
            from, to = i + 1, last
            for j = i + 1, last, 1000 do call('HSET', key, unpack(ARGV, j, math.min(j + 999, last))) end
          end
          if ttl ~= '-1' and n ~= 's' and n ~= 'h' and n ~= 'd' then call('EXPIRE', key, ttl) end
          i = last + 1
        end
        if ARGV[1] ~= '' then call('HSET', KEYS[1], ARGV[1], ARGV[4]) end
        return result
        """;

    /// <summary>Lua passes at most 8,000 arguments to a command.</summary>
    private const int MaxEntryFields = 3900;

    private readonly List<RedisKey> _keys = [offsets];
    private readonly List<RedisValue> _arguments = ["", "", "", "", settings.Ttl];
    private int _ttl = settings.Ttl;
    private JsonOutput? _json;
    private Struct? _previous;

    /// <summary>Whether the script has run, and Redis had no position of the partition before.</summary>
    public bool LackedPosition { get; private set; }

    /// <summary>Whether it only sets whole rows whose keys do not exist, so that no old field must go.</summary>
    public bool HasNewKeys { get; init; }

    public static string Text(long position) => position.ToString("D19", CultureInfo.InvariantCulture);

    public static long Position(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    public void Delete(RedisKey key)
    {
        _keys.Add(key);
        _arguments.Add(0);
    }

    /// <param name="value">Null deletes the field.</param>
    public void SetField(RedisKey hash, string name, byte[]? value)
    {
        _keys.Add(hash);
        _arguments.AddRange(value is null ? ["d", name] : ["h", name, value]);
    }

    /// <param name="stored">The stored values of the record's unchanged fields.</param>
    public void Set(RedisKey key, SinkRecord record, Dictionary<string, Value>? stored)
    {
        Begin(key, record);
        if (settings.Mode == RedisMode.Hash && HasNewKeys && record.Row is { } row && RepeatsNames(row))
            AddValues(row);
        else if (settings.Mode == RedisMode.Hash)
            AddFields(record, record.Row, stored);
        else if (settings.Mode == RedisMode.Json)
            _arguments.AddRange("j", RedisJson.Checked(TextOf(record, stored), record, settings.AllowedLosses));
        else
            _arguments.AddRange("s", TextOf(record, stored));
    }

    /// <summary>Appends the fields of the record's whole value to a stream.</summary>
    public void Append(RedisKey key, SinkRecord record)
    {
        Begin(key, record);
        _arguments.Add("x");
        if (AddFields(record, record.Value.Struct, stored: null) is 0 or > MaxEntryFields)
            throw new SinkRecordException(
                $"a stream's entry needs 1 to {MaxEntryFields} fields that are not null", null, record);
    }

    /// <summary>Applies the changes, unless the stored position is outside the bounds: then it is returned.</summary>
    public async Task<long?> RunAsync(IDatabase database, string partition, long lowest, long highest, long next)
    {
        (_arguments[0], _arguments[1], _arguments[2], _arguments[3]) =
            (partition, Text(lowest), Text(highest), Text(next));
        var result = await database.ScriptEvaluateAsync(Lua, _keys.ToArray(), _arguments.ToArray());
        var stored = (string?)result;
        LackedPosition = stored is "";
        return string.IsNullOrEmpty(stored) ? null : Position(stored);
    }

    private void Begin(RedisKey key, SinkRecord record)
    {
        _keys.Add(key);
        if (settings.TtlOf(record) is var ttl && ttl != _ttl)
            _arguments.AddRange("t", ttl);
        _ttl = ttl;
    }

    private ReadOnlyMemory<byte> TextOf(SinkRecord record, Dictionary<string, Value>? stored)
    {
        if (record.Row is null)
            return KeyTemplate.Bytes(record.ValueSchema, record.Value);
        (_json ??= new JsonOutput()).Clear();
        Documents.Write(record, _json, stored);
        return _json.ToArray();
    }

    /// <summary>Whether a row has the fields and the nulls of the previous one, whose place it takes.</summary>
    private bool RepeatsNames(Struct row)
    {
        (var previous, _previous) = (_previous, row);
        if (previous is null || !ReferenceEquals(previous.Schema, row.Schema) || row.Values.Count > MaxEntryFields)
            return false;
        var hasValue = false;
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (row.Values[i].IsNull != previous.Values[i].IsNull)
                return false;
            hasValue |= !row.Values[i].IsNull;
        }
        return hasValue;
    }

    private void AddValues(Struct row)
    {
        _arguments.Add("r");
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (!row.Values[i].IsNull)
                _arguments.Add(ArgumentOf(row.Schema.Fields![i].Schema, row.Values[i]));
        }
    }

    /// <summary>The driver formats an integer without an allocation.</summary>
    private static RedisValue ArgumentOf(Schema? schema, Value value) =>
        value.Kind == DataKind.Integer && schema?.Logical.Kind == LogicalKind.Integer ? value.AsInt64
            : KeyTemplate.Bytes(schema, value);

    /// <summary>Adds the count of the names and values, and those. Returns the number of fields.</summary>
    private int AddFields(SinkRecord record, Struct? row, Dictionary<string, Value>? stored)
    {
        if (row is null)
            throw new SinkRecordException(
                "a hash or a stream's entry needs a struct or a JSON object as the value", null, record);
        var countAt = _arguments.Count;
        _arguments.Add(0);
        for (var i = 0; i < row.Values.Count; i++)
        {
            var (field, isKept) = (row.Schema.Fields![i], stored is not null && row.Values[i].IsUnchanged);
            var value = isKept ? stored!.GetValueOrDefault(field.Name) : row.Values[i];
            if (value.IsNull || value.IsUnchanged)
                continue;
            _arguments.Add(field.Name);
            _arguments.Add(ArgumentOf(isKept ? null : field.Schema, value));
        }
        if (stored is null && record.UnchangedFields() is { IsNull: false } unchanged)
            _arguments.AddRange(SinkRecord.UnchangedColumn, unchanged.Utf8);
        var count = _arguments.Count - countAt - 1;
        _arguments[countAt] = count;
        return count / 2;
    }
}
