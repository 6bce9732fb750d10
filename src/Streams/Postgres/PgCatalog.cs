using Millrace.Streams.Catalogs;
using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The tables and functions of pg_catalog and information_schema, with the objects that a user may describe.
/// </summary>
internal sealed class PgCatalog
{
    private const long CatalogOid = 11, PublicOid = 2200, FirstUserOid = 16_384;
    private const string Db = PgConnection.Database, Public = "public";

    private static readonly (long Oid, string Name)[] Schemas =
        [(CatalogOid, "pg_catalog"), (PublicOid, Public), (13_000, "information_schema")];

    private List<Item> _items = [];

    private IEnumerable<(Item Of, int Number, Column Column)> Columns =>
        _items.SelectMany(item => item.Relation.Columns.Select((column, i) => (item, i + 1, column)));

    /// <summary>Reads the objects if the statement may need them, since the binder cannot wait.</summary>
    public async Task LoadAsync(Statement statement, SqlSession session, CancellationToken cancellation)
    {
        _items = !statement.Text.Contains("pg_", StringComparison.OrdinalIgnoreCase)
            && !statement.Text.Contains("information_schema", StringComparison.OrdinalIgnoreCase) ? []
            : [.. (await session.ObjectsAsync(cancellation)).Where(it => it.Relation.Columns.Count > 0)
                .Select(it => new Item(it.Entry, it.Relation))];
    }

    public Relation? Find(Name name, PgSettings settings) => name.Schema switch
    {
        "information_schema" => Standard(name.Text),
        null or "pg_catalog" => OfObjects(name.Text) ?? OfServer(name.Text, settings),
        _ => null,
    };

    public Expr? Bind(string name, Expr[] args, PgSettings settings, int processId) => (name, args.Length) switch
    {
        ("version", 0) => Text(PgSettings.LongVersion),
        ("pg_backend_pid", 0) => Expr.Literal(Datum.Of(processId), SqlType.Integer),
        ("pg_is_in_recovery", 0) => Expr.Literal(Datum.Of(false), SqlType.Boolean),
        ("pg_advisory_unlock_all", 0) => Text(""),
        ("current_schemas", 1) => Expr.Literal(
            Datum.Of(args[0].Value.IsTrue ? [Datum.Of("pg_catalog"), Datum.Of(Public)] : new[] { Datum.Of(Public) }),
            SqlType.ArrayOf(SqlType.Text)),
        ("current_setting", 1) when args[0].Typed() is { Type.Kind: TypeKind.Text, Value.IsNull: false } setting =>
            Text(settings[setting.Value.Text]),
        ("pg_table_is_visible" or "pg_type_is_visible", 1) => Expr.True,
        ("pg_get_userbyid", 1) => ByOid(name, args[0], item => item.Owner, Db),
        ("pg_get_viewdef", 1 or 2) => ByOid(name, args[0], item => item.Definition),
        ("obj_description", 1 or 2) => ByOid(name, args[0], item => item.Description),
        ("col_description" or "pg_size_pretty" or "pg_table_size" or "pg_get_partkeydef", 1 or 2) => Text(null),
        ("pg_total_relation_size" or "pg_relation_size", 1) => Expr.Literal(default, SqlType.BigInt),
        ("parse_ident", 1) =>
            Expr.Call(name, SqlType.ArrayOf(SqlType.Text), [args[0].Cast(SqlType.Text)], Functions.Strict(NamesIn)),
        ("pg_get_expr", 2 or 3) => args[0],
        ("quote_ident", 1) => Expr.Call(name, SqlType.Text, [args[0].Cast(SqlType.Text)], Functions.Strict(it =>
            it.Text is [>= 'a' and <= 'z', ..] text && text.All(c => c is (>= 'a' and <= 'z') or '_'
                || char.IsAsciiDigit(c)) ? it : Datum.Of(SqlType.Quote(it.Text)))),
        ("format_type", 2) => Expr.Call(name, SqlType.Text, [.. args.Select(it => it.Cast(SqlType.BigInt))],
            compiled => row => Datum.Of(PgType.Find(compiled[0](row).Long)
                ?.Format(compiled[1](row) is { IsNull: false } modifier ? (int)modifier.Long : -1))),
        _ => null,
    };

    private static Expr Text(string? text) => Expr.Literal(Datum.Of(text), SqlType.Text);

    private static Datum NamesIn(Datum qualified)
    {
        var lexer = new Lexer(qualified.Text);
        var names = new List<Datum>();
        while (lexer.Next() is { Kind: TokenKind.Word or TokenKind.QuotedName } name)
        {
            names.Add(Datum.Of(name.Text));
            var next = lexer.Next();
            if (next.Kind == TokenKind.End)
                return Datum.Of(names.ToArray());
            if (next.Text != ".")
                break;
        }
        throw new SqlException(SqlState.InvalidParameter, "the string is not a valid identifier");
    }

    private static string CategoryOf(PgType type) => type.Element is not null ? "A" : type.Name switch
    {
        "bool" => "B",
        "int2" or "int4" or "int8" or "oid" or "float4" or "float8" or "numeric" => "N",
        "text" or "varchar" or "bpchar" or "name" => "S",
        "date" or "time" or "timestamp" or "timestamptz" => "D",
        "interval" => "T",
        _ => "U",
    };

    /// <param name="columns">Names, followed by # for a number or ? for a boolean.</param>
    /// <param name="rows">Values that are missing at the end of a row are 0, false or NULL.</param>
    private static Relation Table(string name, string columns, params IEnumerable<object?[]> rows)
    {
        List<Column> all = [.. columns.Split(' ').Select(it => new Column(
            it.TrimEnd('#', '?'), it[^1] == '#' ? SqlType.Integer : it[^1] == '?' ? SqlType.Boolean : SqlType.Text))];
        return new Relation(name, ObjectKind.Table, all)
        {
            Rows = [.. rows.Select(row => all.Select((column, i) => i >= row.Length
                ? column.Type == SqlType.Text ? default : Datum.Of(0)
                : row[i] switch
                {
                    null => default,
                    string text => Datum.Of(text),
                    var number => Datum.Of(Convert.ToInt64(number, null)),
                }).ToArray())],
        };
    }

    private static Relation? OfServer(string name, PgSettings settings) => name switch
    {
        "pg_namespace" => Table(name, "oid# nspname nspowner# nspacl",
            Schemas.Select(it => new object[] { it.Oid, it.Name })),
        "pg_database" => Table(name, "oid# datname datallowconn? encoding# datcollate datctype datistemplate? datdba#",
            [[1, Db, true, 6, "C", "C"]]),
        "pg_type" => Table(name, "oid# typname typnamespace# typlen# typtype typelem# typarray# typdelim typtypmod# "
            + "typcategory typbasetype# typrelid# typnotnull? typowner#", PgType.All.Select(it => new object[]
            {
                it.Oid, it.Name, CatalogOid, it.Length, "b", it.Element?.Oid ?? 0, it.ArrayOid, ",", -1, CategoryOf(it),
            })),
        "pg_settings" => Table(name, "name setting reset_val",
            settings.All.Select(it => new object[] { it.Name, it.Value, it.Value })),
        "pg_depend" => Table(name, "classid# objid# refclassid# refobjid# refobjsubid# deptype"),
        "pg_enum" => Table(name, "oid# enumtypid# enumsortorder# enumlabel"),
        "pg_extension" => Table(name, "oid# extname extversion extnamespace#"),
        "pg_roles" => Table(name, "oid# rolname"),
        "pg_shdescription" => Table(name, "objoid# classoid# description"),
        "pg_am" => Table(name, "oid# amname"),
        "pg_attrdef" => Table(name, "oid# adrelid# adnum# adbin"),
        "pg_description" => Table(name, "objoid# classoid# objsubid# description"),
        "pg_index" => Table(name, "indexrelid# indrelid# indisprimary? indisunique?"),
        _ => null,
    };

    private Expr ByOid(string name, Expr oid, Func<Item, string?> read, string? otherwise = null)
    {
        var items = _items;
        return Expr.Call(name, SqlType.Text, [oid.Cast(SqlType.BigInt)], Functions.Strict(
            value => Datum.Of(items.Find(it => it.Oid == value.Long) is { } item ? read(item) : otherwise)));
    }

    /// <summary>The columns that start with millrace_ serve <see cref="CatalogQueries"/>.</summary>
    private Relation? OfObjects(string name) => name switch
    {
        // An object's OID also stands for its owner.
        "pg_class" => Table(name, "oid# relname relnamespace# relkind relowner# relpersistence relnatts# relhasindex? "
            + "millrace_key relam# reltablespace# relispartition? relhasrules? relhastriggers? relchecks# relacl "
            + "reltype# relpartbound",
            _items.Select(it => new object[]
            {
                it.Oid, it.Entry.Name, PublicOid, it.Kind, it.Oid, "p", it.Relation.Columns.Count, it.Key.Count > 0,
                string.Join(", ", it.Key.Select(i => it.Relation.Columns[i].Name)),
            })),
        "pg_attribute" => Table(name, "attrelid# attname attnum# atttypid# atttypmod# attlen# attnotnull? attidentity "
            + "attgenerated attstorage attcompression attstattarget# millrace_type millrace_key# millrace_default "
            + "attisdropped? atthasdef? attndims#", Columns.Select(it => new object?[]
            {
                it.Of.Oid, it.Column.Name, it.Number, PgType.Of(it.Column.Type).Oid, PgType.ModifierOf(it.Column.Type),
                PgType.Of(it.Column.Type).Length, it.Of.IsNotNull(it.Number - 1), "",
                it.Column.Computed is null ? "" : "s", "p", "", -1, $"{it.Column.Type}",
                it.Of.Key.IndexOf(it.Number - 1) + 1, it.Column.Computed?.ToString(),
            })),
        "pg_tables" => Listing(name, "r", "schemaname tablename tableowner definition"),
        "pg_views" => Listing(name, "v", "schemaname viewname viewowner definition"),
        "pg_matviews" => Listing(name, "m", "schemaname matviewname matviewowner definition"),
        _ => null,
    };

    private Relation Listing(string name, string kind, string columns) => Table(name, columns,
        _items.Where(it => it.Kind == kind).Select(it => new[] { Public, it.Entry.Name, it.Owner, it.Definition }));

    private Relation? Standard(string name) => name switch
    {
        "schemata" => Table(name, "catalog_name schema_name schema_owner",
            Schemas.Select(it => new[] { Db, it.Name, Db })),
        "tables" => Table(name, "table_catalog table_schema table_name table_type",
            _items.Select(it => new[] { Db, Public, it.Entry.Name, it.Kind == "r" ? "BASE TABLE" : "VIEW" })),
        "views" => Table(name, "table_catalog table_schema table_name view_definition check_option is_updatable",
            _items.Where(it => it.Kind != "r")
                .Select(it => new[] { Db, Public, it.Entry.Name, it.Definition, "NONE", "NO" })),
        "columns" => Table(name, "table_catalog table_schema table_name column_name ordinal_position# is_nullable "
            + "data_type udt_schema udt_name character_maximum_length# numeric_precision# numeric_scale# "
            + "datetime_precision# character_octet_length# numeric_precision_radix# column_default "
            + "character_set_catalog character_set_schema character_set_name collation_catalog",
            from it in Columns
            let type = it.Column.Type
            select new object?[]
            {
                Db, Public, it.Of.Entry.Name, it.Column.Name, it.Number, it.Of.IsNotNull(it.Number - 1) ? "NO" : "YES",
                PgType.Of(type) is { Element: null } scalar ? scalar.Format(-1) : "ARRAY", "pg_catalog",
                PgType.Of(type).Name, type.Kind == TypeKind.Text ? type.Precision : null,
                type.IsNumber ? type.Precision : null, type.Scale, type.IsTimestamp ? type.Precision ?? 6 : null, null,
                type.Kind == TypeKind.Numeric ? 10 : null,
            }),
        _ => null,
    };

    private sealed record Item(CatalogEntry Entry, Relation Relation)
    {
        /// <summary>The same on every node and in every statement, because clients pass it from one to the next.
        /// </summary>
        public long Oid { get; } = FirstUserOid + (Convert.ToInt64(Entry.Id[^8..], 16) & 0x3fff_ffff);

        public List<int> Key { get; } = Relation.HasCopies ? [] : [.. Relation.Key ?? []];

        public string Kind =>
            Entry.Kind switch { ObjectKind.View => "v", ObjectKind.MaterializedView => "m", _ => "r" };

        public string Owner => Entry.Owner ?? Db;

        public string Definition => Entry.Sql;

        public string? Description => Relation.Topic is null ? null
            : $"{(Entry.Kind == ObjectKind.Stream ? "stream on " : "")}topic {Relation.Topic}";

        /// <summary>The key of a view can be NULL, as that of a group can.</summary>
        public bool IsNotNull(int column) =>
            Kind == "r" && (Relation.Columns[column].IsNotNull || Key.Contains(column));
    }
}
