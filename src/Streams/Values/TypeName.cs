namespace Millrace.Streams.Values;

/// <summary>The name of a type in PostgreSQL, without quotation marks.</summary>
internal sealed record TypeName(string Schema, string Name)
{
    /// <summary>An extension can be in any schema, which only the catalog knows.</summary>
    public static TypeName Citext { get; } = new("", "citext");

    public static TypeName BuiltIn(string name) => new("pg_catalog", name);
}
