using System.IO.Enumeration;
using System.Text.Json.Nodes;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Http.Search;

/// <summary>
/// Knows which fields an index has but leaves out of _source. A document cannot be rebuilt without them. It reads the
/// mapping once, so an instance serves one batch.
/// </summary>
internal sealed class SourceFilter(SearchClient client, string index)
{
    private JsonNode? _mapping;
    private List<string>? _filtered;

    public async Task<bool> IsSetAsync(CancellationToken cancellation)
    {
        _mapping ??= await client.MappingAsync(index, cancellation);
        return Patterns("excludes").Any() || Patterns("includes").Any();
    }

    /// <summary>Checks that the stored document has each of the record's unchanged fields.</summary>
    /// <exception cref="SinkRecordException">Writing the document would remove a value from the index.</exception>
    public async ValueTask CheckAsync(
        SinkRecord record, Dictionary<string, Value> stored, CancellationToken cancellation)
    {
        if (!Documents.IsPartial(record))
            return;
        _mapping ??= await client.MappingAsync(index, cancellation);
        foreach (var (field, _) in record.Row!.Schema.Fields!.Zip(record.Row.Values).Where(it => it.Second.IsUnchanged))
        {
            if (!stored.ContainsKey(field.Name) || IsFiltered(field.Name))
                throw new SinkRecordException("the update does not have this unchanged value, and neither has the "
                    + $"_source in index {index}. Keep the field there, or set REPLICA IDENTITY FULL on the table",
                    field.Name, record);
        }
    }

    /// <summary>Checks that a record which is merged into a stored document has each field that _source lacks.
    /// </summary>
    /// <exception cref="SinkRecordException">Writing the document would remove a value from the index.</exception>
    public async ValueTask CheckMergeAsync(SinkRecord record, CancellationToken cancellation)
    {
        _filtered ??= await IsSetAsync(cancellation) && _mapping!["properties"] is JsonObject mapped
            ? [.. mapped.Select(field => field.Key).Where(IsFiltered)] : [];
        if (_filtered.Find(name => record.Row?.Schema.IndexOf(name) < 0) is { } absent)
            throw new SinkRecordException($"index {index} leaves this field out of _source, so write.method=upsert "
                + "cannot keep it. Keep the field there, or send it in each record", absent, record);
    }

    /// <summary>A pattern is a path with asterisks, and applies to everything below it.</summary>
    private bool IsFiltered(string field) =>
        Patterns("excludes").Any(pattern => Matches(pattern, field) || Matches(pattern.Split('.')[0], field))
        || (Patterns("includes").Any() && !Patterns("includes").Any(pattern => Matches(pattern, field)));

    private static bool Matches(string pattern, string field) =>
        FileSystemName.MatchesSimpleExpression(pattern, field, ignoreCase: false);

    private IEnumerable<string> Patterns(string kind) =>
        (_mapping!["_source"]?[kind] as JsonArray ?? []).Select(pattern => $"{pattern}");
}
