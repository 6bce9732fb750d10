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

    /// <summary>The ports are in the archives: from 11301 on for format 3, from 11401 on for 4, and so on.</summary>
    public static int PortsOf(int format) => 11_000 + 100 * format;

    public static Shops Of(string product, int format)
    {
        var ports = PortsOf(format);
        return product switch
        {
            "postgresql" => new RelationalShops(new RecordedPostgres(ports + 1)),
            "mysql" => new RelationalShops(new RecordedMySql(product, ports + 2)),
            "mariadb" => new RelationalShops(new RecordedMySql(product, ports + 3)),
            _ => new MongoShops(new RecordedMongo(ports + 4), new RecordedPostgres(ports + 5), format),
        };
    }

    public static string CopyName(string shop) => $"{shop}_copy";

    public TestDatabase CopyOf(string shop) => target.Database(CopyName(shop));

    public string TopicOf(string shop, string table) =>
        $"{shop}.{(source is RecordedPostgres ? "public" : shop)}.{table}";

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
