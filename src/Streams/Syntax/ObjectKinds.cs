namespace Millrace.Streams.Syntax;

internal static class ObjectKinds
{
    /// <summary>The kind as statements name it.</summary>
    public static string Keywords(this ObjectKind kind) =>
        kind == ObjectKind.MaterializedView ? "MATERIALIZED VIEW" : kind.ToString().ToUpperInvariant();
}
