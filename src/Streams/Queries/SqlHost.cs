using Millrace.Base;
using Millrace.Base.Config;
using Millrace.Client;
using Millrace.Schemas.Lookup;
using Millrace.Streams.Operators;
using Millrace.Streams.Planning;
using Millrace.Streams.State;
using Millrace.Streams.Workers;

namespace Millrace.Streams.Queries;

/// <summary>What the engine gets from the program that runs it.</summary>
/// <param name="ClientOf">Returns the client settings of a user, or with null those of the server itself.</param>
/// <param name="Directory">Holds snapshots and evicted state. Deleting it loses nothing.</param>
public sealed record SqlHost(Func<string?, ClientSettings> ClientOf, string Directory, Action<Notice> Log)
{
    public StateLimits Limits { get; init; } = new();

    /// <summary>The threads of each materialized view.</summary>
    public Parallelism Parallelism { get; init; } = new(Threads: 1);

    /// <summary>How long one of a source's views may compute for a commit; 0 for no limit.</summary>
    public int ViewMaxDelayMs { get; init; }

    /// <summary>This node's id if several nodes share the catalog; null if it is the only one.</summary>
    public int? NodeId { get; init; }

    /// <summary>The most SELECT, INSERT and SUBSCRIBE statements that run at once.</summary>
    public int MaxStatements { get; init; } = 200;

    /// <summary>The most of those that one user with a login runs.</summary>
    public int MaxStatementsPerUser { get; init; } = 100;

    /// <summary>The server's own schema registry, or the one that its settings name.</summary>
    public RegistrySource Registry { get; init; } = RegistrySource.None;

    /// <summary>The broker as other programs reach it; null if they can use the engine's own addresses.</summary>
    public (string Host, int Port)? Advertised { get; init; }

    /// <summary>Returns the server's CDC connector that writes a topic; null if none does. It does no I/O.</summary>
    public Func<string, TopicSource?> SourceOf { get; init; } = _ => null;

    /// <summary>Returns the key that a reference names, or null. Without this, secret() is refused.</summary>
    public Func<string, byte[]?>? ReadSecret { get; init; }

    /// <summary>Returns one of the server's connectors by name; null if it does not exist. It does no I/O.</summary>
    public Func<string, TopicSource?> ConnectorOf { get; init; } = _ => null;

    /// <summary>The databases behind the server's CDC connectors; null in a program without connectors.</summary>
    public ICaptures? Captures { get; init; }

    /// <summary>Decides only for new objects. The catalog stores what each has got.</summary>
    public Compatibility Compatibility { get; init; } = Compatibility.Current;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Calls the models of predict(); null refuses that function.</summary>
    public ModelClient? Models { get; init; }

    /// <summary>Null in a program without connectors, whose sources keep their last rows.</summary>
    internal FeedSource? Feed { get; init; }

    /// <summary>Writes the C# classes of an object's relations; null refuses that export.</summary>
    internal Func<string, IEnumerable<Relation>, string>? WriteClasses { get; init; }

    internal Predict? Model => Models is null ? null : Models.Predict;

    /// <summary>A statement may keep a quarter of a view's memory, since there can be many.</summary>
    internal StateStore TemporaryStore() =>
        StateStore.Temporary(Directory, Limits with { MemoryBytes = Limits.MemoryBytes / 4 });
}
