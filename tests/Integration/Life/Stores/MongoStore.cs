using Millrace.Integration.Exactness;
using Millrace.Integration.Life.Databases;
using MongoDB.Bson;
using MongoDB.Driver;

namespace Millrace.Integration.Life.Stores;

/// <summary>A document for each row of a relational source.</summary>
internal sealed class MongoStore() : MongoDatabase(Side.Target)
{
    public override bool OmitsNulls => true;

    public override async Task<List<Dictionary<string, string?>>> RowsAsync(Table table, string? column = null) =>
        (await Collection(table).Find("{}").Project("{_id: 0}").ToListAsync())
        .ConvertAll(document => TargetStores.RowOf(MongoSource.JsonOf(document, countsTimes: false)));

    public override async Task<string> DumpAsync() => string.Concat(await Task.WhenAll((await TablesAsync()).Select(
        async name => (await Collection(new Table(0, name, KeyKind.Number)).Find("{}").ToListAsync()).ToJson())));

    public override async Task<Balance> BalanceAsync(Table table) => await base.BalanceAsync(table.Oddity == Oddity.Name
        ? new Table(table.Number, TargetStores.NameIn(await TablesAsync(), table.Name), table.Key)
        : table);

    protected override BsonValue IdOf(BsonDocument key) => key;
}
