using System.Buffers.Binary;
using System.Security.Cryptography;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Postgres;

/// <summary>A schema or a role.</summary>
internal sealed record NamedOid(long Oid, string Name);

/// <summary>What pg_class lists: a table, a view or an index.</summary>
/// <param name="Kind">As in pg_class.relkind.</param>
internal sealed record PgClass(
    long Oid, NamedOid Schema, string Name, string Kind, NamedOid Owner, IReadOnlyList<Column> Columns)
{
    /// <summary>Null for an index and for a system relation.</summary>
    public CatalogEntry? Entry { get; init; }

    public string? Description { get; init; }

    /// <summary>The catalog's names of the relations that a view reads.</summary>
    public IReadOnlyList<string> Uses { get; init; } = [];

    /// <summary>The relation of an index.</summary>
    public PgClass? Table { get; init; }

    /// <summary>Whether an index stands for the key of its relation's records.</summary>
    public bool IsKey { get; init; }

    /// <summary>Where an index's columns are in its relation, from 1.</summary>
    public IReadOnlyList<int> Positions { get; init; } = [];

    public string QualifiedName => $"{Identifiers.Quote(Schema.Name)}.{Identifiers.Quote(Name)}";

    public string ColumnList => string.Join(", ", Columns.Select(column => Identifiers.Quote(column.Name)));

    /// <summary>The query of a view, as PostgreSQL frames it.</summary>
    public string? Definition => Kind is "v" or "m" && Entry is not null ? $" {Entry.QueryText()};" : null;

    public string IndexDefinition => $"CREATE {(IsKey ? "UNIQUE " : "")}INDEX {Identifiers.Quote(Name)} ON "
        + $"{Table!.QualifiedName} USING {(IsKey ? "record key" : "btree")} ({ColumnList})";
}

/// <summary>
/// The objects that one user may see, as PostgreSQL's catalog models them. An OID is a hash of its object's id, so it
/// is the same on every node and in every statement: clients pass it from one to the next.
/// </summary>
internal sealed class CatalogObjects
{
    public static readonly NamedOid Server = new(10, PgConnection.Database), Catalog = new(11, SchemaNames.Catalog),
        Public = new(2200, SchemaNames.Public), InformationSchema = new(13_000, SchemaNames.InformationSchema);

    private const long FirstUserOid = 16_384;

    private readonly HashSet<long> _taken = [];
    private readonly Dictionary<string, NamedOid> _roles = new() { [Server.Name] = Server };
    private readonly Dictionary<string, (NamedOid Schema, NamedOid Owner)> _schemas =
        new[] { Catalog, Public, InformationSchema }.ToDictionary(it => it.Name, it => (it, Server));

    private readonly Dictionary<long, PgClass> _byOid;
    private readonly Dictionary<(string Schema, string Name), PgClass> _byName = [];

    public CatalogObjects(VisibleObjects visible, PgTypes types)
    {
        Visible = visible;
        Types = types;
        User = RoleOf(visible.User);
        foreach (var schema in visible.Schemas)
            _schemas[schema.Schema!] = (new NamedOid(NewOid(schema.Id), schema.Schema!), RoleOf(schema.Owner));
        var system = SystemRelation.All.Values.Select(
            it => new PgClass(it.Oid, _schemas[it.Schema].Schema, it.Name, it.Kind, Server, it.Columns));
        var own = visible.Objects.Where(it => it.Relation.Columns.Count > 0)
            .SelectMany(it => ClassesOf(it.Entry, it.Relation));
        Classes = [.. own, .. system];
        _byOid = Classes.ToDictionary(it => it.Oid);
        foreach (var each in Classes.OrderBy(it => it.Table is not null))
            _byName.TryAdd((each.Schema.Name, each.Name), each);
        VisibleTypes = TypesOf(visible);
        foreach (var schema in VisibleTypes.Select(type => type.Schema).Where(it => !_schemas.ContainsKey(it)))
            _schemas[schema] = (new NamedOid(NewOid($"schema {schema}"), schema), Server);
    }

    public VisibleObjects Visible { get; }

    public NamedOid User { get; }

    public PgTypes Types { get; }

    /// <summary>The built-in types, those of the objects that the user sees, and those of their columns.</summary>
    public IReadOnlyList<PgType> VisibleTypes { get; }

    public IReadOnlyList<PgClass> Classes { get; }

    public IEnumerable<PgClass> Relations => Classes.Where(it => it.Table is null);

    public IEnumerable<PgClass> Indexes => Classes.Where(it => it.Table is not null);

    public IEnumerable<PgClass> Keys => Classes.Where(it => it.IsKey);

    public IEnumerable<(NamedOid Schema, NamedOid Owner)> Schemas => _schemas.Values;

    /// <summary>The user, and the owners of what the user sees.</summary>
    public IEnumerable<NamedOid> Roles => _roles.Values;

    /// <summary>The OID of an object, unless an earlier one has the same hash.</summary>
    public static long OidOf(string id) => FirstUserOid
        + (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(System.Text.Encoding.UTF8.GetBytes(id))) >> 2);

    public NamedOid SchemaOf(PgType type) => _schemas[type.Schema].Schema;

    public PgType? TypeOf(long oid) => VisibleTypes.FirstOrDefault(type => type.Oid == oid);

    /// <param name="schema">Null to follow the search path.</param>
    public PgType? TypeOf(string? schema, string name) => SchemasOf(schema)
        .SelectMany(each => VisibleTypes.Where(type => type.Schema == each && type.Name == name)).FirstOrDefault();

    /// <summary>The name that format_type returns.</summary>
    /// <param name="modifier">Null if it is not known, and negative if there is none.</param>
    public string Format(PgType type, int? modifier) => type switch
    {
        { Schema: SchemaNames.Catalog } => type.Format(modifier),
        { Element: { } element } => $"{Format(element, modifier)}[]",
        _ when IsOnPath(type) => Identifiers.Quote(type.Name),
        _ => $"{Identifiers.Quote(type.Schema)}.{Identifiers.Quote(type.Name)}",
    };

    public bool IsOnPath(PgType type) => TypeOf(null, type.Name)?.Oid == type.Oid;

    public PgClass? ClassOf(long oid) => _byOid.GetValueOrDefault(oid);

    /// <param name="schema">Null to follow the search path.</param>
    public PgClass? ClassOf(string? schema, string name) => SchemasOf(schema)
        .Select(it => _byName.GetValueOrDefault((it, name))).FirstOrDefault(it => it is not null);

    /// <summary>Whether a name without a schema finds it.</summary>
    public bool IsOnPath(PgClass relation) => ClassOf(null, relation.Name)?.Oid == relation.Oid;

    private IEnumerable<string> SchemasOf(string? written) =>
        written is null ? Visible.SearchPath.Prepend(SchemaNames.Catalog) : [written];

    private List<PgType> TypesOf(VisibleObjects visible)
    {
        var owners = visible.Objects.Select(it => it.Entry.Name).ToHashSet();
        var used = new HashSet<int>();
        foreach (var column in visible.Objects.SelectMany(it => it.Relation.Columns))
        {
            for (var type = Types.Of(column.Type); type is not null; type = type.Element ?? type.Base)
                used.UnionWith([type.Oid, type.ArrayOid]);
        }
        return [.. Types.All.Where(it => it.Owner is null || owners.Contains(it.Owner) || used.Contains(it.Oid))];
    }

    private IEnumerable<PgClass> ClassesOf(CatalogEntry entry, Relation relation)
    {
        var kind = entry.Kind switch { ObjectKind.View => "v", ObjectKind.MaterializedView => "m", _ => "r" };
        var schema = _schemas[entry.Schema ?? SchemaNames.Public].Schema;
        var table = new PgClass(NewOid(entry.Id), schema, entry.LocalName, kind, RoleOf(entry.Owner), relation.Columns)
        {
            Entry = entry,
            Uses = relation.Uses,
            Description = relation.Topic is null ? null
                : $"{(entry.Kind == ObjectKind.Stream ? "stream on " : "")}topic {relation.Topic}",
        };
        yield return table;
        if (relation is { HasCopies: false, Key: [_, ..] key })
            yield return IndexOf(table, $"{table.Name}_pkey", key) with { IsKey = true };
        var names = relation.Columns.Select(column => column.Name).ToList();
        foreach (var index in (entry.Indexes ?? []).Where(it => it.Columns.All(names.Contains)))
            yield return IndexOf(table, index.Name, [.. index.Columns.Select(name => names.IndexOf(name))]);
    }

    private PgClass IndexOf(PgClass table, string name, IReadOnlyList<int> columns) => new(
        NewOid($"{table.Entry!.Id} {name}"), table.Schema, name, "i", table.Owner,
        [.. columns.Select(index => new Column(table.Columns[index].Name, table.Columns[index].Type))])
    {
        Table = table,
        Positions = [.. columns.Select(index => index + 1)],
    };

    private NamedOid RoleOf(string? name)
    {
        if (!_roles.TryGetValue(name ??= Server.Name, out var role))
            _roles[name] = role = new NamedOid(NewOid($"role {name}"), name);
        return role;
    }

    private long NewOid(string id)
    {
        var oid = OidOf(id);
        while (!_taken.Add(oid))
            oid++;
        return oid;
    }
}
