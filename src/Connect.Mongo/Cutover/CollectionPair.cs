using MongoDB.Bson;

namespace Millrace.Connect.Mongo.Cutover;

/// <summary>A collection, view or time series as its catalog lists it.</summary>
/// <param name="Indexes">Without that of _id.</param>
internal sealed record ListedCollection(string Name, string Type, BsonDocument Options, List<BsonDocument> Indexes)
{
    public const string Plain = "collection", View = "view", TimeSeries = "timeseries";

    /// <summary>Those of some options that it has, in the given order.</summary>
    public BsonDocument Only(params string[] names) => new(names.Where(Options.Contains).Select(Options.GetElement));
}

/// <param name="Name">Its name in the target.</param>
/// <param name="Present">Null if the target lacks it.</param>
internal sealed record CollectionPair(string FullName, string Name, ListedCollection Source, ListedCollection? Present)
{
    public BsonDocument Drop => new("drop", Name);

    public BsonDocument Create(IEnumerable<BsonElement> options) => new BsonDocument("create", Name).AddRange(options);

    public BsonDocument Modify(IEnumerable<BsonElement> options) => new BsonDocument("collMod", Name).AddRange(options);

    public BsonDocument DropIndex(BsonDocument index) => new() { ["dropIndexes"] = Name, ["index"] = index["name"] };

    /// <summary>An index that names no collation would inherit its collection's.</summary>
    public BsonDocument CreateIndex(IEnumerable<BsonElement> index)
    {
        var options = new BsonDocument(index.Where(option => option.Name is not ("v" or "ns")));
        if (Source.Options.Contains("collation") && !options.Contains("collation"))
            options["collation"] = new BsonDocument("locale", "simple");
        return new() { ["createIndexes"] = Name, ["indexes"] = new BsonArray { options } };
    }
}
