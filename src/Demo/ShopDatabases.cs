namespace Millrace.Demo;

/// <summary>The values of <c>--source</c>.</summary>
internal static class ShopDatabases
{
    public const string Default = "postgres";

    public static readonly string[] Names = [Default, "mysql", "mongodb"];

    /// <summary>The start of the topics' names, up to the table's.</summary>
    public static string Topics(string source) =>
        $"{PrivateMillrace.TopicPrefix}.{(source == Default ? "public" : ServerDatabase.Database)}.";

    /// <summary>Finds or installs the server, starts it, and fills the shop's tables.</summary>
    public static async Task<IShopDatabase> CreateAsync(
        DemoOptions options, string directory, Guard guard, Action<string> report, CancellationToken cancelled)
    {
        return options.Source switch
        {
            "mysql" => await new MySqlDatabase(directory, guard).CreateAsync(report, cancelled),
            "mongodb" => await new MongoDatabase(directory, guard).CreateAsync(report, cancelled),
            _ => await PrivatePostgres.CreateAsync(
                await PostgresPrograms.FindAsync(options.PostgresPrograms, directory, report, cancelled),
                directory, FreePort.Next(), guard, cancelled),
        };
    }
}
