namespace Millrace.Connect.Sinks;

/// <summary>A reader that can remove the rows which it lists, and for which no record has a key.</summary>
public interface IRowRemover : ISinkReader
{
    /// <summary>From now on it also counts and lists a table whose name does not show that one topic has it.</summary>
    void IncludeNamedTables()
    {
    }

    /// <summary>The rows that <see cref="RemoveAsync"/> would remove, with all of their values, as JSON.</summary>
    Task<List<byte[]>> ReadWholeAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation);

    /// <param name="topic">The topic after transforms.</param>
    /// <param name="keys">Texts of <see cref="ISinkReader.KeysAsync"/>.</param>
    Task RemoveAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation);
}
