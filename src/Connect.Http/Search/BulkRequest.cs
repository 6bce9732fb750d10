using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Json;

namespace Millrace.Connect.Http.Search;

/// <summary>Collects versioned writes for _bulk.</summary>
internal sealed partial class BulkRequest(SearchClient client)
{
    private readonly List<SinkRecord?> _records = [];

    /// <summary>The lines so far. An index action is followed by its document and <see cref="EndLine"/>.</summary>
    public JsonOutput Lines { get; } = new();

    /// <summary>Receives each record that the server ignores for a newer version, with that version.</summary>
    public IList<(SinkRecord Record, long Version)> Conflicts { get; set; } = [];

    /// <param name="record">The record to blame if the server refuses the action.</param>
    /// <param name="orEqual">Whether the action also replaces a document of the same version.</param>
    public void Add(bool deletes, string index, string id, long version, SinkRecord? record, bool orEqual = true)
    {
        _records.Add(record);
        Lines.Raw(deletes ? "{\"delete\":{\"_index\":"u8 : "{\"index\":{\"_index\":"u8);
        Lines.String(index);
        Lines.Raw(",\"_id\":"u8);
        Lines.String(id);
        Lines.Raw(",\"version\":"u8);
        Lines.Long(version);
        Lines.Raw(orEqual ? ",\"version_type\":\"external_gte\"}}\n"u8 : ",\"version_type\":\"external\"}}\n"u8);
    }

    /// <summary>Deletes the documents that have not changed since they were found.</summary>
    public Task DeleteAsync(IEnumerable<Hit> hits, CancellationToken cancellation)
    {
        foreach (var hit in hits)
            Add(deletes: true, hit.Index, hit.Id, hit.Version + 1, null, orEqual: false);
        return SendAsync(cancellation);
    }

    public void EndLine() => Lines.Raw((byte)'\n');

    public void Clear()
    {
        _records.Clear();
        Lines.Clear();
    }

    /// <exception cref="SinkRecordException">The first refused document. Others may have been written.</exception>
    public async Task SendAsync(CancellationToken cancellation)
    {
        if (_records.Count == 0)
            return;
        var response = await client.BulkAsync(Lines.Since(0), cancellation);
        SinkRecord?[] records = response.GetProperty("errors").GetBoolean() ? [.. _records] : [];
        Clear();
        foreach (var (record, item) in records.Zip(response.GetProperty("items").EnumerateArray()))
        {
            var action = item.EnumerateObject().First();
            var (status, type) = (action.Value.GetProperty("status").GetInt32(), SearchClient.TypeOf(action.Value));
            if (status == 409 && record is not null)
                Conflicts.Add((record, VersionIn(action.Value)));
            if (status is < 300 or 409 || (status == 404 && action.Name == "delete"))
                continue;
            if (status != 400 || record is null || type == "index_closed_exception")
                throw SearchClient.Failure(status, action.Value);

            // The server's reason quotes the value, which may be secret.
            var reason = SearchClient.ReasonOf(action.Value);
            var field = Field().Match(reason);
            throw new SinkRecordException(
                Preview().Replace(reason, ""), field.Success ? field.Groups[1].Value : LongNumberIn(record), record);
        }
    }

    /// <summary>The server's parser takes numbers of 1,000 digits, and does not name the field of a longer one.
    /// </summary>
    private static string? LongNumberIn(SinkRecord record) => record.Row?.Schema.Fields!.Zip(record.Row.Values)
        .FirstOrDefault(it => !it.Second.IsUnchanged
            && LongNumber().IsMatch(Logical.Text(it.First.Schema, it.Second) ?? "")).First?.Name;

    private static long VersionIn(JsonElement conflict) =>
        StoredVersion().Match(SearchClient.ReasonOf(conflict)) is { Success: true } match
            ? long.Parse(match.Groups[1].ValueSpan, CultureInfo.InvariantCulture)
            : throw SearchClient.Failure(409, conflict);

    [GeneratedRegex("(?<![0-9])[0-9]{1000}")]
    private static partial Regex LongNumber();

    /// <summary>The reason begins with the document's id, which may be any text.</summary>
    [GeneratedRegex(@"current version \[([0-9]+)\]", RegexOptions.RightToLeft)]
    private static partial Regex StoredVersion();

    [GeneratedRegex("""(?:field|mapping for|mapper)[ =][\["]([^\]"]+)""")]
    private static partial Regex Field();

    [GeneratedRegex(@"\s*(Preview of field's value|The prefix of the first immense term).*", RegexOptions.Singleline)]
    private static partial Regex Preview();
}
