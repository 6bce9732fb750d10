using Millrace.Base.Config;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Explaining;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;
using StackExchange.Redis;

namespace Millrace.Connect.Redis;

/// <summary>The sink for Redis and Valkey: it keeps rows under their keys, invalidates those, or appends to streams.
/// </summary>
public sealed class RedisSink(RedisFlavor flavor) : ISink, IRestrictedStore, IClaimingSink
{
    /// <summary>Returns the commands that the user may not run on the offsets' key. Redis 6 cannot tell.</summary>
    private const string DeniedCommands = """
        local denied = {}
        local commands = {{'HGET', 'f'}, {'HSET', 'f', 'v'}, {'SET', 'v'}, {'DEL'}, {'EXPIRE', '1'}}
        commands[#commands + 1] = ({Json = {'JSON.SET', '$', '1'}, Stream = {'XADD', '*', 'f', 'v'}})[ARGV[1]]
        for _, command in ipairs(commands) do
          if redis.acl_check_cmd and not redis.acl_check_cmd(command[1], KEYS[1], unpack(command, 2)) then
            denied[#denied + 1] = command[1]
          end
        end
        return table.concat(denied, ', ')
        """;

    private static readonly string[] TransientErrors =
    [
        "LOADING", "BUSY", "OOM", "READONLY", "MISCONF", "CLUSTERDOWN", "TRYAGAIN", "MASTERDOWN", "NOREPLICAS", "MOVED",
        "ASK", "NOSCRIPT",
    ];

    public IEnumerable<ConfigDefinition> Properties => RedisProperties.Of(flavor);

    public IReadOnlyDictionary<string, string> Translate(
        IReadOnlyDictionary<string, string> given, ConfigReport report) => RedisProperties.Translate(given);

    public OriginalProperties Original => RedisProperties.Original;

    public void Check(ConnectorConfig config, ConfigReport report)
    {
        var settings = new RedisSettings(config);
        if (settings is { Mode: RedisMode.Invalidate, Ttl: > 0 })
            report.Warn(RedisProperties.KeyTtl, "redis.type=DEL stores no keys");
        if (settings.Uri?.IgnoredParameters is [_, ..] ignored)
            report.Warn(RedisProperties.Uri, $"parameters without effect: {string.Join(", ", ignored)}");
    }

    public IEnumerable<string> Hosts(ConnectorConfig config) => new RedisSettings(config).Servers.Select(s => s.Host);

    public bool IsKeyed(ConnectorConfig config) =>
        new RedisSettings(config).Mode is not (RedisMode.Invalidate or RedisMode.Stream);

    public Relay? RelayOf(ConnectorConfig config) =>
        new RedisSettings(config).Mode == RedisMode.Stream ? new Relay { SendsTombstones = false } : null;

    public TargetKey KeyOf(ConnectorConfig config) =>
        new(RedisProperties.Keyspace, new RedisSettings(config).Keys.Fields)
        {
            MayExceedKey = config[RedisProperties.RecordKeyIsUnique],
        };

    public bool UsesKeys(ConnectorConfig config) => new RedisSettings(config).Keys.UsesKey;

    public bool UsesVersions(ConnectorConfig config) => config[RedisProperties.Cluster];

    public bool DeletesFlaggedRows(ConnectorConfig config) => false;

    Alterations IRestrictedStore.RuledOutBy(ConnectorConfig config) => RedisTables.RuledOutBy(new(config));

    public bool IsTransient(Exception error) => error is RedisConnectionException
        || (error is RedisServerException && error.Message.Split(' ', '-').Intersect(TransientErrors).Any());

    public async Task<IReadOnlyList<Finding>> PreflightAsync(ConnectorConfig config, CancellationToken cancellation)
    {
        await using var redis = await RedisConnection.OpenAsync(new RedisSettings(config), cancellation);
        if (redis.Primaries.FirstOrDefault() is not { } primary)
            return [new Finding("redis_replica", "the server is a replica", "give the primary's address")];
        if (redis.Settings.Mode == RedisMode.Json && !await HasJsonAsync(redis).WaitAsync(cancellation))
            return [new Finding("redis_json", "the server has no JSON commands",
                "load its JSON module, or set redis.type=STRING, which stores the same JSON as text")];
        var findings = new List<Finding>();
        if ((string?)await redis.Database.ScriptEvaluateAsync(DeniedCommands, [redis.OffsetKey(0)],
            [$"{redis.Settings.Mode}"]).WaitAsync(cancellation) is { Length: > 0 } denied)
            findings.Add(new Finding("redis_permissions", $"the user may not run {denied}",
                "ACL SETUSER with +@read +@write +@scripting for the sink's keys and ~*millrace:offsets:*"));
        if (redis.Settings.Mode == RedisMode.Invalidate)
            return findings;
        var info = await InfoAsync(primary).WaitAsync(cancellation);
        var isOfPipeline = config.Given.ContainsKey(PipelineSettings.ToProperty);
        var refill = isOfPipeline ? "the pipeline has copied its tables again, which it does by itself"
            : "their rows change or the connector's offsets are reset";
        if (info.GetValueOrDefault("aof_enabled") == "0")
            findings.Add(Hint("redis_persistence", "Redis has no append-only file. If it restarts empty, keys are "
                + $"missing until {refill}", "set appendonly yes"));
        if (info.GetValueOrDefault("maxmemory_policy", "").StartsWith("allkeys", StringComparison.Ordinal))
            findings.Add(Hint("redis_eviction", "Redis may evict the sink's keys and offsets",
                "set maxmemory-policy noeviction, or volatile-lru with redis.key.ttl"));
        if (IsKeyed(config) && redis.Settings.Keys.PatternOf("topic") is null)
            findings.Add(Hint("redis_keyspace", "the keys do not show their topic, so topics may overwrite each "
                + "other's keys, and a truncate cannot be applied", "begin redis.keyspace with ${topic}:"));
        return findings;
    }

    public async Task<ISinkTask> OpenAsync(SinkContext context, CancellationToken cancellation) =>
        new RedisTask(await RedisConnection.OpenAsync(new RedisSettings(context.Config), cancellation), context);

    IClaimStore IClaimingSink.ClaimsOf(ConnectorConfig config) => new RedisClaims(new RedisSettings(config));

    public async Task<ISinkReader?> OpenReaderAsync(ConnectorConfig config, CancellationToken cancellation) =>
        IsKeyed(config) ? new RedisReader(await RedisConnection.OpenAsync(new(config), cancellation)) : null;

    private static async Task<bool> HasJsonAsync(RedisConnection redis)
    {
        try
        {
            await redis.Database.ExecuteAsync("JSON.GET", redis.OffsetKey(0));
            return true;
        }
        catch (RedisServerException e)
        {
            return !e.Message.Contains("unknown command", StringComparison.OrdinalIgnoreCase);
        }
    }

    private static async Task<Dictionary<string, string>> InfoAsync(IServer server)
    {
        try
        {
            return (await server.InfoAsync()).SelectMany(section => section).DistinctBy(p => p.Key).ToDictionary();
        }
        catch (RedisServerException)
        {
            return []; // the sink itself does not need the right to INFO
        }
    }

    private static Finding Hint(string name, string problem, string cure) =>
        new(name, problem, cure) { Severity = Severity.Hint };
}
