using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Journal;
using Millrace.Connect.Mongo.Source;
using Millrace.Pipelines.Control;
using MongoDB.Bson;
using MongoDB.Bson.IO;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Says how a database gets the collections and indexes of another, as commands in extended JSON.</summary>
/// <param name="source">Null if the source is no MongoDB.</param>
internal sealed class CollectionCopier(MongoServer? source, MongoConnection target)
{
    private static readonly JsonWriterSettings Json = new() { OutputMode = JsonOutputMode.RelaxedExtendedJson };

    /// <param name="tables">Each with the name of its collection in the target.</param>
    public async Task<SchemaPlan> PlanAsync(
        Dictionary<JournalTable, string> tables, bool adopts, CancellationToken cancellation)
    {
        var (plan, weakened) = (new SchemaPlan(), new List<string>());
        var existing = await UuidsAsync(target.Database, cancellation);
        foreach (var (table, name) in tables)
        {
            var fullName = table.FullName;
            if (!table.Name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'))
                plan.Findings.Add(new Finding("name_not_possible", $"the name of collection {fullName} has a character "
                    + "that its topic cannot have", $"rename it, or leave it out with --exclude {fullName}"));
            if (!existing.ContainsKey(name))
                plan.Before.Add(await CreationAsync(table, name, weakened, cancellation));
            else if (!adopts && await target.Collection(name).Find(new BsonDocument()).AnyAsync(cancellation))
                plan.Findings.Add(new Finding("target_not_empty", $"the target's collection {name} has documents",
                    "give --adopt to replace them, empty it, or leave the collection out with --exclude"));
            plan.After.AddRange(await IndexingAsync(table, name, weakened, cancellation));
        }

        if (weakened.Count > 0)
            plan.Findings.Add(new Finding("definition_left_out", "these would refuse or remove documents that the "
                + $"source has, and are left out: {NameList.Of(weakened)}", "the cutover adds all but caps")
            { Severity = Severity.Hint });
        return plan;
    }

    /// <param name="weakened">Receives what is left out.</param>
    public async Task<string> CreationAsync(
        JournalTable table, string name, List<string> weakened, CancellationToken cancellation)
    {
        if (source is null)
            return Creation(name, [], weakened);
        using var found = await source.Client.GetDatabase(table.Schema)
            .ListCollectionsAsync(new() { Filter = new BsonDocument("name", table.Name) }, cancellation);
        var collection = await found.FirstOrDefaultAsync(cancellation);
        return Creation(name, collection?["options"].AsBsonDocument ?? [], weakened);
    }

    /// <summary>A collection with an index that the source lacks has the indexes that its user has chosen.</summary>
    public async Task<List<string>> IndexingAsync(
        JournalTable table, string name, List<string> weakened, CancellationToken cancellation)
    {
        if (source is null)
            return [];
        var wanted = await Catalog.IndexesAsync(source.Client.GetDatabase(table.Schema), table.Name, cancellation);
        var present = (await Catalog.IndexesAsync(target.Database, name, cancellation))
            .Select(it => it["name"]).ToHashSet();
        return !present.IsSubsetOf(wanted.Select(index => index["name"])) ? []
            : [.. wanted.ExceptBy(present, index => index["name"]).Select(index => Indexing(name, index, weakened))];
    }

    /// <summary>The UUID of each collection, which changes when the collection is created again.</summary>
    public static async Task<Dictionary<string, BsonValue>> UuidsAsync(
        IMongoDatabase database, CancellationToken cancellation) => (await CollectionsAsync(database, cancellation))
        .ToDictionary(it => it["name"].AsString, it => it["info"].AsBsonDocument.GetValue("uuid", BsonNull.Value));

    private static async Task<List<BsonDocument>> CollectionsAsync(
        IMongoDatabase database, CancellationToken cancellation)
    {
        using var all = await database.ListCollectionsAsync(null, cancellation);
        return (await all.ToListAsync(cancellation)).FindAll(
            it => it["type"] == "collection" && !it["name"].AsString.StartsWith("system.", StringComparison.Ordinal));
    }

    /// <summary>A validator may be newer than some documents, and a capped collection takes no transactions.</summary>
    private static string Creation(string name, BsonDocument options, List<string> weakened)
    {
        weakened.AddRange(options.Names.Intersect(["validator", "capped", "expireAfterSeconds"])
            .Select(option => $"{option} of {name}"));
        return new BsonDocument("create", name)
            .AddRange(options.Where(option => option.Name is "collation" or "clusteredIndex")).ToJson(Json);
    }

    /// <summary>An update arrives with the document as it is later, so two can have one unique value for a moment.
    /// </summary>
    private static string Indexing(string collection, BsonDocument index, List<string> weakened)
    {
        string[] acting = ["unique", "expireAfterSeconds"];
        weakened.AddRange(index.Names.Intersect(acting).Select(it => $"{it} of index {index["name"]} of {collection}"));
        var kept = new BsonDocument(index.Where(it => !acting.Contains(it.Name) && it.Name is not ("v" or "ns")));
        return new BsonDocument { ["createIndexes"] = collection, ["indexes"] = new BsonArray { kept } }.ToJson(Json);
    }
}
