namespace Millrace.Integration.Apps.Databases;

internal enum ValueKind { Other, Text, Whole, Fraction, Flag, Bits, Date, Timestamp, Time, Uuid, Json, Binary, Shape }

/// <summary>A table as its database's catalog describes it.</summary>
/// <param name="Name">Has the schema unless that is the default one, so that it is equal across products.</param>
/// <param name="Sql">The quoted name.</param>
internal sealed record AppTable(string Name, string Sql, List<AppColumn> Columns, List<Reference> References)
{
    /// <summary>The name with its schema in PostgreSQL.</summary>
    public string FullName => Name.Contains('.', StringComparison.Ordinal) ? Name : $"public.{Name}";
}

/// <summary>A foreign key.</summary>
internal sealed record Reference(string[] Columns, string Parent, string[] ParentColumns);

/// <param name="Type">The product's name of the type, without a length; for a domain, that of its base type.</param>
internal sealed record AppColumn(string Name, string Type)
{
    /// <summary>The limit of characters, bytes, or digits before the point.</summary>
    public long? Length { get; init; }

    public bool IsArray { get; init; }

    public bool IsNullable { get; init; }

    public bool HasDefault { get; init; }

    /// <summary>Whether a sequence or AUTO_INCREMENT supplies the values.</summary>
    public bool IsCounted { get; init; }

    public bool IsGenerated { get; init; }

    /// <summary>Whether a function supplies values, which may then differ between two databases.</summary>
    public bool IsVolatile { get; init; }

    /// <summary>The labels of an enum, and the constants of the checks and partition bounds on the column.</summary>
    public IReadOnlyList<string> Constants { get; init; } = [];

    public ValueKind Kind { get; } = Type switch
    {
        "char" or "bpchar" or "varchar" or "name" => ValueKind.Text,
        "text" or "citext" or "tinytext" or "mediumtext" or "longtext" => ValueKind.Text,
        "int2" or "int4" or "int8" or "tinyint" or "smallint" or "mediumint" or "int" or "bigint" => ValueKind.Whole,
        "numeric" or "decimal" or "float4" or "float8" or "float" or "double" => ValueKind.Fraction,
        "bool" => ValueKind.Flag,
        "bit" or "varbit" => ValueKind.Bits,
        "date" => ValueKind.Date,
        "timestamp" or "timestamptz" or "datetime" => ValueKind.Timestamp,
        "time" or "timetz" or "interval" => ValueKind.Time,
        "uuid" => ValueKind.Uuid,
        "json" or "jsonb" => ValueKind.Json,
        "bytea" or "binary" or "varbinary" or "tinyblob" or "blob" or "mediumblob" or "longblob" => ValueKind.Binary,
        "geometry" or "geography" => ValueKind.Shape,
        _ => ValueKind.Other,
    };
}
