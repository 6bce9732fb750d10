using Millrace.Connect.Journal;
using Millrace.Pipelines.Cutover;
using Millrace.Pipelines.Products;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>Reads the catalogs of a pipeline's two databases, and runs commands in the target.</summary>
/// <param name="NameOf">Gives a followed collection's name in the target.</param>
internal sealed record DatabasePair(
    IMongoDatabase Source, IMongoDatabase Target, CutoverContext Context, Func<JournalTable, string> NameOf)
{
    /// <summary>The followed collections, and the selected views and time series.</summary>
    public async Task<List<CollectionPair>> ReadAsync(CancellationToken cancellation)
    {
        var selection = new TableSelection(Context.Target.Capture);
        var names = Context.View.Tables.ToDictionary(table => table.Names.Name, table => NameOf(table.Names));
        var present = (await ListAsync(Target, cancellation)).ToDictionary(collection => collection.Name);
        var pairs = new List<CollectionPair>();
        foreach (var listed in await ListAsync(Source, cancellation))
        {
            var fullName = $"{Source.DatabaseNamespace}.{listed.Name}";
            if (listed.Type == ListedCollection.Plain ? !names.ContainsKey(listed.Name) : !selection.Includes(fullName))
                continue;
            if (listed.Options.TryGetValue("viewOn", out var read) && names.TryGetValue(read.AsString, out var renamed))
                listed.Options["viewOn"] = renamed;
            var name = names.GetValueOrDefault(listed.Name, listed.Name);
            pairs.Add(new CollectionPair(fullName, name, await WithIndexesAsync(Source, listed, cancellation),
                present.TryGetValue(name, out var copy) ? await WithIndexesAsync(Target, copy, cancellation) : null));
        }
        return pairs;
    }

    /// <summary>Returns the first refusal; null if all commands have run.</summary>
    public async Task<Finding?> TryAsync(IEnumerable<BsonDocument> commands, CancellationToken cancellation)
    {
        foreach (var command in commands)
        {
            var text = CollectionChange.TextOf(command);
            try
            {
                await Target.RunCommandAsync<BsonDocument>(command, null, cancellation);
            }
            catch (MongoCommandException refused)
            {
                return new Finding("definition_left_out", $"the target refuses {text}: {refused.ErrorMessage}",
                    $"grant the roles readWrite and dbAdmin on {Target.DatabaseNamespace}, or remove the cause");
            }
            Context.Target.Altered(text);
        }
        return null;
    }

    private static async Task<IEnumerable<ListedCollection>> ListAsync(
        IMongoDatabase database, CancellationToken cancellation)
    {
        using var all = await database.ListCollectionsAsync(null, cancellation);
        return (await all.ToListAsync(cancellation))
            .Select(it => new ListedCollection(it["name"].AsString, $"{it["type"]}", it["options"].AsBsonDocument, []))
            .Where(it => !it.Name.StartsWith("system.", StringComparison.Ordinal))
            .OrderBy(it => it.Name, StringComparer.Ordinal);
    }

    private static async Task<ListedCollection> WithIndexesAsync(
        IMongoDatabase database, ListedCollection listed, CancellationToken cancellation) =>
        listed.Type == ListedCollection.View ? listed
            : listed with { Indexes = await Mongo.Source.Catalog.IndexesAsync(database, listed.Name, cancellation) };
}
