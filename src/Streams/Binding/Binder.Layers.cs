using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Binding;

// Views, WITH queries and functions, whose definitions are bound where they are used.
public sealed partial class Binder
{
    private readonly Dictionary<(Query Query, Emission Emit), SharedRows> _sharedViews = [];
    private readonly Dictionary<Definitions, SharedRows> _sharedQueries = new(ReferenceEqualityComparer.Instance);
    private int _layer;

    private static Scope Called(Scope scope, string table) =>
        scope with { Columns = [.. scope.Columns.Select(column => column with { Table = table })] };

    private Relation? LookUp(Name name)
    {
        _isLookingUp = true;
        try
        {
            var relation = _context.Find(name);
            _isLookingUp = false;
            return relation;
        }
        catch (SqlException e) when (e.At.Line > 0 && e.At != name.At && e.Leave($"view \"{name}\""))
        {
            throw;
        }
    }

    private Scope BindView(Relation relation, CreateView view, string table)
    {
        var rows = Once(_sharedViews, (view.Query, _emit),
            () => Inside($"view \"{relation.Name}\"", () => BindSubselect(view.Query, table)));
        return Renamed(Called(rows, table), view.Columns);
    }

    private Scope BindNamed(Definitions named)
    {
        var name = named.Query.Name.Text;
        if (_working.TryGetValue(named, out var working))
            return Scope.Of(working, name);
        return Once(_sharedQueries, named, () => InLayer(() =>
            named.Query.IsRecursive ? BindRecursive(named) : BindSubselect(named.Query.Query, name)));
    }

    private Scope Once<TKey>(Dictionary<TKey, SharedRows> known, TKey key, Func<Scope> bind)
        where TKey : notnull
    {
        if (known.TryGetValue(key, out var shared) && (shared.KeepsOrder || !_keepsOrder))
            return shared.Scope;
        var scope = bind();
        if (!_approach.Shares || scope.Node.IsCorrelated)
            return scope;
        known[key] = shared = new SharedRows(scope with { Node = new SharedNode(scope.Node) }, _keepsOrder);
        return shared.Scope;
    }

    /// <summary>Binds a part of another statement's text. An error says where in that text it is.</summary>
    private T Inside<T>(string definition, Func<T> bind)
    {
        try
        {
            return InLayer(bind);
        }
        catch (SqlException e) when (e.Leave(definition))
        {
            throw;
        }
    }

    private T InLayer<T>(Func<T> bind)
    {
        var depth = _depth;
        var inlined = _inlined;
        _inlined = [];
        _depth = 0;
        var result = Layers.Enter(_layer++, bind);
        _layer--;
        _depth = depth;
        _inlined = inlined;
        return result;
    }

    private sealed record SharedRows(Scope Scope, bool KeepsOrder);
}
