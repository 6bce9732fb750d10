using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Stored;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>Reads the _source of documents back, for verify.</summary>
internal sealed class SearchReader(SearchSettings settings) : ISinkReader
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
            .. found.Zip(ids, (stored, id) => stored is null ? null : (stored.Members ?? [])
                .Append(new(DocumentShape.IdField, Value.Of(id)))
                .ToDictionary(member => member.Key, member => StoredValue.Of(member.Value))),
        ];
    }

    public async Task<long?> CountAsync(string topic, CancellationToken cancellation)
    {
        var index = settings.IndexOf(topic);
        if (!settings.OwnsIndex(topic) || await _client.UuidsAsync(index, cancellation) is [])
            return null;
        await _client.QueryAsync($"{Uri.EscapeDataString(index)}/_refresh", null, cancellation);
        return (await _client.QueryAsync($"{Uri.EscapeDataString(index)}/_count", null, cancellation))
            .GetProperty("count").GetInt64();
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        return default;
    }
}
