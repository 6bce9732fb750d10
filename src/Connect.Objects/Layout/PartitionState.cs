using System.Text.Json;
using System.Text.Json.Serialization;
using Millrace.Connect.Sinks;
using Millrace.ObjectStores;

namespace Millrace.Connect.Objects.Layout;

/// <summary>The end of a range of records that are uploaded together.</summary>
/// <param name="To">The offset after the range.</param>
/// <param name="Clock">The wall-clock time that its records are partitioned by.</param>
internal readonly record struct Cut(long To, long Clock);

/// <summary>A partition's progress, as JSON in the store. It changes only by conditional writes.</summary>
internal sealed record PartitionState
{
    private static readonly JsonSerializerOptions Json = new(JsonSerializerDefaults.Web);

    /// <summary>All records before this offset are in objects; null if the consumer group decides.</summary>
    public long? Next { get; init; }

    /// <summary>The ranges after <see cref="Next"/> whose upload has begun.</summary>
    public IReadOnlyList<Cut> Cuts { get; init; } = [];

    /// <summary>The objects of those ranges.</summary>
    public IReadOnlyList<string> Objects { get; init; } = [];

    /// <summary>
    /// How often the offset was changed. It is in the names, so that no earlier object is overwritten.
    /// </summary>
    public int Resets { get; init; }

    /// <summary>
    /// Whether times that are text or structs get columns of time types. The objects of a topic that 0.2.0 began keep
    /// the columns that it gave them.
    /// </summary>
    public bool TypesAllTimes { get; init; }

    /// <summary>Makes each content unique, because S3's versions are hashes of it.</summary>
    public Guid Nonce { get; init; }

    [JsonIgnore]
    public string? Version { get; init; }

    public static async Task<PartitionState> ReadAsync(IObjectStore store, string key, CancellationToken cancellation)
    {
        try
        {
            return await store.ReadAsync(key, cancellation) is not var (content, version) ? new()
                : (JsonSerializer.Deserialize<PartitionState>(content, Json) ?? throw new JsonException())
                    with
                { Version = version };
        }
        catch (JsonException e)
        {
            throw new ConnectorException($"the object {key} is damaged",
                "delete it; the sink then continues at the consumer group's offset", e);
        }
    }

    /// <exception cref="SinkUnavailableException">Another task has written the state since.</exception>
    public async Task<PartitionState> WriteAsync(IObjectStore store, string key, CancellationToken cancellation)
    {
        var content = JsonSerializer.SerializeToUtf8Bytes(this with { Nonce = Guid.NewGuid() }, Json);
        return this with
        {
            Version = await store.ReplaceAsync(key, content, Version, cancellation)
                ?? throw new SinkUnavailableException($"another task has taken over {key}"),
        };
    }
}
