using Millrace.Base.Config;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Catalogs;

/// <summary>The column of the table of defaults that a source or a view keeps from its creation. No I/O.</summary>
internal static class ObjectDefaults
{
    /// <summary>Whether the object is of a kind that has defaults of its own.</summary>
    public static bool KeepsDefaults(this CatalogEntry entry) =>
        entry is { Kind: ObjectKind.View or ObjectKind.MaterializedView } or { Capture: not null };

    public static Compatibility DefaultsOn(this CatalogEntry entry, Compatibility server) =>
        entry is { Compatibility: null, Capture.HasFlatNames: true } // Release 0.6.0 stored only this effect.
            ? Compatibility.Columns.Last(it => !it.KeepsSourceSchemas) : server.OfObject(entry.Compatibility);

    /// <summary>For the rows of release 0.7.0 and later, which an object never takes from its server.</summary>
    public static Compatibility OwnDefaults(this CatalogEntry entry) => entry.DefaultsOn(Compatibility.Current);

    public static CatalogEntry WithDefaults(this CatalogEntry entry, Compatibility defaults, Compatibility server) =>
        entry with { Compatibility = server.NameToStore(defaults.Column.Name) };

    /// <summary>What SHOW CREATE must add to the object's statement; null for nothing.</summary>
    public static Compatibility? ShownDefaults(this CatalogEntry entry, Compatibility server)
    {
        var defaults = entry.DefaultsOn(server);
        return entry.KeepsDefaults() && (server.ShowCreateNamesDefaults || defaults.Column != server.Column)
            ? defaults : null;
    }
}
