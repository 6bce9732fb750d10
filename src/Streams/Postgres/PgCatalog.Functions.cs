using Millrace.Streams.Expressions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

internal sealed partial class PgCatalog
{
    private static readonly SqlType TextArray = SqlType.ArrayOf(SqlType.Text);

    public Expr? Bind(string name, Expr[] args) => OfSession(name, args) ?? OfObjects(name, args)
        ?? OfMissingFeatures(name, args) ?? OfPrivileges(name, args) ?? OfVectors(name, args) ?? OfSets(name, args);

    private static Expr Text(string? text) => Expr.Literal(Datum.Of(text), SqlType.Text);

    private static Expr Boolean(bool value) => Expr.Literal(Datum.Of(value), SqlType.Boolean);

    private static Expr OidOf(Expr arg) => arg.Expect(SqlType.BigInt, "an OID");

    private static Expr Strict(string name, SqlType type, Expr arg, Func<Datum, Datum> function) =>
        Expr.Call(name, type, [arg], Functions.Strict(function));

    /// <summary>A call that ignores its arguments, but gives types to the parameters among them.</summary>
    private static Expr Constant(Expr result, Expr[] args)
    {
        _ = args is [{ Kind: ExprKind.Parameter } first, ..] ? first.Cast(SqlType.BigInt) : null;
        return result;
    }

    /// <summary>The functions that describe what the server has none of, and what it does not measure.</summary>
    private static Expr? OfMissingFeatures(string name, Expr[] args) => name switch
    {
        "col_description" or "shobj_description" or "pg_get_partkeydef" or "pg_get_partition_constraintdef"
            or "pg_get_triggerdef" or "pg_get_ruledef" or "pg_get_statisticsobjdef_columns" or "pg_get_functiondef"
            or "pg_get_function_result" or "pg_get_function_arguments" or "pg_get_function_identity_arguments"
            or "pg_get_function_sqlbody" => Constant(Text(null), args),
        "pg_get_serial_sequence" => Text(null),
        "pg_total_relation_size" or "pg_relation_size" or "pg_table_size" or "pg_indexes_size" or "pg_database_size"
            or "pg_tablespace_size" or "pg_stat_get_numscans" => Constant(Expr.Literal(default, SqlType.BigInt), args),
        "pg_tablespace_location" => Constant(Text(""), args),
        "pg_is_other_temp_schema" or "pg_relation_is_publishable" or "pg_is_in_recovery"
            or "pg_column_is_updatable" => Constant(Boolean(false), args),
        "pg_function_is_visible" or "pg_collation_is_visible" or "pg_operator_is_visible"
            or "pg_opclass_is_visible" or "pg_conversion_is_visible" or "pg_statistics_obj_is_visible" =>
            Constant(Expr.True, args),
        "pg_my_temp_schema" => Expr.Literal(Datum.Of(0), SystemTypes.Oid),
        "pg_advisory_unlock_all" => Text(""),
        _ => null,
    };

    /// <summary>Shifts the subscripts of int2vector and oidvector.</summary>
    private static Expr? OfVectors(string name, Expr[] args)
    {
        if (args is not [var vector, var second] || !SystemTypes.IsVector(vector.Type))
            return null;
        var array = vector.Cast(SqlType.ArrayOf(vector.Type.Element!));
        return name switch
        {
            "[]" => Functions.Call(name, array, Functions.Call("+", second, Functions.Integer(1))),
            "array_lower" or "array_upper" or "array_position" =>
                Functions.Call("-", Functions.Call(name, array, second), Functions.Integer(1)),
            "setof generate_subscripts" => Strict(name, SqlType.ArrayOf(SqlType.Integer), array,
                it => Datum.Of([.. it.Items.Select((_, index) => Datum.Of(index))])),
            _ => null,
        };
    }

    /// <summary>Returns the rows of a set-returning function as an array.</summary>
    private static Expr? OfSets(string name, Expr[] args) => (name, args) switch
    {
        ("setof pg_get_keywords", []) => Expr.Literal(
            Datum.Of([.. Parser.ReservedWords.Order(StringComparer.Ordinal)
                .Select(word => Datum.Of([Datum.Of(word), Datum.Of("R"), Datum.Of("reserved")]))]),
            RowsOf(new("word", SqlType.Text), new("catcode", SystemTypes.Char), new("catdesc", SqlType.Text))),
        ("setof _pg_expandarray", [{ Type: { Kind: TypeKind.Array, Element: { } element } } array]) =>
            Strict(name, RowsOf(new("x", element), new("n", SqlType.Integer)), array,
                it => Datum.Of([.. it.Items.Select((item, index) => Datum.Of([item, Datum.Of(index + 1)]))])),
        ("setof pg_options_to_table", [var options]) =>
            Strict(name, RowsOf(new("option_name", SqlType.Text), new("option_value", SqlType.Text)),
                options.Cast(TextArray), it => Datum.Of([.. it.Items.Where(item => !item.IsNull).Select(Option)])),
        ("setof pg_partition_ancestors", [_]) => Expr.Literal(default, SqlType.ArrayOf(SystemTypes.Oid)),
        _ => null,
    };

    private static SqlType RowsOf(params SqlField[] fields) => SqlType.ArrayOf(SqlType.StructOf(fields));

    private static Datum Option(Datum text) => text.Text.Split('=', 2) is var parts
        ? Datum.Of([Datum.Of(parts[0]), Datum.Of(parts.ElementAtOrDefault(1))]) : default;

    /// <summary>Takes the largest unit in which the size is at least 10, and rounds halves away from zero.</summary>
    private static Datum PrettySize(Datum bytes)
    {
        string[] units = ["bytes", "kB", "MB", "GB", "TB", "PB"];
        decimal size = bytes.Long;
        var unit = 0;
        for (; unit < units.Length - 1 && Math.Abs(Math.Round(size, MidpointRounding.AwayFromZero)) >= 10_240; unit++)
            size /= 1024;
        return Datum.Of($"{(long)Math.Round(size, MidpointRounding.AwayFromZero)} {units[unit]}");
    }

    private static Datum FormatType(CatalogObjects objects, Datum oid, Datum modifier) => oid switch
    {
        { IsNull: true } => default,
        { Long: 0 } => Datum.Of("-"),
        _ => Datum.Of(objects.TypeOf(oid.Long) is { } type
            ? objects.Format(type, modifier.IsNull ? null : (int)modifier.Long) : "???"),
    };

    /// <summary>The only method of indexes is btree, which has each of these properties.</summary>
    private static Datum HasIndexProperty(Datum method, Datum property) =>
        method.Long == CatalogRows.Btree && !property.IsNull && property.Text.ToLowerInvariant()
            is "can_order" or "can_unique" or "can_multi_col" or "can_exclude" or "can_include"
            ? Datum.Of(true) : default;

    private Expr? OfSession(string name, Expr[] args) => (name, args) switch
    {
        ("version", []) => Text(PgSettings.LongVersion),
        ("pg_backend_pid", []) => Expr.Literal(Datum.Of(processId), SqlType.Integer),
        ("pg_client_encoding" or "getdatabaseencoding", []) => Text("UTF8"),
        ("pg_encoding_to_char", [var encoding]) => Strict(name, SystemTypes.Name, OidOf(encoding),
            it => Datum.Of(it.Long == CatalogRows.Utf8 ? "UTF8" : "")),
        ("pg_char_to_encoding", [var encoding]) => Strict(name, SqlType.Integer, encoding.Cast(SqlType.Text),
            it => Datum.Of(it.Text.ToUpperInvariant() is "UTF8" or "UTF-8" ? CatalogRows.Utf8 : -1)),
        ("current_setting", [var setting]) => Bind(name, [setting, Boolean(false)]),
        ("current_setting", [var setting, var mayBeMissing]) => Expr.Call(name, SqlType.Text,
            [setting.Expect(SqlType.Text, "a name"), mayBeMissing.Expect(SqlType.Boolean, "missing_ok")],
            all => row => all[0](row) is { IsNull: false, Text: var it } && (settings.Has(it) || !all[1](row).IsTrue)
                ? Datum.Of(settings[it]) : default),
        ("set_config", [var setting, var value, var isLocal]) => Expr.Call(name, SqlType.Text,
            [setting.Expect(SqlType.Text, "a name"), value.Expect(SqlType.Text, "a value"),
                isLocal.Expect(SqlType.Boolean, "is_local")],
            all => row => SetConfig(all[0](row), all[1](row), all[2](row))),
        ("pg_size_pretty", [var size]) => Strict(name, SqlType.Text, size.Cast(SqlType.BigInt), PrettySize),
        _ => null,
    };

    /// <summary>The binder evaluates calls with constant arguments, and leaves those that fail to the query.</summary>
    private Datum SetConfig(Datum name, Datum value, Datum isLocal)
    {
        if (!_isBound)
            throw SqlException.Unsupported("set_config outside SELECT");
        if (name.IsNull)
            throw new SqlException(SqlState.InvalidParameter, "set_config needs the name of a parameter");
        settings.Set(name.Text, value.IsNull ? null : value.Text, isLocal.IsTrue);
        return Datum.Of(settings[name.Text]);
    }

    private Expr? OfObjects(string name, Expr[] args) => (name, args) switch
    {
        ("format_type", [var type, var modifier]) when Objects is var objects => Expr.Call(name, SqlType.Text,
            [OidOf(type), OidOf(modifier)], all => row => FormatType(objects, all[0](row), all[1](row))),
        ("pg_type_is_visible", [var oid]) when Objects is var objects => Strict(name, SqlType.Boolean, OidOf(oid),
            it => objects.TypeOf(it.Long) is { } type ? Datum.Of(objects.IsOnPath(type)) : default),
        ("pg_indexam_has_property", [var method, var property]) => Expr.Call(name, SqlType.Boolean,
            [OidOf(method), property.Expect(SqlType.Text, "a property")],
            all => row => HasIndexProperty(all[0](row), all[1](row))),
        ("pg_get_expr", [var expression, _, ..]) => expression.Cast(SqlType.Text),
        ("pg_table_is_visible", [var oid]) when Objects is var objects => Strict(name, SqlType.Boolean, OidOf(oid),
            it => objects.ClassOf(it.Long) is { } relation ? Datum.Of(objects.IsOnPath(relation)) : default),
        ("pg_get_userbyid", [var oid]) when Objects.Roles is var roles => Strict(name, SystemTypes.Name, OidOf(oid),
            it => Datum.Of(roles.FirstOrDefault(role => role.Oid == it.Long)?.Name ?? $"unknown (OID={it.Long})")),
        ("pg_get_viewdef", [var view, ..]) => OfClass(name, ClassOid(view), it => it.Definition),
        ("obj_description", [var oid, ..]) => OfClass(name, OidOf(oid), it => it.Description),
        ("pg_get_constraintdef", [var oid, ..]) =>
            OfClass(name, OidOf(oid), it => it.IsKey ? $"PRIMARY KEY ({it.ColumnList})" : null),
        ("pg_get_indexdef", [var oid]) => Bind(name, [oid, Functions.Integer(0), Boolean(false)]),
        ("pg_get_indexdef", [var oid, var column, var isPretty]) when Objects is var objects => Expr.Call(
            name, SqlType.Text, [OidOf(oid), OidOf(column), isPretty.Expect(SqlType.Boolean, "pretty")],
            all => row => Datum.Of(IndexDefinition(objects.ClassOf(all[0](row).Long), all[1](row).Long))),
        ("to_regclass" or "to_regtype" or "to_regnamespace" or "to_regrole" or "to_regproc", [var text]) =>
            Names.Lookup(text, SystemTypes.Identifier(name["to_".Length..]), isRequired: false),
        _ => null,
    };

    /// <param name="column">From 1; 0 for the whole statement.</param>
    private static string? IndexDefinition(PgClass? index, long column) => index switch
    {
        null or { Table: null } => null,
        _ when column == 0 => index.IndexDefinition,
        _ when column < 0 || column > index.Columns.Count => "",
        _ => Identifiers.Quote(index.Columns[(int)column - 1].Name),
    };

    /// <summary>Binds an argument that is the name or the OID of a relation.</summary>
    private Expr ClassOid(Expr arg) => OidOf(Cast(arg, SystemTypes.Identifier("regclass")) ?? arg);

    private Expr OfClass(string name, Expr oid, Func<PgClass, string?> read)
    {
        var objects = Objects;
        return Strict(name, SqlType.Text, oid,
            it => objects.ClassOf(it.Long) is { } relation ? Datum.Of(read(relation)) : default);
    }
}
