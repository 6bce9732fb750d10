using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Control;
using MongoDB.Bson;
using MongoDB.Bson.IO;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo;

/// <summary>Gives a database the collections and indexes of another. Its statements are commands in extended JSON.
/// </summary>
internal sealed class CollectionCopier(MongoFlavor flavor) : ISchemaCopier
{
    private const int NamespaceExists = 48;
    private static readonly JsonWriterSettings Json = new() { OutputMode = JsonOutputMode.RelaxedExtendedJson };

    public async Task<SchemaPlan> PlanAsync(DatabasePair pair, CancellationToken cancellation)
    {
        using var source = await OpenAsync("source", pair.Source, cancellation);
        using var target = await OpenAsync("target", pair.Target, cancellation);
        var (plan, weakened) = (new SchemaPlan(), new List<string>());
        var existing = await UuidsAsync(target.Database, cancellation);
        foreach (var collection in await CollectionsAsync(source.Database, cancellation))
        {
            var name = collection["name"].AsString;
            var fullName = $"{source.Database.DatabaseNamespace.DatabaseName}.{name}";
            if (!pair.Selection.Includes(fullName))
                continue;
            if (!name.All(c => char.IsAsciiLetterOrDigit(c) || c is '.' or '_' or '-'))
                plan.Findings.Add(new Finding("name_not_possible", $"the name of collection {fullName} has a character "
                    + "that its topic cannot have", $"rename it, or leave it out with --exclude {fullName}"));
            if (!existing.ContainsKey(name))
                plan.Before.Add(Creation(name, collection["options"].AsBsonDocument, weakened));
            else if (await target.Collection(name).Find(new BsonDocument()).AnyAsync(cancellation))
                plan.Findings.Add(new Finding("target_not_empty", $"the target's collection {name} has documents",
                    "empty it, give another target, or leave the collection out with --exclude"));
            if (!existing.ContainsKey(name) || await IndexesAsync(target.Database, name, cancellation) is [])
                plan.After.AddRange((await IndexesAsync(source.Database, name, cancellation))
                    .Select(index => Indexing(name, index, weakened)));
        }

        if (weakened.Count > 0)
            plan.Findings.Add(new Finding("definition_left_out", "these would refuse or remove documents that the "
                + $"source has, and are left out: {NameList.Of(weakened)}", "add them after the cutover")
            { Severity = Severity.Hint });
        return plan;
    }

    public async Task CreateAsync(
        ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation)
    {
        using var mongo = await MongoConnection.OpenAsync(new MongoSettings(target, flavor), cancellation);
        foreach (var command in statements)
        {
            try
            {
                await mongo.Database.RunCommandAsync<BsonDocument>(BsonDocument.Parse(command), null, cancellation);
            }
            catch (MongoCommandException exists) when (exists.Code == NamespaceExists)
            {
                // An earlier attempt has created it.
            }
            catch (MongoCommandException refused) when (!new MongoSink(flavor).IsTransient(refused))
            {
                throw new ConnectorException($"the target refuses {command}: {refused.ErrorMessage}",
                    "grant the role readWrite, or remove the cause, and run the command again", refused);
            }
        }
    }

    /// <summary>An index that exists is no error.</summary>
    public Task FinishAsync(ConnectorConfig target, IReadOnlyList<string> statements, CancellationToken cancellation) =>
        CreateAsync(target, statements, cancellation);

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

    /// <summary>All indexes but that of _id.</summary>
    public static async Task<List<BsonDocument>> IndexesAsync(
        IMongoDatabase database, string collection, CancellationToken cancellation)
    {
        using var all = await database.GetCollection<BsonDocument>(collection).Indexes.ListAsync(cancellation);
        return (await all.ToListAsync(cancellation))
            .FindAll(index => index["name"] != "_id_" && !index.Contains("clustered"));
    }

    /// <summary>A validator may be newer than some documents, and a capped collection takes no transactions.</summary>
    public static string Creation(string name, BsonDocument options, List<string> weakened)
    {
        weakened.AddRange(options.Names.Intersect(["validator", "capped", "expireAfterSeconds"])
            .Select(option => $"{option} of {name}"));
        return new BsonDocument("create", name)
            .AddRange(options.Where(option => option.Name is "collation" or "clusteredIndex")).ToJson(Json);
    }

    /// <summary>An update arrives with the document as it is later, so two can have one unique value for a moment.
    /// </summary>
    public static string Indexing(string collection, BsonDocument index, List<string> weakened)
    {
        string[] acting = ["unique", "expireAfterSeconds"];
        weakened.AddRange(index.Names.Intersect(acting).Select(it => $"{it} of index {index["name"]} of {collection}"));
        var kept = new BsonDocument(index.Where(it => !acting.Contains(it.Name) && it.Name is not ("v" or "ns")));
        return new BsonDocument { ["createIndexes"] = collection, ["indexes"] = new BsonArray { kept } }.ToJson(Json);
    }

    private async Task<MongoConnection> OpenAsync(string role, ConnectorConfig config, CancellationToken cancellation)
    {
        try
        {
            return await MongoConnection.OpenAsync(new MongoSettings(config, flavor), cancellation);
        }
        catch (Exception e) when (e is MongoException or TimeoutException)
        {
            throw new ConnectorException($"cannot use the {role}: {e.Message}",
                $"check the hosts, user, password and authSource of the {role}", e);
        }
    }
}
