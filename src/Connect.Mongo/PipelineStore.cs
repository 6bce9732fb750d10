using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>
/// What a pipeline keeps in the collection of the offsets: a document for its checkpoint, and one for each table,
/// with the UUID of the table's collection.
/// 1. Each document names its owner, and each transaction changes one of them, so only the last owner can commit.
/// 2. A new owner kills the sessions that the documents name, whose transactions would block it for a minute.
/// </summary>
internal sealed class PipelineStore(MongoConnection mongo)
{
    private const string CheckpointPart = "checkpoint";

    private readonly string _pipeline = mongo.Settings.Config.Name;
    private readonly string _owner = $"{Guid.NewGuid():N}";
    private readonly IMongoCollection<BsonDocument> _documents =
        mongo.Collection(mongo.Settings.Config[MongoProperties.OffsetsCollection]);
    private long _commits;

    /// <summary>The UUID of each table's collection, by the table's full name.</summary>
    public Dictionary<string, BsonValue> Uuids { get; } = [];

    private BsonDocument All => new("_id.pipeline", _pipeline);

    public async Task<Checkpoint?> ReadAsync(CancellationToken cancellation)
    {
        var parts = (await _documents.Find(All).ToListAsync(cancellation))
            .ToDictionary(document => document["_id"]["part"].AsString);
        foreach (var table in parts.Values.Where(document => document.Contains("uuid")))
            Uuids[table["table"].AsString] = table["uuid"];
        if (!parts.TryGetValue(CheckpointPart, out var stored) || !stored.TryGetValue("state", out var state)
            || JsonSerializer.Deserialize<JournalPosition>(stored["position"].AsString) is not { } position)
            return null;
        using var reader = new StreamReader(
            new BrotliStream(new MemoryStream(state.AsByteArray), CompressionMode.Decompress));
        return new Checkpoint(position, await reader.ReadToEndAsync(cancellation));
    }

    /// <summary>Another pipeline that writes the collection of a UUID; null if there is none.</summary>
    public async Task<string?> FindOtherAsync(BsonValue? uuid, CancellationToken cancellation)
    {
        if (uuid is null)
            return null;
        var ofOthers = new BsonDocument("uuid", uuid).Add("_id.pipeline", new BsonDocument("$ne", _pipeline));
        return (await _documents.Find(ofOthers).FirstOrDefaultAsync(cancellation))?["_id"]["pipeline"].AsString;
    }

    public Task ForgetAsync(CancellationToken cancellation) => _documents.DeleteManyAsync(All, cancellation);

    public async Task ClaimAsync(IClientSessionHandle session, CancellationToken cancellation)
    {
        using var named = await _documents.DistinctAsync<BsonDocument>("session", All, null, cancellation);
        await mongo.EndSessionsAsync(new BsonArray(await named.ToListAsync(cancellation)), cancellation);
        await UpsertAsync(
            session, CheckpointPart, new() { ["session"] = session.ServerSession.Id, ["commits"] = 0L }, cancellation);
        await _documents.UpdateManyAsync(All, Set(new("owner", _owner)), null, cancellation);
    }

    /// <summary>The count of commits shows a target that has gone back to an earlier one of this session.</summary>
    public async Task WriteAsync(
        IClientSessionHandle session, JournalPosition position, string? state, CancellationToken cancellation)
    {
        var fields = new BsonDocument("position", JsonSerializer.Serialize(position)).Add("commits", _commits + 1);
        if (state is not null)
            fields.Add("state", Compressed(state));
        await UpdateAsync(session, Owned(CheckpointPart).Add("commits", _commits++), Set(fields), cancellation);
    }

    public Task WriteUuidAsync(
        IClientSessionHandle session, string table, BsonValue uuid, CancellationToken cancellation)
    {
        Uuids[table] = uuid;
        return UpsertAsync(session, PartOf(table), new() { ["table"] = table, ["uuid"] = uuid }, cancellation);
    }

    public Task ForgetUuidAsync(IClientSessionHandle session, string table, CancellationToken cancellation) =>
        !Uuids.Remove(table) ? Task.CompletedTask
            : UpdateAsync(session, Owned(PartOf(table)), new("$unset", new BsonDocument("uuid", 1)), cancellation);

    /// <summary>Lets another session copy a table. A later claim either finds its document, or is seen here.</summary>
    public async Task ClaimTableAsync(IClientSessionHandle session, string table, CancellationToken cancellation)
    {
        await UpsertAsync(session, PartOf(table), new("session", session.ServerSession.Id), cancellation);
        if (!await _documents.Find(Owned(CheckpointPart)).AnyAsync(cancellation))
            throw Fenced();
    }

    /// <summary>Fences a transaction that has no position.</summary>
    /// <param name="table">The table that the session has claimed; null for the pipeline's own session.</param>
    public Task FenceAsync(IClientSessionHandle session, string? table, CancellationToken cancellation) => UpdateAsync(
        session, Owned(table is null ? CheckpointPart : PartOf(table)), new("$inc", new BsonDocument("writes", 1L)),
        cancellation);

    private static string PartOf(string table) => $"table {table}";

    private static BsonDocument Set(BsonDocument fields) => new("$set", fields);

    private static SinkUnavailableException Fenced() =>
        new("the target has lost the pipeline's position, or another process has taken the pipeline over");

    private static byte[] Compressed(string text)
    {
        using var bytes = new MemoryStream();
        using (var brotli = new BrotliStream(bytes, CompressionLevel.Fastest))
            brotli.Write(Encoding.UTF8.GetBytes(text));
        return bytes.ToArray();
    }

    private BsonDocument IdOf(string part) =>
        new("_id", new BsonDocument { ["pipeline"] = _pipeline, ["part"] = part });

    private BsonDocument Owned(string part) => IdOf(part).Add("owner", _owner);

    private Task<UpdateResult> UpsertAsync(
        IClientSessionHandle session, string part, BsonDocument fields, CancellationToken cancellation) =>
        _documents.UpdateOneAsync(
            session, IdOf(part), Set(fields.Add("owner", _owner)), new() { IsUpsert = true }, cancellation);

    private async Task UpdateAsync(
        IClientSessionHandle session, BsonDocument filter, BsonDocument update, CancellationToken cancellation)
    {
        if ((await _documents.UpdateOneAsync(session, filter, update, null, cancellation)).MatchedCount == 0)
            throw Fenced();
    }
}
