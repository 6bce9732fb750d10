using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>The fewest writes that apply a batch of changes to one collection.</summary>
internal sealed class DocumentWrites
{
    private readonly OrderedDictionary<BsonValue, byte[]> _documents = [];
    private readonly Dictionary<BsonValue, List<BsonDocument>> _updates = [];

    public DocumentWrites(IEnumerable<DocumentChange> changes)
    {
        foreach (var change in changes)
        {
            if (change.Updates.Count > 0)
            {
                _updates.TryAdd(change.Id, []);
                _updates[change.Id].AddRange(change.Updates);
                continue;
            }
            _updates.Remove(change.Id);
            if (change.Document is null || RawDocuments.HasReservedName(change.Document))
                Deleted.Add(change.Id);
            _documents[change.Id] = change.Document ?? [];
        }
    }

    /// <summary>The documents to delete first. Some of them are then inserted again.</summary>
    public HashSet<BsonValue> Deleted { get; } = [];

    /// <summary>The documents that are replaced if they exist.</summary>
    public IEnumerable<BsonValue> Replaced => _documents.Keys.Where(id => !Deleted.Contains(id));

    /// <summary>Returns the writes of whole documents. An insert is several times faster than a replacement.</summary>
    public IEnumerable<WriteModel<BsonDocument>> Whole(Func<BsonValue, bool> mayExist)
    {
        foreach (var (id, bytes) in _documents.Where(it => it.Value.Length > 0))
        {
            var document = RawDocuments.Storable(bytes);
            yield return Deleted.Contains(id) || !mayExist(id) ? new InsertOneModel<BsonDocument>(document)
                : new ReplaceOneModel<BsonDocument>(new BsonDocument("_id", id), document) { IsUpsert = true };
        }
    }

    /// <summary>Returns the partial updates, which follow the whole documents and never create one.</summary>
    public List<WriteModel<BsonDocument>> Partial() => [.. _updates.SelectMany(it => it.Value.Select(
        update => new UpdateOneModel<BsonDocument>(new BsonDocument("_id", it.Key), update)))];
}
