using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Millrace.Connect.Runtime;

/// <summary>The result of a request, or why it was refused.</summary>
public sealed record Outcome<T>(T? Value, ConnectorRefusal? Refusal = null)
    where T : class;

/// <summary>A position in Kafka Connect's form. Only the connector knows what the members mean.</summary>
/// <param name="Partition">For a sink: kafka_topic and kafka_partition.</param>
/// <param name="Offset">For a sink: kafka_offset. Null deletes the position.</param>
public sealed record ConnectorOffset(JsonObject Partition, JsonObject? Offset);

/// <summary>A record that a sink has rejected.</summary>
/// <param name="Topic">The topic that it was read from.</param>
/// <param name="Partition">Its partition there.</param>
/// <param name="Offset">Its offset there.</param>
/// <param name="Stage">Where it failed, in Kafka Connect's words: VALUE_CONVERTER, TRANSFORMATION, TASK_PUT,
/// ...</param>
/// <param name="Reason">Why it failed.</param>
public sealed record DeadLetter(string Topic, int Partition, long Offset, string Stage, string Reason)
{
    /// <summary>The field that was refused, if it is known.</summary>
    public string? Field { get; init; }

    public DateTimeOffset FailedAt { get; init; }

    public byte[]? Key { get; init; }

    public byte[]? Value { get; init; }

    public string DeadLetterTopic { get; init; } = "";

    public int DeadLetterPartition { get; init; }

    public long DeadLetterOffset { get; init; }
}

/// <summary>What became of the dead letters in a replay.</summary>
/// <param name="Replayed">The target has them now.</param>
/// <param name="Superseded">They were left out, because the target has a later record of their key.</param>
/// <param name="Failed">They failed again, and are dead letters again.</param>
public sealed record ReplayResult(long Replayed, long Superseded, long Failed)
{
    /// <summary>The letters of a pipeline whose copy is requested, but has not ended.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public long Pending { get; init; }
}
