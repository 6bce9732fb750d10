using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Http.Search;

/// <summary>Reads the _source of documents back, for verify.</summary>
internal sealed class SearchReader(SearchSettings settings) : IRowRemover
{
    private readonly SearchClient _client = new(settings);

    public Value KeyOf(SinkRecord record) => settings.Skips(record) ? default : Value.Of(settings.IdOf(record));

    public async Task<IReadOnlyList<IReadOnlyDictionary<string, StoredValue>?>> ReadAsync(
        IReadOnlyList<SinkRecord> records, CancellationToken cancellation)
    {
        var ids = records.Select(settings.IdOf).ToList();
        var found = await _client.GetAsync(settings.IndexOf(records[0].Topic), ids, cancellation, withVectors: true);
        return
        [
            .. found.Select((stored, at) => stored is null ? null : (stored.Members ?? [])
                .Append(new(DocumentShape.IdField, Value.Of(ids[at])))
                .ToDictionary(member => member.Key, member => StoredOf(records[at], member.Key, member.Value))),
        ];
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation)
    {
        var index = settings.IndexOf(topic);
        if (!settings.OwnsIndex(topic) || await _client.UuidsAsync(index, cancellation) is [])
            return null;
        return await _client.CountAsync(index, cancellation);
    }

    public IAsyncEnumerable<string>? KeysAsync(string topic, CancellationToken cancellation) =>
        settings.IndexOf(topic) is var index && settings.OwnsIndex(topic) ? IdsAsync(index, cancellation) : null;

    public Task RemoveAsync(string topic, IReadOnlyList<string> keys, CancellationToken cancellation)
    {
        var index = settings.IndexOf(topic);
        var lines = keys.Select(id => JsonSerializer.Serialize(new { delete = new { _index = index, _id = id } }));
        return _client.BulkAsync(Encoding.UTF8.GetBytes(string.Join('\n', lines) + '\n'), cancellation);
    }

    public async Task<List<byte[]>> ReadWholeAsync(
        string topic, IReadOnlyList<string> keys, CancellationToken cancellation)
    {
        var found = await _client.GetAsync(settings.IndexOf(topic), keys, cancellation, withVectors: true);
        return [.. keys.Zip(found, (id, it) => JsonSerializer.SerializeToUtf8Bytes(new { id, found = it?.Response }))];
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return default;
    }

    /// <summary>A JSON column that is stored as an object is compared as the text that it stands for.</summary>
    private static StoredValue StoredOf(SinkRecord record, string name, Value stored)
    {
        var isJson = stored.Kind == DataKind.Map && record.Row?.Schema.Fields is { } fields
            && fields.Any(field => field.Name == name && field.Schema.Logical.Kind == LogicalKind.Json);
        return StoredValue.Of(!isJson ? stored : stored.Entries switch
        {
            [{ Key.Text: JsonObjects.Wrapped } only] => Value.OfUtf8(only.Value.ToJson()),
            [{ Key.Text: JsonObjects.Pieces, Value.Kind: DataKind.Array } only] =>
                Value.Of(string.Concat(only.Value.Items)),
            _ => stored,
        });
    }

    private async IAsyncEnumerable<string> IdsAsync(
        string index, [EnumeratorCancellation] CancellationToken cancellation)
    {
        if (await _client.UuidsAsync(index, cancellation) is [])
            yield break;
        await foreach (var hits in _client.ScanAsync(index, cancellation))
        {
            foreach (var hit in hits)
                yield return hit.Id;
        }
    }
}
