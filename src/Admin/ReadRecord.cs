namespace Millrace.Admin;

/// <summary>A record as it stands in its partition.</summary>
public sealed record ReadRecord(
    int Partition, long Offset, DateTimeOffset Timestamp, byte[]? Key, byte[]? Value,
    IReadOnlyList<KeyValuePair<string, byte[]?>> Headers)
{
    /// <summary>The key as JSON, if it was written with a schema of a registry.</summary>
    public byte[]? KeyJson { get; init; }

    /// <summary>The value as JSON, if it was written with a schema of a registry.</summary>
    public byte[]? ValueJson { get; init; }

    /// <summary>The format and id of the schema that made <see cref="KeyJson"/>, such as "Avro, schema 4".</summary>
    public string? KeySchema { get; init; }

    /// <summary>The same for <see cref="ValueJson"/>.</summary>
    public string? ValueSchema { get; init; }

    /// <summary>Why one of them is only there as bytes, although it was.</summary>
    public string? Unopened { get; init; }
}

/// <summary>Where a produced record stands.</summary>
public sealed record ProducedAt(int Partition, long Offset);

/// <summary>Which records are read.</summary>
public sealed record RecordQuery(string Topic)
{
    /// <summary>Null: all.</summary>
    public IReadOnlyCollection<int>? Partitions { get; init; }

    public Position From { get; init; } = Position.Earliest;

    /// <summary>The first that is not read any more; by default the end as it is when the reading begins.</summary>
    public Position Until { get; init; } = Position.Latest;

    /// <summary>Goes on behind the end, whatever <see cref="Until"/> says, until it is cancelled.</summary>
    public bool Follow { get; init; }

    /// <summary>Where the partitions ended when somebody looked; null: when the reading begins.</summary>
    public IReadOnlyDictionary<TopicPartition, long>? Ends { get; init; }

    public IsolationLevel IsolationLevel { get; init; } = IsolationLevel.ReadCommitted;
}

/// <summary>A place in each of several partitions.</summary>
public readonly record struct Position
{
    internal PositionKind Kind { get; private init; }

    internal long Value { get; private init; }

    public static Position Earliest => new() { Kind = PositionKind.Earliest };

    public static Position Latest => new() { Kind = PositionKind.Latest };

    public static Position Offset(long offset) => new() { Kind = PositionKind.Offset, Value = offset };

    /// <summary>The first record from then on.</summary>
    public static Position Timestamp(DateTimeOffset time) =>
        new() { Kind = PositionKind.Timestamp, Value = time.ToUnixTimeMilliseconds() };

    /// <summary>
    /// So many offsets before the end, in each partition. Where offsets have gone or are markers of transactions it is
    /// fewer records.
    /// </summary>
    public static Position Last(long count) => new() { Kind = PositionKind.Last, Value = count };
}

internal enum PositionKind
{
    Earliest,
    Latest,
    Offset,
    Timestamp,
    Last,
}
