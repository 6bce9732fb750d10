using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using System.Web;
using Millrace.Integration.Exactness;
using Millrace.Integration.Life.Databases;
using Millrace.Integration.Sinks.Stores;
using Millrace.Shared;
using StackExchange.Redis;

namespace Millrace.Integration.Life.Stores;

/// <summary>A hash TABLE:KEY for each row, read by redis-cli.</summary>
internal sealed class RedisStore() : ProcessStore<RedisTarget>("redis", new RedisTarget())
{
    /// <summary>Bytes are escaped as in a URL, because JSON cannot hold them.</summary>
    private const string Read = """
        local function escaped(byte) return string.format('%%%02x', byte:byte()) end
        local rows = {}
        for i, key in ipairs(redis.call('KEYS', ARGV[1])) do
          rows[i] = redis.call('HGETALL', key)
          for j, text in ipairs(rows[i]) do rows[i][j] = text:gsub('[%%+\128-\255]', escaped) end
        end
        return rows
        """;

    private const string Delete = "for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end";

    public override string Url => $"redis://127.0.0.1:{Proxy.Number}";

    public override bool OmitsNulls => true;

    public override bool HasEmptyTables => false;

    public override Task EmptyAsync() => RunAsync("FLUSHALL");

    public override Task DropAsync(Table table) => RunAsync("EVAL", Delete, "0", $"{table.Name}:*");

    public override async Task CommitAsync(params IEnumerable<Change> changes)
    {
        foreach (var change in changes)
        {
            var key = $"{change.Table.Name}:{string.Join(':', change.Table.KeyOf(change.Row).Values)}";
            await (change is Write write
                ? Server.Database.HashSetAsync(
                    key, [.. write.Values.Select(it => new HashEntry(it.Key, $"{it.Value}"))])
                : Server.Database.KeyDeleteAsync(key));
        }
    }

    public override async Task<List<string>> TablesAsync() =>
        [.. (await ListAsync<string>("KEYS", "*")).Select(key => key.Split(':')[0]).Distinct()];

    public override async Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null) =>
        (await ListAsync<string[]>("EVAL", Read, "0", $"{table.Name}:*")).ConvertAll(
            hash => hash.Select(TextOf).Chunk(2).ToDictionary(field => field[0], string? (field) => field[1]));

    public override async Task<string> DumpAsync()
    {
        await RunAsync("CONFIG", "SET", "rdbcompression", "no");
        await RunAsync("SAVE");
        return await File.ReadAllTextAsync(Path.Combine(Data, "dump.rdb"));
    }

    public override IEnumerable<UserObject> UserObjectsOn(Table table)
    {
        var key = UserObject.NameFor(table);
        yield return new("key", table, () => RunAsync("SET", key, key),
            async () => UserObject.IsIn(await RunAsync("GET", key)));
    }

    /// <summary>Redis does not tell text from bytes.</summary>
    private static string TextOf(string escaped)
    {
        var bytes = HttpUtility.UrlDecodeToBytes(escaped);
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : Forms.Hex(bytes);
    }

    private async Task<List<T>> ListAsync<T>(params string[] command) =>
        JsonSerializer.Deserialize<List<T>>(await RunAsync(command)) ?? [];

    private Task<string> RunAsync(params string[] command) => ChildProcess.Run(
        "", TestServers.Require("redis", "bin/redis-cli"), ["-e", "--json", "-p", $"{Port}", .. command]);
}
