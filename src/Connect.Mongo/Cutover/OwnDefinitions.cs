using System.Security.Cryptography;
using System.Text;
using Millrace.Pipelines.Targets;
using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>Notes the views, indexes, validators and expiries that a pipeline has made, and so may replace.</summary>
internal sealed class OwnDefinitions(ITargetNotes notes)
{
    public Task AddAsync(string collection, BsonDocument definition, CancellationToken cancellation) =>
        notes.WriteAsync(NoteOf(collection, definition), "created", cancellation);

    /// <summary>Notes the index of a command createIndexes.</summary>
    public Task AddIndexAsync(BsonDocument command, CancellationToken cancellation) => AddAsync(
        command[0].AsString, CollectionComparison.DefinitionOf(command["indexes"][0].AsBsonDocument), cancellation);

    public async Task<bool> ContainsAsync(string collection, BsonDocument definition, CancellationToken cancellation) =>
        await notes.ReadAsync(NoteOf(collection, definition), cancellation) is { Length: > 0 };

    private static string NoteOf(string collection, BsonDocument definition) => "definition " + Convert.ToHexString(
        SHA256.HashData(Encoding.UTF8.GetBytes(collection + CollectionChange.TextOf(definition))), 0, 12);
}
