using System.Buffers;
using System.Collections.Concurrent;
using System.Text.Encodings.Web;
using System.Text.Json;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Lookup;
using Millrace.Schemas.Serdes;

namespace Millrace.Schemas.Display;

/// <summary>
/// Shows records as JSON, and caches the schemas that it fetches for that. If the registry is unavailable, all lookups
/// are suspended for a minute so that reading continues. Thread-safe.
/// </summary>
internal sealed class RecordDisplay(RegistrySource registry) : IDisposable
{
    private const string NoRegistry = "seems to need a schema registry: --schema-registry URL shows it as JSON";
    private const int MaxUnknown = 100;
    private const string TimeoutSetting = "schema.registry.request.timeout.ms";
    private static readonly TimeSpan Backoff = TimeSpan.FromMinutes(1);

    /// <summary>Writer options. The depth limit matches what System.Text.Json parses by default.</summary>
    internal static readonly JsonWriterOptions Form = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        MaxDepth = 64,
    };

    private readonly bool _isOwn = !registry.Settings.ContainsKey(SchemaRegistries.Url);

    /// <summary>By subject too, because that selects the context, and each context has its own ids.</summary>
    private readonly ConcurrentDictionary<(WireFrame Frame, string Subject), Known> _known = new();
    private readonly Dictionary<(ParsedSchema Schema, string Message), Codec> _codecs = [];
    private readonly JsonConverter _json = new(withSchemas: true, replaceNull: false);
    private readonly SemaphoreSlim _mutex = new(1);
    private ISchemaRegistry? _client;
    private Known? _outage;
    private int _unknown;

    private delegate void PayloadWriter(Utf8JsonWriter json, ReadOnlyMemory<byte> payload, int[] path);

    /// <summary>The cluster's own registry first reads all of its schemas, which takes longer than one request.
    /// </summary>
    private TimeSpan Timeout => int.TryParse(registry.Settings.GetValueOrDefault(TimeoutSetting), out var ms) && ms > 0
        ? TimeSpan.FromMilliseconds(ms) : TimeSpan.FromSeconds(_isOwn ? 30 : 3);

    /// <summary>Returns the JSON and the schema's name, or the decoding error.</summary>
    /// <param name="subject">The subject that is named after the record's topic.</param>
    /// <param name="bytes">A key or value.</param>
    /// <param name="header">The schema id, if a header carries it instead of the payload.</param>
    /// <param name="cancellation">Cancels the wait for a schema.</param>
    public async ValueTask<(byte[]? Json, string? Schema, string? Problem)> OpenAsync(
        string subject, byte[] bytes, byte[]? header, CancellationToken cancellation)
    {
        WireFrame? read = null;
        try
        {
            var frame = (read = WireFrame.Read(header ?? bytes)).Value;
            var known = Find(frame, subject) ?? await FetchAsync(frame, subject, cancellation);
            if (known.Write is null)
                return (null, null, known.Problem);
            var (payload, indexes) = frame.Split(bytes, header, known.Format == "Protobuf");
            var output = new ArrayBufferWriter<byte>();
            using (var json = new Utf8JsonWriter(output, Form))
                known.Write(json, payload, indexes);
            return (output.WrittenSpan.ToArray(), $"{known.Format}, schema {frame}", null);
        }
        catch (Exception malformed) when (!cancellation.IsCancellationRequested)
        {
            return (null, null, $"does not fit its schema {read}: {malformed.Message}");
        }
    }

    /// <summary>Returns a value that <see cref="OpenAsync"/> has decoded as a converter reads it, in Kafka Connect's
    /// JSON with its schema; null if a converter would refuse it.</summary>
    public byte[]? WithSchema(string subject, byte[] bytes, byte[]? header)
    {
        var frame = WireFrame.Read(header ?? bytes);
        if (Find(frame, subject) is not { Parsed: { } parsed } known)
            return null;
        var (payload, indexes) = frame.Split(bytes, header, known.Format == "Protobuf");
        try
        {
            lock (_codecs)
            {
                var key = (parsed, string.Join(',', indexes));
                if (!_codecs.TryGetValue(key, out var codec))
                    _codecs[key] = codec = Codec.Of(parsed, indexes);
                var (schema, value) = codec.Read(payload);
                return _json.Write(schema, value);
            }
        }
        catch (Exception e) when (e is FormatException or OverflowException or JsonException)
        {
            return null;
        }
    }

    public void Dispose() => _client?.Dispose();

    private static void WriteJson(Utf8JsonWriter json, ReadOnlyMemory<byte> payload, int[] path)
    {
        using var document = JsonDocument.Parse(payload);
        document.WriteTo(json);
    }

    private static Known Failed(string problem) =>
        new("", null, problem, Environment.TickCount64 + (long)Backoff.TotalMilliseconds);

    private Known? Find(WireFrame frame, string subject) =>
        _known.TryGetValue((frame, subject), out var known) && known.IsValid ? known
            : _outage is { IsValid: true } ? _outage : null;

    private async Task<Known> FetchAsync(WireFrame frame, string subject, CancellationToken cancellation)
    {
        await _mutex.WaitAsync(cancellation);
        try
        {
            if (Find(frame, subject) is { } found)
                return found;
            var known = await LoadAsync(frame, subject, cancellation).WaitAsync(Timeout, cancellation);
            if (known.Write is null && ++_unknown % MaxUnknown == 0)
                _outage = known;
            return _known[(frame, subject)] = known;
        }
        catch (Exception refused) when (!cancellation.IsCancellationRequested)
        {
            var isDown = refused is RegistryException response ? response.Status is not (403 or 422)
                : refused is TimeoutException or OperationCanceledException;
            var problem = Failed(
                $"needs {(isDown ? "the schema registry" : $"schema {frame} of the registry")}: {refused.Message}");
            if (isDown || ++_unknown % MaxUnknown == 0)
                _outage = problem;
            return _known[(frame, subject)] = problem;
        }
        finally
        {
            _mutex.Release();
        }
    }

    private async Task<Known> LoadAsync(WireFrame frame, string subject, CancellationToken cancellation)
    {
        if ((_client ??= registry.Open()) is not { } client)
            return Failed(NoRegistry);
        if (await (frame.Guid is { } guid ? client.GetByGuidAsync(guid, cancellation)
            : client.GetByIdAsync(frame.Id, subject, cancellation)) is not { } found)
            return Failed(_isOwn ? NoRegistry : $"needs schema {frame} of the registry: Schema not found");
        if (found.Schema.Type is not (SchemaText.Avro or SchemaText.Protobuf))
            return new Known("JSON Schema", WriteJson) { Parsed = await TryParseAsync(client, found, cancellation) };
        var parsed = await client.ParseAsync(found, cancellation);
        return parsed is AvroSchema avro && new AvroDisplay(avro) is var display
            ? new Known("Avro", (json, payload, _) => display.Write(json, payload)) { Parsed = parsed }
            : new Known("Protobuf", new ProtobufDisplay((ProtobufSchema)parsed).Write) { Parsed = parsed };
    }

    /// <summary>JSON can be shown without its schema.</summary>
    private static async Task<ParsedSchema?> TryParseAsync(
        ISchemaRegistry client, RegistrySchema schema, CancellationToken cancellation)
    {
        try
        {
            return await client.ParseAsync(schema, cancellation);
        }
        catch (Exception e) when (e is InvalidSchemaException or RegistryException)
        {
            return null;
        }
    }

    /// <summary>A cache entry: a schema, or a lookup error that expires.</summary>
    private sealed record Known(string Format, PayloadWriter? Write, string? Problem = null, long Until = long.MaxValue)
    {
        public ParsedSchema? Parsed { get; init; }

        public bool IsValid => Environment.TickCount64 < Until;
    }
}
