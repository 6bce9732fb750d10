using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>Keeps a source's <see cref="ChangeReader.UnchangedHeader"/> true when transforms rename fields.</summary>
internal static class UnchangedHeader
{
    /// <summary>
    /// Returns the transformed record with the new names in the header. The record itself stays what Debezium makes of
    /// the event, so the names come from a second pass over a copy whose unchanged fields are marked.
    /// </summary>
    public static ConnectRecord Rewrite(TransformChain transforms, ConnectRecord given, ConnectRecord transformed)
    {
        if (given.Header(ChangeReader.UnchangedHeader) is not { } header
            || transformed.Header(ChangeReader.UnchangedHeader) is null)
            return transformed;
        var marked = given with { Value = ChangeReader.Default.MarkUnchanged(given.Value, header.Value.Utf8.Span) };
        var traced = transforms.ApplyWithoutFilters(marked);
        if (traced?.Value.IsUnchanged == true)
            throw new ConnectorException($"the transforms make the value of a record for {transformed.Topic} of a "
                + "column that the update has left unchanged", "set REPLICA IDENTITY FULL on the table");
        var paths = PathsOf(RowOf(transformed), RowOf(traced), "").ToList();
        var headers = transformed.Headers.Where(other => other.Name != header.Name).ToList();
        if (paths.Count > 0)
            headers.Add(RecordHeader.Text(header.Name, JsonText.Array(paths).Text!));
        return transformed with { Headers = headers };
    }

    private static Struct? RowOf(ConnectRecord? record) => record is null ? null : ChangeReader.Read(record.Value).Row;

    /// <summary>A field that the marked copy lacks was dropped there because it is unchanged.</summary>
    private static IEnumerable<string> PathsOf(Struct? row, Struct? marked, string prefix) =>
        row is null || marked is null ? [] : row.Schema.Fields!.Zip(row.Values).SelectMany(field =>
            marked.Schema.IndexOf(field.First.Name) is var at && (at < 0 || marked.Values[at].IsUnchanged)
                ? [prefix + field.First.Name]
                : PathsOf(field.Second.Struct, marked.Values[at].Struct, $"{prefix}{field.First.Name}."));
}
