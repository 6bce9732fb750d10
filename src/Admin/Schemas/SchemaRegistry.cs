using System.Buffers;
using System.Collections.Concurrent;
using System.Net;
using System.Text.Encodings.Web;
using System.Text.Json;
using Confluent.SchemaRegistry;

namespace Millrace.Admin.Schemas;

/// <summary>
/// The schemas of a registry, each asked for once, for they never change. What it did not give is not asked for again
/// for a while; if it does not answer, nothing is, so that reading goes on. Any thread.
/// </summary>
/// <param name="properties">Those of Confluent's clients that begin with schema.registry.</param>
internal sealed class SchemaRegistry(IReadOnlyDictionary<string, string> properties) : IDisposable
{
    private const int MostUnknown = 100;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan Pause = TimeSpan.FromMinutes(1);

    /// <summary>For what the properties don't say: one attempt, and no longer than anybody waits for it.</summary>
    private static readonly Dictionary<string, string> Hasty = new()
    {
        ["schema.registry.request.timeout.ms"] = $"{Patience.TotalMilliseconds}",
        ["schema.registry.max.retries"] = "1",
    };

    /// <summary>As deep as System.Text.Json reads it again.</summary>
    internal static readonly JsonWriterOptions Form = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        MaxDepth = 64,
    };

    private readonly ConcurrentDictionary<string, Known> _known = new();
    private readonly SemaphoreSlim _turn = new(1);
    private CachedSchemaRegistryClient? _client;
    private Known? _silence;
    private int _unknown;

    private delegate void PayloadWriter(Utf8JsonWriter json, ReadOnlyMemory<byte> payload, IReadOnlyList<int> path);

    /// <summary>JSON with the name of its schema, or why there is none.</summary>
    /// <param name="bytes">A key or value.</param>
    /// <param name="header">The schema's id, where it does not stand before the payload.</param>
    /// <param name="cancellation">Ends the waiting for a schema.</param>
    public async ValueTask<(byte[]? Json, string? Schema, string? Problem)> OpenAsync(
        byte[] bytes, byte[]? header, CancellationToken cancellation)
    {
        var schema = "";
        try
        {
            var id = new SchemaId(SchemaType.Avro);
            id.FromBytes(header ?? bytes);
            schema = id.Guid?.ToString() ?? $"{id.Id}";
            var known = Find(schema) ?? await AskAsync(schema, cancellation);
            return known.Write is null ? (null, null, known.Problem) : (Write(known, bytes, header),
                $"{(known.Type == SchemaType.Json ? "JSON Schema" : known.Type)}, schema {schema}", null);
        }
        catch (Exception malformed) when (!cancellation.IsCancellationRequested)
        {
            return (null, null, $"does not fit its schema {schema}: {malformed.Message}");
        }
    }

    public void Dispose() => _client?.Dispose();

    private static byte[] Write(Known schema, byte[] bytes, byte[]? header)
    {
        var id = new SchemaId(schema.Type); // Protobuf's says too which message of the schema it is
        var behind = id.FromBytes(header ?? bytes);
        var output = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(output, Form))
            schema.Write!(json, header is null ? behind : bytes, id.MessageIndexes);
        return output.WrittenSpan.ToArray();
    }

    private Known? Find(string id) =>
        _known.TryGetValue(id, out var known) && known.IsInForce ? known
            : _silence is { IsInForce: true } ? _silence : null;

    private async Task<Known> AskAsync(string id, CancellationToken cancellation)
    {
        await _turn.WaitAsync(cancellation);
        try
        {
            return Find(id) ?? (_known[id] = await LoadAsync(id).WaitAsync(Patience, cancellation));
        }
        catch (Exception refused) when (!cancellation.IsCancellationRequested)
        {
            var isSilent = refused is SchemaRegistryException answer ? answer.Status != HttpStatusCode.NotFound
                : refused is HttpRequestException or TimeoutException or OperationCanceledException;
            var problem = new Known(default, null,
                $"needs {(isSilent ? "the schema registry" : $"schema {id} of the registry")}: {refused.Message}",
                Environment.TickCount64 + (long)Pause.TotalMilliseconds);
            if (isSilent || ++_unknown % MostUnknown == 0)
                _silence = problem;
            return _known[id] = problem;
        }
        finally
        {
            _turn.Release();
        }
    }

    private async Task<Known> LoadAsync(string id)
    {
        _client ??= new CachedSchemaRegistryClient([.. properties, .. Hasty]);
        var schema = int.TryParse(id, out var number)
            ? await _client.GetSchemaAsync(number) : await _client.GetSchemaByGuidAsync(id);
        var references = new OrderedDictionary<string, string>();
        await AddAsync(schema.References, references);
        return new Known(schema.SchemaType, schema.SchemaType switch
        {
            SchemaType.Avro when new AvroJson(schema.SchemaString, references.Values) is var avro =>
                (json, payload, _) => avro.Write(json, payload),
            SchemaType.Protobuf => new ProtobufJson(schema.SchemaString, references).Write,
            _ => WriteJson,
        }, null, long.MaxValue);
    }

    private static void WriteJson(Utf8JsonWriter json, ReadOnlyMemory<byte> payload, IReadOnlyList<int> path)
    {
        using var document = JsonDocument.Parse(payload);
        document.WriteTo(json);
    }

    /// <summary>Each comes behind what it needs itself.</summary>
    private async Task AddAsync(List<SchemaReference>? references, OrderedDictionary<string, string> found)
    {
        foreach (var reference in references ?? [])
        {
            if (found.ContainsKey(reference.Name))
                continue;
            var schema = await _client!.GetRegisteredSchemaAsync(reference.Subject, reference.Version, false);
            await AddAsync(schema.References, found);
            found[reference.Name] = schema.SchemaString;
        }
    }

    /// <summary>A schema, or why there is none for now.</summary>
    private sealed record Known(SchemaType Type, PayloadWriter? Write, string? Problem, long Until)
    {
        public bool IsInForce => Environment.TickCount64 < Until;
    }
}
