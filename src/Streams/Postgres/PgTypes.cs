using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Millrace.Base.Config;
using Millrace.Schemas.Tables;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>
/// The types that clients see with one catalog. Immutable and thread-safe.
/// 1. A type's OID follows from its name, because drivers load the types once and then use them on every node.
/// 2. A name has one type. Values that the type of their name cannot hold are described by their kind, such as text.
/// </summary>
internal sealed class PgTypes
{
    /// <summary>Above the OIDs of <see cref="CatalogObjects"/>.</summary>
    private const int FirstOid = 0x5000_0000;

    private static readonly ConditionalWeakTable<Catalog, PgTypes> ByCatalog = [];

    private readonly Dictionary<long, PgType> _byOid = [];
    private readonly Dictionary<TypeName, PgType> _byName = [];
    private readonly ConcurrentDictionary<string, int> _relationOids = [];
    private readonly Catalog _catalog;

    private PgTypes(Catalog catalog, Compatibility server)
    {
        _catalog = catalog;
        var sources = catalog.SourceNames.Select(name => catalog.Entries[name])
            .Where(source => source.OwnDefaults().ShowsSourceTypes).ToList();
        if (sources.Count == 0 && !server.ShowsSourceTypes)
            return;
        foreach (var type in PgType.HeldAsText)
            Add(type);
        var columns = catalog.Entries.Values.SelectMany(
            table => table.Table?.Columns ?? [], (table, column) => (table.Input, column))
            .ToLookup(it => it.Input, it => it.column);
        AddCitext(sources.SelectMany(source => columns[source.Name]));
        foreach (var entry in catalog.Entries.Values.Where(it => it.Kind == ObjectKind.Type && server.ShowsSourceTypes))
            AddNamed(new(SchemaNames.Public, entry.Name), catalog.Context.FindType(entry.Name)!, 'e', entry.Name);
        foreach (var source in sources)
            AddTypesOf(source, columns[source.Name]);
    }

    /// <summary>Only the types that the port has with every value of compatibility.</summary>
    public static PgTypes Basic { get; } = new(Catalog.Empty, Compatibility.Current);

    public IEnumerable<PgType> All => PgType.All.Concat(_byOid.Values);

    public static PgTypes Of(Catalog catalog, Compatibility server) =>
        catalog == Catalog.Empty ? new(catalog, server) : ByCatalog.GetOrAdd(catalog, it => new(it, server));

    public PgType? Find(long oid) => _byOid.GetValueOrDefault(oid) ?? PgType.Find(oid);

    /// <summary>The type that a client declares for a parameter; null if the server is to infer it.</summary>
    public PgType? OfParameter(int oid) => oid is 0 or PgType.UnknownOid ? null : Find(oid)
        ?? throw SqlException.Unsupported($"the parameter type with OID {(uint)oid}", hint: "Send the value as text.");

    /// <summary>The type of a relation's column.</summary>
    public PgType Of(SqlType type)
    {
        if (type is { Kind: TypeKind.Array, Element: { } element } && Declared(element) is { } ofElement)
            return _byOid[ofElement.ArrayOid];
        return Declared(type) ?? PgType.Of(type);
    }

    /// <summary>As in PostgreSQL, a result or an inferred parameter has a domain's base type.</summary>
    public PgType OfValue(SqlType type) => Of(type).Underlying;

    /// <summary>The OID of the relation that a result's column comes from; 0 if there is none.</summary>
    public int OidOf(ColumnOrigin? origin) => origin is null ? 0 : _relationOids.GetOrAdd(
        origin.Relation, name => _catalog.Find(name) is { } entry ? (int)CatalogObjects.OidOf(entry.Id) : 0);

    private static bool Holds(SqlType known, SqlType type) => known.Kind == type.Kind
        && known.OtherName == type.OtherName && (known == SqlType.Citext) == (type == SqlType.Citext)
        && (known.Labels is null ? type.Labels is null : Enums.Includes(known, type));

    private PgType? Declared(SqlType type)
    {
        var name = type is { Labels: not null, Name: { } own } ? new TypeName(SchemaNames.Public, own) : type.Declared;
        return name is not null && _byName.TryGetValue(name, out var known) && Holds(known.Type, type) ? known : null;
    }

    private void AddCitext(IEnumerable<ColumnFacts> columns)
    {
        var written = columns.Select(column => column.Type.TrimEnd('[', ']'))
            .FirstOrDefault(type => type.EndsWith(".citext", StringComparison.Ordinal));
        var schema = Identifiers.Split(written ?? "")?[0] ?? SchemaNames.Public;
        var name = TypeName.Citext with { Schema = schema };
        AddNamed(name, SqlType.Citext.AsDeclared(), 'b', owner: null);
        _byName[TypeName.Citext] = _byName[name];
    }

    /// <summary>A database lists a domain after its base type. A table can know a newer enum than that list.</summary>
    private void AddTypesOf(CatalogEntry source, IEnumerable<ColumnFacts> columns)
    {
        var all = columns.Select(column => column.Enum).OfType<NamedType>().Concat(source.Capture!.Facts?.Types ?? []);
        foreach (var named in all.DistinctBy(it => (it.Schema, it.Name)))
        {
            var name = new TypeName(named.Schema, named.Name);
            var written = named.BaseType ?? $"{SqlType.Quote(named.Schema)}.{SqlType.Quote(named.Name)}";
            if (SourceTypes.TryResolve(source, written) is not { Kind: < TypeKind.Array } type)
                continue;
            if (named.BaseType is not null)
                AddNamed(name, type with { Declared = name }, 'd', source.Name, Of(type));
            else if (type.Labels is not null)
                AddNamed(name, type, 'e', source.Name);
        }
    }

    private void AddNamed(TypeName name, SqlType type, char kind, string? owner, PgType? of = null)
    {
        const short EnumLength = 4;
        if (_byName.ContainsKey(name))
            return;
        var hash = SHA256.HashData(System.Text.Encoding.UTF8.GetBytes($"{name.Schema}\0{name.Name}"));
        var oid = FirstOid + (2 * (int)(BinaryPrimitives.ReadUInt32BigEndian(hash) >> 4));
        while (_byOid.ContainsKey(oid))
            oid += 2;
        Add(new PgType(oid, name.Name, type, kind == 'e' ? EnumLength : of?.Length ?? -1, oid + 1)
        {
            Schema = name.Schema,
            Kind = kind,
            Base = of,
            Owner = owner,
        });
    }

    private void Add(PgType type)
    {
        _byName[new(type.Schema, type.Name)] = _byOid[type.Oid] = type;
        _byOid[type.ArrayOid] = type.ArrayType();
    }
}
