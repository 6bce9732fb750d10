using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The rows of information_schema.</summary>
/// <param name="hasMaterializedViews">Whether they are listed as views. PostgreSQL leaves them out.</param>
internal sealed class InformationSchemaRows(CatalogObjects objects, bool hasMaterializedViews)
{
    private const string Database = PgConnection.Database;
    private const int MaxTextBytes = 1 << 30, MaxCharacterBytes = 4;

    private IEnumerable<PgClass> Relations => objects.Relations.Where(IsListed);

    private IEnumerable<PgClass> Keys => objects.Keys.Where(key => IsListed(key.Table!));

    public IEnumerable<CatalogRow> Of(string relation) => relation switch
    {
        "schemata" => objects.Schemas.Select(it => Schema(it.Schema, it.Owner)),
        "tables" => Relations.Select(Table),
        "views" => Relations.Where(it => it.Kind != "r").Select(View),
        "columns" => Relations.SelectMany(it => it.Columns.Select((column, i) => Column(it, column, i))),
        "table_constraints" => Keys.Select(Constraint),
        "key_column_usage" => Keys.SelectMany(key => key.Columns.Select((column, i) =>
            OfKey(key, new() { ["column_name"] = column.Name, ["ordinal_position"] = i + 1 }))),
        "constraint_column_usage" => Keys.SelectMany(
            key => key.Columns.Select(column => OfKey(key, new() { ["column_name"] = column.Name }))),
        _ => [],
    };

    private static string YesOrNo(bool value) => value ? "YES" : "NO";

    private static CatalogRow OfTable(PgClass table, CatalogRow row)
    {
        row["table_catalog"] = Database;
        row["table_schema"] = table.Schema.Name;
        row["table_name"] = table.Name;
        return row;
    }

    private static CatalogRow OfKey(PgClass key, CatalogRow row)
    {
        row["constraint_catalog"] = Database;
        row["constraint_schema"] = key.Schema.Name;
        row["constraint_name"] = key.Name;
        return OfTable(key.Table!, row);
    }

    private static CatalogRow Schema(NamedOid schema, NamedOid owner) =>
        new() { ["catalog_name"] = Database, ["schema_name"] = schema.Name, ["schema_owner"] = owner.Name };

    private static CatalogRow Table(PgClass table) => OfTable(table, new()
    {
        ["table_type"] = table.Kind == "r" ? "BASE TABLE" : "VIEW",
        ["is_insertable_into"] = YesOrNo(table is { Kind: "r", Entry: not null }),
        ["is_typed"] = "NO",
    });

    private static CatalogRow View(PgClass view) => OfTable(view, new()
    {
        ["view_definition"] = view.Definition,
        ["check_option"] = "NONE",
        ["is_updatable"] = "NO",
        ["is_insertable_into"] = "NO",
        ["is_trigger_updatable"] = "NO",
        ["is_trigger_deletable"] = "NO",
        ["is_trigger_insertable_into"] = "NO",
    });

    private static CatalogRow Constraint(PgClass key) => OfKey(key, new()
    {
        ["constraint_type"] = "PRIMARY KEY",
        ["is_deferrable"] = "NO",
        ["initially_deferred"] = "NO",
        ["enforced"] = "YES",
    });

    private CatalogRow Column(PgClass table, Column column, int index)
    {
        var type = column.Type;
        var declared = objects.Types.Of(type);
        var domain = declared.Kind == 'd' ? declared : null;
        var wire = domain?.Base ?? declared;
        var isString = wire.Name is "text" or "varchar" or "bpchar";
        var isNumber = type is { IsNumber: true, Name: null };
        return OfTable(table, new()
        {
            ["column_name"] = column.Name,
            ["ordinal_position"] = index + 1,
            ["dtd_identifier"] = $"{index + 1}",
            ["is_nullable"] = YesOrNo(!column.IsNotNull),
            ["data_type"] = wire.Element is not null ? "ARRAY"
                : wire.Schema == SchemaNames.Catalog ? wire.Format(null) : "USER-DEFINED",
            ["domain_catalog"] = domain is null ? null : Database,
            ["domain_schema"] = domain?.Schema,
            ["domain_name"] = domain?.Name,
            ["udt_catalog"] = Database,
            ["udt_schema"] = wire.Schema,
            ["udt_name"] = wire.Name,
            ["character_maximum_length"] = isString ? type.Precision : null,
            ["character_octet_length"] =
                isString ? Math.Min(MaxCharacterBytes * (long)(type.Precision ?? MaxTextBytes), MaxTextBytes) : null,
            ["numeric_precision"] = isNumber ? PrecisionOf(type) : null,
            ["numeric_precision_radix"] = !isNumber ? null : type.Kind == TypeKind.Numeric ? 10 : 2,
            ["numeric_scale"] = isNumber && type.IsInteger ? 0 : type.Scale,
            ["datetime_precision"] = FractionalDigitsOf(type),
            ["is_self_referencing"] = "NO",
            ["is_identity"] = "NO",
            ["identity_cycle"] = "NO",
            ["is_generated"] = column.Computed is null ? "NEVER" : "ALWAYS",
            ["generation_expression"] = column.Computed?.ToString(),
            ["is_updatable"] = YesOrNo(table is { Kind: "r", Entry: not null }),
        });
    }

    /// <summary>In bits, except for numeric.</summary>
    private static int? PrecisionOf(SqlType number) => number.Kind switch
    {
        TypeKind.SmallInt => 16,
        TypeKind.Integer => 32,
        TypeKind.BigInt => 64,
        TypeKind.Real => 24,
        TypeKind.Double => 53,
        _ => number.Precision,
    };

    private static int? FractionalDigitsOf(SqlType type) => type.Kind switch
    {
        TypeKind.Date => 0,
        TypeKind.Time or TypeKind.Interval or TypeKind.Timestamp or TypeKind.TimestampTz => type.Precision ?? 6,
        _ => null,
    };

    private bool IsListed(PgClass relation) => hasMaterializedViews || relation.Kind != "m";
}
