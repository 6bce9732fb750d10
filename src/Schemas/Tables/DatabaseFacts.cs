using System.Text.Json.Serialization;

namespace Millrace.Schemas.Tables;

/// <summary>What gives a query its meaning in a source's database, beside the tables. Immutable.</summary>
/// <param name="Product">The scheme of its URL, such as postgresql.</param>
public sealed record DatabaseFacts(string Product)
{
    /// <summary>The zone of a new session; null if the product does not say it.</summary>
    public string? TimeZone { get; init; }

    /// <summary>The schemas in which a new session finds a name, without quotation marks.</summary>
    public IReadOnlyList<string> SearchPath { get; init; } = [];

    /// <summary>The collation of text that has none of its own; null if it is not known.</summary>
    public CollationFacts? Collation { get; init; }

    /// <summary>The collations that users have created, and those that a column or a domain has.</summary>
    public IReadOnlyList<CollationFacts> Collations { get; init; } = [];

    /// <summary>The enums, domains and composite types that users have created.</summary>
    public IReadOnlyList<NamedType> Types { get; init; } = [];

    /// <summary>The tables that inherit from each table and are no partitions, all as SCHEMA.TABLE.</summary>
    public IReadOnlyDictionary<string, IReadOnlyList<string>>? Heirs { get; init; }
}

/// <param name="Schema">Without quotation marks, like the name.</param>
/// <param name="Provider">libc, icu or builtin; for another product than PostgreSQL, its scheme.</param>
/// <param name="Locale">What decides the order, such as en_US.UTF-8, en-US, C or utf8mb4_0900_ai_ci.</param>
public sealed record CollationFacts(string Schema, string Name, string Provider, string Locale)
{
    /// <summary>The C library's locale for upper and lower case.</summary>
    public string? CaseLocale { get; init; }

    /// <summary>Whether texts with different bytes can be equal.</summary>
    public bool IsNondeterministic { get; init; }

    /// <summary>ICU's additional rules.</summary>
    public string? Rules { get; init; }

    /// <summary>The provider's version of it, as the database has recorded that.</summary>
    public string? Version { get; init; }
}

/// <summary>An enum, which has labels, a domain, which has a base type, or a composite type.</summary>
/// <param name="Schema">Without quotation marks, like the name.</param>
public sealed record NamedType(string Schema, string Name)
{
    public IReadOnlyList<string>? Labels { get; init; }

    /// <summary>For a column's enum, the id of each label, which stays when that is renamed.</summary>
    public IReadOnlyList<string>? LabelIds { get; init; }

    /// <summary>As the catalog prints it. It may be another named type, with its schema.</summary>
    public string? BaseType { get; init; }

    /// <summary>Whether a domain has NOT NULL or CHECK.</summary>
    public bool IsChecked { get; init; }

    /// <summary>A composite type's fields, as in row("n" integer, "s" text).</summary>
    public string? RowType { get; init; }

    /// <summary>A domain's own collation, quoted and with its schema.</summary>
    public string? Collation { get; init; }
}

/// <summary>What a table's definition says about a column, beyond the schema of its events.</summary>
/// <param name="Id">Stays the same when the column is renamed.</param>
/// <param name="Name">The name of its field in events.</param>
/// <param name="Type">As the catalog prints it, such as public.citext; for a domain, its base type.</param>
public sealed record ColumnFacts(int Id, string Name, string Type)
{
    /// <summary>Its own collation or its domain's; null for the database's.</summary>
    public CollationFacts? Collation { get; init; }

    /// <summary>The enum of the column or of its elements, with the labels that it has for these rows.</summary>
    public NamedType? Enum { get; init; }

    /// <summary>The name of the domain of the column or of its elements, unless that is one over an array.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public NamedType? Domain { get; init; }

    /// <summary>Whether a rule replaces its values, which then need not be of its type.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsMasked { get; init; }
}
