namespace Millrace.Streams.Syntax;

/// <summary>The schemas that always exist.</summary>
internal static class SchemaNames
{
    public const string Public = "public", Catalog = "pg_catalog", InformationSchema = "information_schema";

    public static bool IsBuiltIn(string schema) => schema is Public or Catalog or InformationSchema;

    /// <summary>The name under which the catalog has an object.</summary>
    public static string Key(string? schema, string name) => schema is null or Public ? name : $"{schema}.{name}";
}
