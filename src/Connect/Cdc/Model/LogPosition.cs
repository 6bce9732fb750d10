using System.Text.Json;
using System.Text.Json.Nodes;

namespace Millrace.Connect.Cdc.Model;

/// <summary>A place between two transactions in a database's log. Immutable; any thread may use it.</summary>
internal abstract record LogPosition
{
    /// <summary>Debezium's offset fields, and any others that the source needs. Returns a new object.</summary>
    public abstract JsonObject ToJson();

    /// <summary>The text of <see cref="ToJson"/>. A journal stores one for each transaction.</summary>
    public virtual byte[] ToUtf8() => JsonSerializer.SerializeToUtf8Bytes(ToJson());

    /// <summary>Whether every transaction before <paramref name="other"/> is also before this position.</summary>
    public abstract bool Covers(LogPosition other);

    /// <summary>
    /// For a view that knows its transactions, and of its place only an upper bound: whether it has the transaction
    /// that ends at a position. Null for any other view, and if no transaction ends there.
    /// </summary>
    public virtual bool? Sees(LogPosition commit) => null;

    /// <summary>The position in the database's own notation, for messages and the status.</summary>
    public abstract string Describe();

    /// <summary>Bytes of log from here to a later position; null if that is not known.</summary>
    public virtual long? BytesTo(LogPosition later) => null;

    public sealed override string ToString() => Describe();
}
