using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Values;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>A foreign key from or to a table, or a trigger, that is in effect for the sink's session.</summary>
/// <param name="Name">Its kind, name and table, for messages.</param>
/// <param name="SeesEachRow">Whether it also depends on the order within a statement: it is a trigger, or refers to
/// its own table.</param>
internal sealed record Reaction(string Name, bool IsForeignKey, bool SeesEachRow);

/// <summary>What a session needs to write a target's table: its columns' writers, its keys and rights.</summary>
internal sealed record Table(TableName Name, IReadOnlyList<Column> Columns)
{
    /// <summary>Changes with the names and types of the columns, and with the keys.</summary>
    public required string Version { get; init; }

    /// <summary>The column names of each unique index that an upsert can use.</summary>
    public IReadOnlyList<string[]> UniqueKeys { get; init; } = [];

    /// <summary>The names of the primary key's columns, in PostgreSQL and MySQL.</summary>
    public IReadOnlyList<string> PrimaryKey { get; init; } = [];

    public IReadOnlyList<Reaction> Reactions { get; init; } = [];

    /// <summary>Those of SELECT, INSERT, UPDATE and DELETE that the user is known to lack.</summary>
    public IReadOnlyList<string> Denied { get; init; } = [];

    /// <summary>False for views and tables with rules or row security, which COPY refuses or bypasses.</summary>
    public bool TakesCopy { get; init; }

    /// <summary>In a table that the user has made: the names of the constraints that the source has too.</summary>
    public IReadOnlyList<string>? SourceParts { get; init; }

    /// <summary>In a collection's table: the columns whose fields any document has had; null if unknown.</summary>
    public IReadOnlySet<string>? Fields { get; init; }

    /// <summary>Whether a pipeline's statements must leave out the tables that inherit from it.</summary>
    public bool HasChildren { get; init; }

    public bool IsPartitioned { get; init; }

    public bool IsUniqueKey(IEnumerable<string> columns) => UniqueKeys.Any(key => key.ToHashSet().SetEquals(columns));
}
