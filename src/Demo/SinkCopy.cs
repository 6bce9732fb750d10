using System.Text.Json;
using Millrace.Demo.Services;

namespace Millrace.Demo;

/// <summary>A copy of some tables that a sink fills, in a server of the demo's own.</summary>
internal abstract class SinkCopy : IDisposable
{
    /// <summary>The connector's name.</summary>
    public abstract string Name { get; }

    /// <summary>The kind of server.</summary>
    public abstract string Target { get; }

    /// <summary>Where the copy is, and how to look at it.</summary>
    public abstract string Description { get; }

    public abstract string[] Tables { get; }

    /// <summary>The sum of the sink's committed offsets.</summary>
    public long Position { get; set; }

    /// <summary>Reads a table's copy without Millrace: the text of each row by its key, as its view makes them.
    /// </summary>
    public abstract Task<Dictionary<string, string>> ReadAsync(string table, CancellationToken cancelled);

    public virtual void ThrowIfFailed()
    {
    }

    public virtual void Dispose()
    {
    }

    protected static Dictionary<string, string> Rows(string table, IEnumerable<JsonElement> documents) =>
        documents.ToDictionary(
            row => $"{row.GetProperty("id")}", row => ServiceNames.ViewOf(table).Project(table, row));
}
