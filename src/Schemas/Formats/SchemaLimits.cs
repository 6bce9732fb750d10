namespace Millrace.Schemas.Formats;

/// <summary>The limits on the time and memory spent on one schema. docs/schemas/formats.md lists them.</summary>
public static class SchemaLimits
{
    /// <summary>The characters of a new schema.</summary>
    public const int MaxLength = 1 << 20;

    /// <summary>The characters of a stored schema, and of all schemas that one refers to.</summary>
    public const int MaxTotalLength = 8 << 20;

    /// <summary>The nesting of types, messages and subschemas.</summary>
    public const int MaxDepth = 64;

    /// <summary>The nesting of JSON in a schema, and of a value that is validated.</summary>
    public const int MaxValueDepth = 300;

    /// <summary>The schemas that one refers to, directly or not.</summary>
    public const int MaxReferences = 1000;

    public const int MaxReferenceDepth = 32;

    /// <summary>The characters of a type's or field's name, namespace included, and of a pattern.</summary>
    public const int MaxNameLength = 1000;

    /// <summary>The declarations of a Protobuf schema and its imports. Parsing is quadratic in them.</summary>
    public const int MaxDeclarations = 10_000;

    /// <summary>The values in the options of one Protobuf file.</summary>
    public const int MaxOptions = 30_000;

    /// <summary>The subschemas that a JSON Schema can reach, in its references too.</summary>
    public const int MaxSubschemas = 50_000;

    /// <summary>The different patterns of a JSON Schema.</summary>
    public const int MaxPatterns = 1000;

    /// <summary>The patterns of a JSON Schema that get the linear engine, which needs far more memory.</summary>
    public const int MaxLinearPatterns = 100;

    /// <summary>The comparisons in the compatibility check of two schemas.</summary>
    public const int MaxComparisons = 1_000_000;

    /// <summary>The findings that one compatibility check reports.</summary>
    public const int MaxFindings = 100;
}
