using System.Text.Json;

namespace Millrace.Connect.Runtime;

/// <summary>Keeps the connectors that are created at run time across restarts.</summary>
/// <remarks>Every method throws <see cref="IOException"/> if the storage is unavailable.</remarks>
public interface IConnectorStore
{
    Task<Dictionary<string, StoredConnector>> ReadAsync(CancellationToken cancellation);

    Task WriteAsync(string name, StoredConnector connector);

    Task WriteAsync(string name, TargetState target);

    /// <summary>Writes captures' records and some connectors, so that a crash leaves all of them or none.</summary>
    /// <param name="connectors">Null deletes a connector.</param>
    Task WriteAsync(
        IReadOnlyDictionary<string, StoredCapture> records, IReadOnlyDictionary<string, StoredConnector?> connectors);

    Task DeleteAsync(string name);
}

/// <summary>A connector as it is stored.</summary>
/// <param name="Properties">The properties as given, references unresolved.</param>
/// <param name="Target">The target state: started, paused or stopped.</param>
public sealed record StoredConnector(IReadOnlyDictionary<string, string> Properties, TargetState Target)
{
    /// <summary>Kafka's clients send at most 1,000,000 bytes in a record, with its key and framing.</summary>
    public const int MaxBytes = 990_000;

    /// <summary>The member that marks the records of versions that resolve references.</summary>
    public const string ResolvesReferences = "references";

    /// <summary>It was stored by a version that took references to secrets as plain text.</summary>
    public bool IsFromOlderVersion { get; init; }

    /// <summary>Set if its secrets cannot be decrypted, so that the properties have them masked.</summary>
    public MissingKey? Unreadable { get; init; }

    /// <summary>Set if it is a capture that has a record.</summary>
    public StoredCapture? Record { get; init; }

    /// <summary>The value of the connector's record, in Kafka Connect's format.</summary>
    public byte[] ToJson() => JsonSerializer.SerializeToUtf8Bytes(
        new Dictionary<string, object> { ["properties"] = Properties, [ResolvesReferences] = true });
}

/// <param name="Id">The id of the key that encrypted a connector's secrets.</param>
/// <param name="Message">Names the connector, the key and the remedies.</param>
public sealed record MissingKey(string Id, string Message);
