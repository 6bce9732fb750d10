using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Sources;

namespace Millrace.Connect.Cdc.Model;

/// <summary>A table or collection as the catalog lists it.</summary>
/// <param name="Schema">Its schema, or its database in a product without schemas.</param>
/// <param name="Name">Its own name.</param>
internal sealed record SourceTable(string Schema, string Name) : IRuleTable
{
    /// <summary>The database, in a product where one connector reads the schemas of several; otherwise null.</summary>
    public string? Database { get; init; }

    /// <summary>The columns of the primary key, or of a unique key that serves as one; empty without a key.</summary>
    public IReadOnlyList<string> Key { get; init; } = [];

    /// <summary>The names of its columns, for the checks of column rules; empty if it has no fixed columns.</summary>
    public IReadOnlyList<string> Columns { get; init; } = [];

    /// <summary>Its further stored columns, which the database's log is not set up to carry.</summary>
    public IReadOnlyList<string> Uncaptured { get; init; } = [];

    /// <summary>The columns that are nullable and have a default.</summary>
    public IReadOnlyList<string> NullableWithDefault { get; init; } = [];

    public IReadOnlyList<string> Originals { get; init; } = [];

    /// <summary>The database's estimate; null if it has none.</summary>
    public long? Rows { get; init; }

    public long Bytes { get; init; }

    /// <summary>Whether the database logs no changes for it, so that only an include list or a signal chooses it.
    /// </summary>
    public bool IsUnlogged { get; init; }

    /// <summary>Everything before the table's own name: <see cref="TableNames.Schema"/> of its events.</summary>
    public string Qualifier => Database is null ? Schema : $"{Database}.{Schema}";

    /// <summary>The name in signals, positions and messages.</summary>
    public string FullName => $"{Qualifier}.{Name}";

    /// <summary>The name that table.include.list and the column rules match.</summary>
    public string RuleName => $"{Schema}.{Name}";

    public IEnumerable<string> RuleNames => [RuleName];

    /// <summary>The tables that a signal's expressions name. One that names none stands for itself.</summary>
    public static IReadOnlyList<string> Match(IEnumerable<string> expressions, IReadOnlyList<SourceTable> tables) =>
    [
        .. expressions.SelectMany(expression => tables.Any(table => table.FullName == expression) ? [expression]
            : tables.Where(t => Signal.Matches(expression, t.FullName) || Signal.Matches(expression, t.RuleName))
                .Select(table => table.FullName).DefaultIfEmpty(expression)).Distinct(),
    ];

    public string NameUnder(TopicNaming naming) => naming.NameOf(TopicPart(naming), Name);

    /// <summary>The part of the topic's name between the prefix and the table's own name.</summary>
    public string TopicPart(TopicNaming naming) => Database is null ? Schema : Database + naming.Delimiter + Schema;
}

/// <summary>A column of a source's rows. Its place in the table's list is its index in a <see cref="Row"/>.</summary>
/// <param name="Name">The name in the database.</param>
/// <param name="Type">Writes the bytes that the source puts into a row, which need not be text.</param>
internal sealed record SourceColumn(string Name, ColumnType Type)
{
    public bool NotNull { get; init; }

    /// <summary>The column's default in JSON.</summary>
    public byte[]? Default { get; init; }

    /// <summary>The longest text that the column can hold, to which a hash is cut.</summary>
    public int MaxLength { get; init; } = int.MaxValue;

    /// <summary>The database's name of the type, for *.propagate.source.type.</summary>
    public string TypeName { get; init; } = "";

    public int? Length { get; init; }

    public int? Scale { get; init; }
}
