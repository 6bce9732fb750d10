using Millrace.Streams.Expressions;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>
/// The relations, types and functions of pg_catalog and information_schema for one statement.
/// Finding out what a user may see takes a request for each topic, and the binder cannot wait. So the first use of the
/// objects ends the binding, and <see cref="BindAsync"/> loads them and starts again. Nothing has run by then.
/// </summary>
internal sealed partial class PgCatalog(PgSettings settings, int processId) : ISystemCatalog
{
    private readonly Dictionary<string, Relation> _relations = [];
    private CatalogObjects? _objects;
    private SqlException? _interruption;
    private bool _needsPrivileges;
    private bool _isBound;

    private CatalogObjects Objects => _objects ?? throw Interrupt();

    private ObjectIdentifiers Names => new(Objects);

    /// <summary>Describes or starts a statement with this catalog.</summary>
    public async Task<T> BindAsync<T>(SqlSession session, Func<Task<T>> bind, CancellationToken cancellation)
    {
        session.SystemCatalog = this;
        session.SearchPath = settings.SearchPath;
        session.TimeZone = settings.ChosenZone;
        session.RequiresOneMoment = settings.RequiresOneMoment;
        while (true)
        {
            try
            {
                var result = await bind();
                _isBound = true;
                return result;
            }
            catch (SqlException error) when (error == _interruption)
            {
                var visible = await session.VisibleAsync(_needsPrivileges, cancellation);
                _objects = new CatalogObjects(visible, PgTypes.Of(session.Catalog, session.ServerDefaults));
                _relations.Clear();
            }
        }
    }

    public bool Has(string name) => SystemRelation.All.ContainsKey(name);

    public Relation? Find(string name)
    {
        if (!name.Contains('.'))
            name = $"{SchemaNames.Catalog}.{name}";
        if (!SystemRelation.All.TryGetValue(name, out var declared))
            return null;
        if (_relations.TryGetValue(name, out var relation))
            return relation;
        var rows = declared.Schema == SchemaNames.Catalog ? new CatalogRows(Objects, settings).Of(declared.Name)
            : new InformationSchemaRows(Objects, settings.ListsMaterializedViews).Of(declared.Name);
        return _relations[name] = declared.With(rows, Names.Shown);
    }

    public SqlType? FindType(string name) => PgType.Named(name.Trim('"'))?.Type switch
    {
        { } type when SystemTypes.IsIdentifier(type) => Names.Shown(type),
        { Name: not null } type => type,
        _ => null,
    };

    public Expr? Cast(Expr value, SqlType type)
    {
        var isText = value.Type.Kind is TypeKind.Text or TypeKind.Unknown;
        if (isText && SystemTypes.IsIdentifier(type))
            return Names.Lookup(value, type, isRequired: true);
        if (isText && type == SystemTypes.Char)
            return value.Cast(SqlType.Text with { Precision = 1 }).Cast(type);
        if (isText && SystemTypes.IsVector(type))
            return Functions.Call("string_to_array", value, Text(" ")).Cast(type);
        return null;
    }

    private SqlException Interrupt() =>
        _interruption = new SqlException(SqlState.InternalError, "the catalog is not loaded");
}
