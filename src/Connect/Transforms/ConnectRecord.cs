using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>A record passing through the transforms. Immutable; a transform returns a new one.</summary>
internal sealed record ConnectRecord(string Topic)
{
    /// <summary>An explicit partition; null to partition by key.</summary>
    public int? Partition { get; init; }

    /// <summary>The record's offset; null before it is written.</summary>
    public long? Offset { get; init; }

    /// <summary>Milliseconds since the Unix epoch; null for the time of sending.</summary>
    public long? Timestamp { get; init; }

    public Schema? KeySchema { get; init; }

    public Value Key { get; init; }

    public Schema? ValueSchema { get; init; }

    public Value Value { get; init; }

    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>
    /// The value if it is a row's change event; null for heartbeats, messages and transaction boundaries.
    /// </summary>
    public Struct? Envelope => EventNames.IsEnvelope(ValueSchema) && Value.Struct is { } value
        && (!value.Schema.IsInferred || ChangeReader.IsEnvelope(value)) ? value : null;

    public string? Operation => Envelope?["op"].Text;

    public RecordHeader? Header(string name)
    {
        for (var i = Headers.Count - 1; i >= 0; i--)
        {
            if (Headers[i].Name == name)
                return Headers[i];
        }
        return null;
    }
}
