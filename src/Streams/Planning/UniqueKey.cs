namespace Millrace.Streams.Planning;

/// <summary>A unique constraint of a database's table.</summary>
/// <param name="Nullable">The columns that can be NULL. Rows with a NULL there may repeat the key.</param>
public sealed record UniqueKey(IReadOnlyList<string> Columns, IReadOnlyList<string> Nullable)
{
    public bool Equals(UniqueKey? other) =>
        other is not null && Columns.SequenceEqual(other.Columns) && Nullable.SequenceEqual(other.Nullable);

    public override int GetHashCode() => Columns.Count;
}
