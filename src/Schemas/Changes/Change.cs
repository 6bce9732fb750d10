using Millrace.Schemas.Data;

namespace Millrace.Schemas.Changes;

/// <summary>What a record's value says has happened.</summary>
public enum ChangeOperation
{
    /// <summary>The value is no change event: a plain record, or a flattened row that is not deleted.</summary>
    Row,
    Create,

    /// <summary>A snapshot has read the row.</summary>
    Read,
    Update,

    /// <summary>A delete event, a tombstone, or a flattened row with __deleted.</summary>
    Delete,
    Truncate,

    /// <summary>Debezium's messages, heartbeats, transaction boundaries and schema changes.</summary>
    Control,
}

/// <summary>The parts of a record's value. A part that the value lacks is null.</summary>
public readonly record struct Change(ChangeOperation Operation)
{
    public bool IsEnvelope { get; init; }

    /// <summary>The envelope's after, or else the value itself.</summary>
    public Struct? Row { get; init; }

    /// <summary>The envelope's before. It may have only the key's columns.</summary>
    public Struct? Before { get; init; }

    public Struct? Source { get; init; }

    public Struct? Transaction { get; init; }

    /// <summary>The after of a MongoDB event, which is the document as text.</summary>
    public Value Document { get; init; }

    /// <summary>Debezium's op: c, r, u, d, t or m; null if the value is no envelope.</summary>
    public string? Code => IsEnvelope ? CodeOf(Operation) : null;

    internal static string CodeOf(ChangeOperation operation) => operation switch
    {
        ChangeOperation.Create => "c",
        ChangeOperation.Read => "r",
        ChangeOperation.Update => "u",
        ChangeOperation.Delete => "d",
        ChangeOperation.Truncate => "t",
        _ => "m",
    };
}
