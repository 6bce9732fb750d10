using Millrace.Client.Consuming;
using Millrace.Schemas.Display;
using Millrace.Schemas.Lookup;
using Millrace.Schemas.Serdes;

namespace Millrace.Admin.Records;

/// <summary>
/// Decodes keys and values written by Confluent's serializers, using a schema registry. The registry client is loaded
/// on the first such record. Thread-safe.
/// </summary>
public sealed class RecordSchemas : IDisposable
{
    private const string Prefix = "schema.registry.";
    private readonly IReadOnlyDictionary<string, string> _properties;
    private readonly Lazy<RecordDisplay> _registry;

    /// <param name="properties">Client settings. Only the schema.registry.* entries are used.</param>
    internal RecordSchemas(IReadOnlyDictionary<string, string> properties)
    {
        _properties = properties;
        _registry = new(() => new RecordDisplay(new RegistrySource(Settings, Own)));
    }

    /// <summary>Opens the cluster's own registry; null if there is none.</summary>
    public Func<ISchemaRegistry>? Own { get; set; }

    private Dictionary<string, string> Settings => _properties
        .Where(it => it.Value.Length > 0 && it.Key.StartsWith(Prefix, StringComparison.Ordinal)).ToDictionary();

    /// <summary>Returns a warning for each given setting of a registry's client that has no effect.</summary>
    public IEnumerable<string> Warnings() =>
        from key in _properties.Where(it => it.Value.Length > 0).Select(it => it.Key).Order(StringComparer.Ordinal)
        let reason = key.Split('.') switch
        {
            ["basic" or "bearer", "auth", ..] => $"write it as {Prefix}{key}",
            ["schema", "registry", "request", "timeout", "ms"] => null, // It limits the cluster's own registry too.
            ["schema", "registry", ..] => RegistryHttp.WhyIdle(key, Settings),
            _ => null,
        }
        where reason is not null
        select $"{key}: no effect, {reason}";

    /// <summary>Opens the registry at schema.registry.url, or else the cluster's own; null if there is neither.
    /// </summary>
    public ISchemaRegistry? OpenRegistry() => SchemaRegistries.Open(Settings, Own);

    /// <summary>Returns the record with its key and value as JSON, or with the decoding error.</summary>
    public async ValueTask<ReadRecord> OpenAsync(
        string topic, ReadRecord record, CancellationToken cancellation = default)
    {
        var (keyId, valueId) = (Header(record, WireFrame.KeyHeader), Header(record, WireFrame.ValueHeader));
        if ((!IsWritten(record.Key, keyId) && !IsWritten(record.Value, valueId))
            || InternalRecords.Has(topic))
            return record;
        var key = await OpenAsync($"{topic}-key", record.Key, keyId, cancellation);
        var value = await OpenAsync($"{topic}-value", record.Value, valueId, cancellation);
        var problem = value.Problem is null ? key.Problem is null ? null : $"the key {key.Problem}"
            : $"the value {value.Problem}";
        return record with
        {
            KeyJson = key.Json,
            ValueJson = value.Json,
            ValueWithSchema = value.Json is null ? null
                : () => _registry.Value.WithSchema($"{topic}-value", record.Value!, valueId),
            KeySchema = key.Schema,
            ValueSchema = value.Schema,
            DecodeError = problem is null ? null : $"{topic}-{record.Partition}, offset {record.Offset}: {problem}",
        };
    }

    public void Dispose()
    {
        if (_registry.IsValueCreated)
            _registry.Value.Dispose();
    }

    private async ValueTask<(byte[]? Json, string? Schema, string? Problem)> OpenAsync(
        string subject, byte[]? bytes, byte[]? id, CancellationToken cancellation)
    {
        if (!IsWritten(bytes, id))
            return default;
        var (json, schema, problem) = await _registry.Value.OpenAsync(subject, bytes!, id, cancellation);
        return (json, schema, bytes!.Length == sizeof(long) && id is null ? null : problem); // it may be a number
    }

    /// <summary>Returns whether the bytes start with a zero and a schema id, or a header carries the id.</summary>
    private static bool IsWritten(byte[]? bytes, byte[]? id) =>
        bytes is not null && (id is not null || bytes is [0, _, _, _, _, _, ..]);

    private static byte[]? Header(ReadRecord record, string name)
    {
        for (var i = 0; i < record.Headers.Count; i++)
        {
            if (record.Headers[i].Key == name)
                return record.Headers[i].Value;
        }

        return null;
    }
}
