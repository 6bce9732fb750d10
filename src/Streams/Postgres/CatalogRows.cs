using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>The rows of pg_catalog. A relation for something that the server lacks, such as triggers, has none.
/// </summary>
internal sealed class CatalogRows(CatalogObjects objects, PgSettings settings)
{
    public const int Utf8 = 6, Btree = 403;

    private const int DatabaseOid = 1, Heap = 2, DefaultCollation = 100, DefaultTablespace = 1663,
        InternalLanguage = 12;

    public IEnumerable<CatalogRow> Of(string relation) => relation switch
    {
        "pg_class" => objects.Classes.Select(Class),
        "pg_attribute" => objects.Classes.SelectMany(
            it => it.Columns.Select((column, i) => Attribute(it, column, i, objects.Types.Of(column.Type)))),
        "pg_attrdef" => objects.Relations.SelectMany(Defaults),
        "pg_index" => objects.Indexes.Select(Index),
        "pg_indexes" => objects.Indexes.Select(IndexListing),
        "pg_constraint" => objects.Keys.Select(Constraint),
        "pg_rewrite" => Views.Select(Rule),
        "pg_depend" => Dependencies(),
        "pg_description" => objects.Relations.Where(it => it.Description is not null).Select(Description),
        "pg_tables" => OfKind("r").Select(Table),
        "pg_views" => OfKind("v").Select(View),
        "pg_matviews" => OfKind("m").Select(MaterializedView),
        "pg_stat_user_tables" =>
            objects.Relations.Where(it => it is { Entry: not null, Kind: not "v" }).Select(Statistics),
        "pg_namespace" => objects.Schemas.Select(it => Namespace(it.Schema, it.Owner)),
        "pg_roles" => objects.Roles.Select(Role),
        "pg_user" => objects.Roles.Select(User),
        "pg_type" => new TypeRows(objects).Types,
        "pg_enum" => new TypeRows(objects).Labels,
        "pg_range" => new TypeRows(objects).Ranges,
        "pg_proc" => ObjectIdentifiers.Procedures.Select(Procedure),
        "pg_settings" => settings.All.Select(it => Setting(it.Name, it.Value)),
        "pg_database" => [Database()],
        "pg_am" => [AccessMethod(Heap, "heap", "t"), AccessMethod(Btree, "btree", "i")],
        "pg_collation" => [Collation(DefaultCollation, "default", "d"), Collation(950, "C", "c")],
        "pg_tablespace" =>
            [new() { ["oid"] = DefaultTablespace, ["spcname"] = "pg_default", ["spcowner"] = ServerOid }],
        "pg_language" => [new() { ["oid"] = InternalLanguage, ["lanname"] = "internal", ["lanowner"] = ServerOid }],
        _ => [],
    };

    private static long ServerOid => CatalogObjects.Server.Oid;

    private IEnumerable<PgClass> Views => objects.Relations.Where(it => it is { Entry: not null, Kind: "v" or "m" });

    private HashSet<long> Indexed => field ??= [.. objects.Indexes.Select(it => it.Table!.Oid)];

    public static int CollationOf(PgType type) =>
        (type.Element ?? type).Underlying is { Type.Kind: TypeKind.Text, Kind: 'b', IsHeldAsText: false }
            ? DefaultCollation : 0;

    private static CatalogRow Attribute(PgClass relation, Column column, int index, PgType type) => new()
    {
        ["attrelid"] = relation.Oid,
        ["attname"] = column.Name,
        ["attnum"] = index + 1,
        ["atttypid"] = type.Oid,
        ["atttypmod"] = (type.Element ?? type).Kind == 'd' ? -1
            : PgType.ModifierOf(column.Type.Kind == TypeKind.Array ? column.Type.Element! : column.Type),
        ["attlen"] = type.Length,
        ["attndims"] = type.Element is null ? 0 : 1,
        ["attcollation"] = CollationOf(type),
        ["attnotnull"] = column.IsNotNull,
        ["atthasdef"] = column.Computed is not null,
        ["attgenerated"] = column.Computed is null ? "" : "s",
        ["attstorage"] = "p",
        ["attalign"] = "i",
        ["attstattarget"] = -1,
        ["attcacheoff"] = -1,
        ["attislocal"] = true,
    };

    private static IEnumerable<CatalogRow> Defaults(PgClass relation) =>
        relation.Columns.Index().Where(it => it.Item.Computed is not null).Select(it => new CatalogRow
        {
            ["oid"] = relation.Oid + it.Index,
            ["adrelid"] = relation.Oid,
            ["adnum"] = it.Index + 1,
            ["adbin"] = $"{it.Item.Computed}",
        });

    private CatalogRow Index(PgClass index) => new()
    {
        ["indexrelid"] = index.Oid,
        ["indrelid"] = index.Table!.Oid,
        ["indnatts"] = index.Columns.Count,
        ["indnkeyatts"] = index.Columns.Count,
        ["indisunique"] = index.IsKey,
        ["indisprimary"] = index.IsKey,
        ["indimmediate"] = true,
        ["indisvalid"] = true,
        ["indisready"] = true,
        ["indislive"] = true,
        ["indkey"] = index.Positions,
        ["indcollation"] = index.Columns.Select(column => CollationOf(objects.Types.Of(column.Type))),
        ["indclass"] = new int[index.Columns.Count],
        ["indoption"] = new int[index.Columns.Count],
    };

    private static CatalogRow IndexListing(PgClass index) => new()
    {
        ["schemaname"] = index.Schema.Name,
        ["tablename"] = index.Table!.Name,
        ["indexname"] = index.Name,
        ["indexdef"] = index.IndexDefinition,
    };

    /// <summary>OIDs are unique only within a relation, so a constraint has its index's, and a rule its view's.
    /// </summary>
    private static CatalogRow Constraint(PgClass key) => new()
    {
        ["oid"] = key.Oid,
        ["conname"] = key.Name,
        ["connamespace"] = key.Schema.Oid,
        ["contype"] = "p",
        ["convalidated"] = true,
        ["conrelid"] = key.Table!.Oid,
        ["conindid"] = key.Oid,
        ["confupdtype"] = " ",
        ["confdeltype"] = " ",
        ["confmatchtype"] = " ",
        ["conislocal"] = true,
        ["connoinherit"] = true,
        ["conkey"] = key.Positions,
    };

    private static CatalogRow Rule(PgClass view) => new()
    {
        ["oid"] = view.Oid,
        ["rulename"] = "_RETURN",
        ["ev_class"] = view.Oid,
        ["ev_type"] = "1",
        ["ev_enabled"] = "O",
        ["is_instead"] = true,
    };

    private static CatalogRow Dependency(PgClass view, PgClass on, string kind) => new()
    {
        ["classid"] = SystemRelation.OidOf("pg_rewrite"),
        ["objid"] = view.Oid,
        ["refclassid"] = SystemRelation.OidOf("pg_class"),
        ["refobjid"] = on.Oid,
        ["deptype"] = kind,
    };

    private static CatalogRow Description(PgClass relation) => new()
    {
        ["objoid"] = relation.Oid,
        ["classoid"] = SystemRelation.OidOf("pg_class"),
        ["description"] = relation.Description,
    };

    private static CatalogRow View(PgClass view) => new()
    {
        ["schemaname"] = view.Schema.Name,
        ["viewname"] = view.Name,
        ["viewowner"] = view.Owner.Name,
        ["definition"] = view.Definition,
    };

    /// <summary>No statistics are kept, so the counts are NULL.</summary>
    private static CatalogRow Statistics(PgClass table) =>
        new() { ["relid"] = table.Oid, ["schemaname"] = table.Schema.Name, ["relname"] = table.Name };

    private static CatalogRow Namespace(NamedOid schema, NamedOid owner) =>
        new() { ["oid"] = schema.Oid, ["nspname"] = schema.Name, ["nspowner"] = owner.Oid };

    private static CatalogRow Role(NamedOid role) => new()
    {
        ["oid"] = role.Oid,
        ["rolname"] = role.Name,
        ["rolsuper"] = false,
        ["rolinherit"] = true,
        ["rolcreaterole"] = false,
        ["rolcreatedb"] = false,
        ["rolcanlogin"] = true,
        ["rolreplication"] = false,
        ["rolbypassrls"] = false,
        ["rolconnlimit"] = -1,
    };

    private static CatalogRow User(NamedOid role) => new()
    {
        ["usesysid"] = role.Oid,
        ["usename"] = role.Name,
        ["usecreatedb"] = false,
        ["usesuper"] = false,
        ["userepl"] = false,
        ["usebypassrls"] = false,
    };

    private static CatalogRow Procedure(NamedOid procedure) => new()
    {
        ["oid"] = procedure.Oid,
        ["proname"] = procedure.Name,
        ["pronamespace"] = CatalogObjects.Catalog.Oid,
        ["proowner"] = ServerOid,
        ["prolang"] = InternalLanguage,
        ["prokind"] = "f",
        ["provolatile"] = "s",
        ["proparallel"] = "s",
        ["prosrc"] = procedure.Name,
    };

    private static CatalogRow Database() => new()
    {
        ["oid"] = DatabaseOid,
        ["datname"] = PgConnection.Database,
        ["datdba"] = ServerOid,
        ["encoding"] = Utf8,
        ["datlocprovider"] = "c",
        ["datallowconn"] = true,
        ["datconnlimit"] = -1,
        ["dattablespace"] = DefaultTablespace,
        ["datcollate"] = "C",
        ["datctype"] = "C",
    };

    private static CatalogRow AccessMethod(int oid, string name, string type) =>
        new() { ["oid"] = oid, ["amname"] = name, ["amtype"] = type };

    private static CatalogRow Collation(int oid, string name, string provider) => new()
    {
        ["oid"] = oid,
        ["collname"] = name,
        ["collnamespace"] = CatalogObjects.Catalog.Oid,
        ["collowner"] = ServerOid,
        ["collprovider"] = provider,
        ["collisdeterministic"] = true,
        ["collencoding"] = -1,
    };

    private IEnumerable<PgClass> OfKind(string kind) => objects.Relations.Where(it => it.Kind == kind);

    private CatalogRow Class(PgClass relation) => new()
    {
        ["oid"] = relation.Oid,
        ["relname"] = relation.Name,
        ["relnamespace"] = relation.Schema.Oid,
        ["relowner"] = relation.Owner.Oid,
        ["relkind"] = relation.Kind,
        ["relam"] = relation.Kind == "i" ? Btree : 0,
        ["relnatts"] = relation.Columns.Count,
        ["relhasindex"] = Indexed.Contains(relation.Oid),
        ["relhasrules"] = relation.Kind is "v" or "m",
        ["relpersistence"] = "p",
        ["relispopulated"] = true,
        ["relreplident"] = relation.Kind is "r" or "m" ? "d" : "n",
        ["reltuples"] = -1.0,
    };

    private IEnumerable<CatalogRow> Dependencies()
    {
        // dbt takes the dependents of a model for dropped once it has replaced that. Those of a source's view stay.
        var byName = objects.Relations.Where(it => it.Entry is not null).ToDictionary(it => it.Entry!.Name);
        foreach (var (entry, _) in objects.Visible.Objects.Where(it => it.Relation.IsViewOfSource))
            byName.Remove(entry.Name);
        return Views.SelectMany(view => view.Uses.Where(byName.ContainsKey)
            .Select(name => Dependency(view, byName[name], "n")).Prepend(Dependency(view, view, "i")));
    }

    private CatalogRow Table(PgClass table) => new()
    {
        ["schemaname"] = table.Schema.Name,
        ["tablename"] = table.Name,
        ["tableowner"] = table.Owner.Name,
        ["hasindexes"] = Indexed.Contains(table.Oid),
        ["hasrules"] = false,
        ["hastriggers"] = false,
        ["rowsecurity"] = false,
    };

    private CatalogRow MaterializedView(PgClass view) => new()
    {
        ["schemaname"] = view.Schema.Name,
        ["matviewname"] = view.Name,
        ["matviewowner"] = view.Owner.Name,
        ["hasindexes"] = Indexed.Contains(view.Oid),
        ["ispopulated"] = true,
        ["definition"] = view.Definition,
    };

    private CatalogRow Setting(string name, string value) => new()
    {
        ["name"] = name,
        ["setting"] = value,
        ["reset_val"] = settings.InitialValue(name),
        ["context"] = "user",
        ["vartype"] = "string",
        ["source"] = value == settings.InitialValue(name) ? "default" : "session",
        ["pending_restart"] = false,
    };
}
