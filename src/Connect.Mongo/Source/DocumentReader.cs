using Millrace.Connect.Cdc;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Mongo.Events;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Source;

/// <summary>Reads a collection for a snapshot or a verification. A key is the BSON of an _id in hexadecimal.</summary>
internal sealed class DocumentReader : ITableReader
{
    private readonly RawCursor _cursor;
    private readonly string _name;

    private DocumentReader(RawCursor cursor, TableSchema schema, string name) =>
        (_cursor, Schema, _name) = (cursor, schema, name);

    public TableSchema Schema { get; }

    public static async Task<ITableReader> OpenAsync(MongoServer server, SourceContext context, TableQuery query,
        BsonDocument readConcern, CancellationToken cancellation)
    {
        var table = query.Table;
        if (query.OrderBy is not ([] or ["_id"]))
            throw new UnreadableTableException(
                "NO_PRIMARY_KEY", $"{table.FullName} is read only in the order of _id", "leave out the surrogate key");
        var command = new BsonDocument { ["find"] = table.Name, ["filter"] = FilterOf(query) }
            .Add("sort", new BsonDocument("_id", query.IsDescending ? -1 : 1), query.OrderBy.Count > 0)
            .Add("limit", query.Limit ?? 0, query.Limit is not null)
            .Add("batchSize", RawCursor.BatchSize).Add("readConcern", readConcern);
        var schema = Collections.SchemaOf(context, table);
        var reader = new DocumentReader(new RawCursor(server, table.Schema, command), schema, table.FullName);
        try
        {
            await reader.FetchAsync(cancellation);
            return reader;
        }
        catch
        {
            await reader.DisposeAsync();
            throw;
        }
    }

    /// <summary>The key of a document.</summary>
    public static string KeyOf(ReadOnlySpan<byte> document) =>
        Convert.ToHexString(RawFields.Find(document, "_id"u8).Field);

    /// <summary>A document that has only one field, which is given as BSON.</summary>
    public static BsonDocument DocumentOf(ReadOnlySpan<byte> field) =>
        new RawBsonDocument([.. BitConverter.GetBytes(field.Length + 5), .. field, 0]);

    /// <summary>
    /// Compares _id with a value in the order of all types. The plain operators would match only values of its type.
    /// </summary>
    public static BsonDocument Compare(string operation, ReadOnlySpan<byte> id) => new("$expr", new BsonDocument(
        operation, new BsonArray { "$_id", new BsonDocument("$literal", DocumentOf(id)["_id"]) }));

    public async ValueTask<bool> ReadAsync(Row row, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> document;
        while (!_cursor.Next(out document))
        {
            if (!await FetchAsync(cancellation))
                return false;
        }
        row.Reset(document);
        row.AddSlice(document.Span, RawFields.Find(document.Span, "_id"u8).Field);
        row.Add(ValueKind.Text, 0, document.Length);
        return true;
    }

    public IReadOnlyList<string> KeyOf(Row row) => [Convert.ToHexString(row.Text(Collections.Id))];

    public ValueTask DisposeAsync() => _cursor.DisposeAsync();

    public static BsonDocument FilterOf(TableQuery query)
    {
        var all = new BsonArray();
        if (query.After is [var after])
            all.Add(Compare("$gt", Convert.FromHexString(after)));
        if (query.UpTo is [var upTo])
            all.Add(Compare("$lte", Convert.FromHexString(upTo)));
        try
        {
            all.AddRange(
                new[] { query.Filter, query.Select }.OfType<string>().Select(CaptureScope.Parse<BsonDocument>));
        }
        catch (FormatException e)
        {
            throw new UnreadableTableException("SQL_EXCEPTION",
                $"the filter of {query.Table.FullName} is invalid: {e.Message}", "give a query document in JSON", e);
        }
        return all.Count == 0 ? [] : new BsonDocument("$and", all);
    }

    private async Task<bool> FetchAsync(CancellationToken cancellation)
    {
        try
        {
            return await _cursor.FetchAsync(cancellation);
        }
        catch (MongoCommandException e) when (!MongoErrors.IsRetriable(e))
        {
            throw new UnreadableTableException("SQL_EXCEPTION", $"cannot read {_name}: {e.CodeName}",
                MongoErrors.IsRefusal(e) ? "grant the role read on its database" : e.ErrorMessage, e);
        }
    }
}
