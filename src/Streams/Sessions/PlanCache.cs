using Millrace.Streams.Catalogs;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Sessions;

/// <summary>A session's plans by the shapes of their statements, for one catalog and the same settings.</summary>
internal sealed class PlanCache
{
    private const int MaxPlans = 128, MaxTextLength = 16 << 10;

    private readonly Dictionary<string, Slot> _slots = [];
    private (Catalog? Catalog, IReadOnlyList<string> Path, string Zone) _for = (null, [], "");

    public static bool Accepts(Statement statement) =>
        statement is SelectStatement { IsKsql: false, Origin: null, Text.Length: > 0 and <= MaxTextLength };

    /// <summary>Null for a shape that has not read a source since the last change.</summary>
    public Slot? Find(string shape, Catalog catalog, IReadOnlyList<string> searchPath, string zone)
    {
        if (catalog != _for.Catalog || zone != _for.Zone || !searchPath.SequenceEqual(_for.Path))
            _slots.Clear();
        _for = (catalog, searchPath, zone);
        return _slots.GetValueOrDefault(shape);
    }

    public void Add(string shape)
    {
        if (_slots.Count >= MaxPlans)
            _slots.Clear();
        _slots[shape] = new Slot();
    }

    internal sealed class Slot
    {
        /// <summary>Null until the shape has come a second time.</summary>
        public CachedPlan? Plan { get; set; }

        /// <summary>Whether it can be planned only with its values or with the connection's functions.</summary>
        public bool IsRefused { get; set; }
    }
}
