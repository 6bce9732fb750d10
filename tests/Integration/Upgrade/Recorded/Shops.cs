using Millrace.Integration.Migrations;

namespace Millrace.Integration.Upgrade.Recorded;

/// <summary>The databases of one recording's pipelines. Each shop has customers and orders, and a copy.</summary>
internal abstract class Shops(IRecordedServer source, IRelationalServer target) : IAsyncDisposable
{
    /// <summary>The name of customer 2, whose row never changes in a source.</summary>
    public const string Unchanged = "unchanged";

    public IRecordedServer Source => source;

    public IRelationalServer Target => target;

    public IEnumerable<IRecordedServer> Servers => new[] { source, target }.Distinct();

    public static Shops Of(string product) => product switch
    {
        "postgresql" => new RelationalShops(new RecordedPostgres(11_301)),
        "mysql" => new RelationalShops(new RecordedMySql(product, 11_302)),
        "mariadb" => new RelationalShops(new RecordedMySql(product, 11_303)),
        _ => new MongoShops(new RecordedMongo(11_304), new RecordedPostgres(11_305)),
    };

    public static string CopyName(string shop) => $"{shop}_copy";

    public TestDatabase CopyOf(string shop) => target.Database(CopyName(shop));

    /// <summary>Creates orders 1 to 9, at least one of them with this note.</summary>
    public abstract Task CreateAsync(string shop, string note);

    /// <summary>Deletes an order, updates the next one, and inserts one whose total is above 1,000.</summary>
    public abstract Task ChangeAsync(string shop, int order);

    public abstract Task MigrateAsync(string shop);

    /// <summary>What <see cref="CopiedAsync"/> must return, according to the source.</summary>
    public abstract Task<string> ExpectedAsync(string shop);

    public abstract Task<string> CopiedAsync(string shop);

    public async ValueTask DisposeAsync()
    {
        foreach (var server in Servers)
            await server.DisposeAsync();
    }
}
