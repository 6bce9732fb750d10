using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Casts.Syntax;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>Says which types of another product can take a column's values, as far as each value fits. Pure.</summary>
/// <param name="product">The source's.</param>
/// <param name="former">Set on a way back, whose target's columns take what the way there has made of theirs.</param>
internal sealed partial class Conversions(
    string product, TableDefinition table, SqlDialect target, FormerTypes? former = null)
{
    public const int UuidChars = 36;

    public static bool HasDate(DataType type) =>
        type.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;

    /// <summary>The statement that gives PostgreSQL a rule's type; null if no known extension has it.</summary>
    public static string? ExtensionFor(string type) => type.Split('(', '[')[0] switch
    {
        ("citext" or "hstore" or "ltree") and var name => $"CREATE EXTENSION IF NOT EXISTS {name}",
        "geometry" or "geography" => "CREATE EXTENSION IF NOT EXISTS postgis",
        _ => null,
    };

    /// <summary>A rule's type as the target's catalog prints it.</summary>
    public static string Normalized(string type, SqlDialect dialect)
    {
        if (type.EndsWith("[]", StringComparison.Ordinal))
            return $"{Normalized(type[..^2], dialect)}[]";
        var (name, sizes) = (Sizes().Replace(type, ""), Sizes().Match(type).Value);
        var digits = sizes.Contains(',', StringComparison.Ordinal) || sizes.Length == 0 ? sizes : $"{sizes[..^1]},0)";
        return dialect.Product != TypeMapping.Postgres ? name switch
        {
            "bool" or "boolean" => "tinyint(1)",
            "integer" => "int",
            "numeric" or "decimal" => digits.Length == 0 ? "decimal(10,0)" : $"decimal{digits}",
            "json" when dialect.Product == TypeMapping.MariaDb => "longtext",
            _ => type,
        } : name switch
        {
            "bool" => "boolean",
            "int2" or "smallserial" => "smallint",
            "int" or "int4" or "serial" => "integer",
            "int8" or "bigserial" => "bigint",
            "float4" => "real",
            "float" or "float8" => "double precision",
            "numeric" or "decimal" => $"numeric{digits}",
            "varchar" => $"character varying{sizes}",
            "char" or "character" => sizes.Length == 0 ? "character(1)" : $"character{sizes}",
            "timestamp" or "time" => $"{type} without time zone",
            "timestamptz" => $"timestamp{sizes} with time zone",
            _ => type,
        };
    }

    /// <param name="to">The column's type in the target.</param>
    public ColumnOrigin OriginOf(ColumnDefinition column, DataType to)
    {
        var usual = CopiedColumns.TypeOf(product, table, column with { Cast = null }, target)?.Type ?? column.Type;
        var from = TypeMapping.DialectOf(product).Parse(column.BaseType ?? column.Type);
        var conversion = Between(from, target.Parse(usual), to);

        // The databases print such keys differently, so a comparison could not find their rows.
        var hidesKey = table.Key.Contains(column.Name)
            && conversion is Conversion.Json or Conversion.SetToArray or Conversion.Coordinates;
        var origin = new ColumnOrigin(column, usual)
        {
            Conversion = hidesKey ? Conversion.Impossible : conversion,
            Function = column.Cast is { Function: var function } && Suits(function, from, to) ? function : default,
        };
        return former is null || to.Label == usual ? origin : Inverted(origin, from, to);
    }

    /// <inheritdoc cref="OriginOf(ColumnDefinition, DataType)"/>
    public ColumnOrigin OriginOf(ColumnDefinition column, ColumnDefinition to) =>
        OriginOf(column, target.Parse(to.BaseType ?? to.Type));

    private static string NameOf(DataType type) => CastType.Of(type.Label ?? "").Name;

    private static bool IsText(DataType type) =>
        type.Kind == LogicalKind.String || NameOf(type) is "enum" or "set" or "inet" or "inet4" or "inet6";

    private static bool IsCount(DataType type) => type.Kind is LogicalKind.Integer or LogicalKind.Boolean;

    private static Conversion Between(DataType from, DataType usual, DataType to) => (NameOf(from), NameOf(to)) switch
    {
        _ when to.Label == usual.Label => Conversion.Plain,
        ("set", _) when to.Kind == LogicalKind.Array => Conversion.SetToArray,
        ("point" or "geometry", "point") or ("linestring" or "geometry", "path") when to.Kind == LogicalKind.Shape =>
            Conversion.Coordinates,
        ("uuid", "uuid") => Conversion.Plain,
        ("uuid", _) when to.Kind == LogicalKind.Bytes || to.Length < UuidChars => Conversion.Uuid,
        (_, "uuid") when from.Kind is LogicalKind.String or LogicalKind.Bytes => Conversion.Uuid,
        _ => BetweenKinds(from, usual, to),
    };

    private static Conversion BetweenKinds(DataType from, DataType usual, DataType to) => (from.Kind, to.Kind) switch
    {
        _ when to.Kind == usual.Kind && to.Kind is not (LogicalKind.Other or LogicalKind.Float) => Conversion.Plain,
        (LogicalKind.Geometry, LogicalKind.Geometry) => Conversion.Spatial,
        _ when (usual.IsNumeric && to.IsNumeric) || (IsCount(usual) && IsCount(to)) => Conversion.Number,
        _ when HasDate(from) && HasDate(to) => Conversion.Time,
        (_, LogicalKind.String) when HasDate(from) => Conversion.TimeToText,
        (LogicalKind.Integer or LogicalKind.Decimal, LogicalKind.String) => Conversion.Plain,
        (LogicalKind.Time, LogicalKind.Time) or (LogicalKind.Boolean, LogicalKind.Bits) => Conversion.Plain,
        (LogicalKind.String or LogicalKind.Json, LogicalKind.Json) or (LogicalKind.Json, LogicalKind.String) =>
            Conversion.Json,
        (LogicalKind.String, LogicalKind.Bytes) or (LogicalKind.Bytes, LogicalKind.String) => Conversion.Utf8,
        (LogicalKind.Bytes, LogicalKind.Other) => Conversion.Utf8,
        (_, LogicalKind.Other or LogicalKind.String) when IsText(from) => Conversion.Plain,
        _ => Conversion.Impossible,
    };

    /// <summary>A column of the usual type may be later than the cutover, so only other columns come here.</summary>
    private ColumnOrigin Inverted(ColumnOrigin origin, DataType from, DataType to)
    {
        if (from is { Kind: LogicalKind.Decimal, Scale: TypeMapping.MaxScale }
            && to is { Kind: LogicalKind.Decimal, Scale: null })
            return origin with { Conversion = Conversion.Trimmed };
        var schema = former?.Find($"{to}");
        var isOnlyText = origin.Conversion == Conversion.Plain && from.Kind == LogicalKind.String
            && (schema is not null || to.Subtype == "set");
        if (origin.Conversion != Conversion.Impossible && !isOnlyText)
            return origin;
        var old = new ColumnDefinition(0, origin.Source.Name, $"{to}");
        var there = new Conversions(target.Product, new("", "", [old], []), TypeMapping.DialectOf(product))
            .OriginOf(old, from);
        return there.Conversion == Conversion.Impossible ? origin
            : origin with { Conversion = Conversion.Inverse, There = there, Former = schema };
    }

    private bool Suits(CastFunction function, DataType from, DataType to) => function switch
    {
        CastFunction.ZeroDatesToNull => product != TypeMapping.Postgres && HasDate(from),
        CastFunction.TinyintToBoolean => from.Kind == LogicalKind.Integer && to.Kind == LogicalKind.Boolean,
        CastFunction.RemoveNullCharacters => product != TypeMapping.Postgres && to.Kind != LogicalKind.Bytes
            && from.Kind is LogicalKind.String or LogicalKind.Json,
        CastFunction.InfinityToNull => product == TypeMapping.Postgres
            && (HasDate(from) || from.Kind is LogicalKind.Float or LogicalKind.Decimal),
        _ => from.Kind == LogicalKind.String || from.Subtype is "enum" or "set",
    };

    [GeneratedRegex(@"\([0-9,]+\)")]
    private static partial Regex Sizes();
}
