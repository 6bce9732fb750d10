using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using Millrace.Client.Consuming;
using Millrace.Client.Producing;

namespace Millrace.Connect.Runtime.Cluster;

/// <summary>The state or the definition of one stored connector, as a record of the workers' topic.</summary>
/// <param name="Epoch">The ownership under which it is written.</param>
internal sealed record ConnectorEntry(long Epoch, string Name)
{
    public ConnectorReport? State { get; init; }

    /// <summary>The connector's properties, with passwords masked.</summary>
    public IReadOnlyDictionary<string, string>? Properties { get; init; }

    public StoredCapture? Record { get; init; }
}

/// <summary>
/// The owner's report of the stored connectors as a compacted table, so that no record holds all of them and a change
/// writes only what differs. Thread-safe.
/// 1. Entries take effect together, with the next heartbeat of their epoch.
/// 2. A key has its epoch, so a former owner can neither replace nor delete the entries of a later one.
/// </summary>
internal sealed class ConnectorEntries(JsonSerializerOptions json)
{
    private const string KeyPrefix = "Entry/";

    private readonly ConcurrentDictionary<string, (ConnectorEntry Entry, byte[] Value)> _stored = [];

    public PlainRecord Encode(ConnectorEntry entry)
    {
        var key = $"{KeyPrefix}{entry.Epoch}/{(entry.State is null ? "definition" : "state")}/{entry.Name}";
        return new(Encoding.UTF8.GetBytes(key), JsonSerializer.SerializeToUtf8Bytes(entry, json));
    }

    /// <summary>Returns false if the record is no entry.</summary>
    public bool TryApply(ReadRecord record)
    {
        var key = Encoding.UTF8.GetString(record.Key ?? []);
        if (!key.StartsWith(KeyPrefix, StringComparison.Ordinal))
            return false;
        if (Parse(record.Value) is { Name: not null } entry)
            _stored[key] = (entry, record.Value!);
        else
            _stored.TryRemove(key, out _);
        return true;
    }

    /// <summary>Gives a heartbeat the report that the entries of its epoch make.</summary>
    public WorkerMessage Fill(WorkerMessage heartbeat)
    {
        var entries = _stored.Values.Select(stored => stored.Entry)
            .Where(entry => entry.Epoch == heartbeat.Ownership?.Epoch)
            .OrderBy(entry => entry.Name, StringComparer.Ordinal).ToList();
        return heartbeat with
        {
            States = [.. entries.Select(entry => entry.State).OfType<ConnectorReport>()],
            Properties = entries.Where(it => it.Properties is not null)
                .ToDictionary(it => it.Name, it => it.Properties!),
            Records = entries.Where(it => it.Record is not null).ToDictionary(it => it.Name, it => it.Record!),
        };
    }

    /// <summary>The records after which the topic has these entries, and no other of this or an earlier epoch.
    /// </summary>
    public List<PlainRecord> ChangesTo(long epoch, IEnumerable<PlainRecord> wanted)
    {
        List<PlainRecord> changes = [];
        var obsolete = _stored.Where(it => it.Value.Entry.Epoch <= epoch).Select(it => it.Key).ToHashSet();
        foreach (var record in wanted)
        {
            var key = Encoding.UTF8.GetString(record.Key!);
            obsolete.Remove(key);
            if (!_stored.TryGetValue(key, out var stored) || !stored.Value.AsSpan().SequenceEqual(record.Value))
                changes.Add(record);
        }

        changes.AddRange(obsolete.Select(key => new PlainRecord(Encoding.UTF8.GetBytes(key), null)));
        return changes;
    }

    private ConnectorEntry? Parse(byte[]? value)
    {
        try
        {
            return value is null or [] ? null : JsonSerializer.Deserialize<ConnectorEntry>(value, json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
