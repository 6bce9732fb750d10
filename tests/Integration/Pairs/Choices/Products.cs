namespace Millrace.Integration.Pairs.Choices;

/// <summary>The sources and targets, by the names that their test servers have.</summary>
internal static class Products
{
    public const string Postgres = "postgresql", MySql = "mysql", MariaDb = "mariadb", Mongo = "mongodb";
    public const string ClickHouse = "clickhouse", Iceberg = "iceberg", Redis = "redis", Search = "opensearch";
    public const string Topics = "topics", Webhook = "webhook";

    public static IReadOnlyList<string> Sources { get; } = [Postgres, MySql, MariaDb, Mongo];

    public static IReadOnlyList<string> Targets { get; } =
        [Postgres, ClickHouse, MySql, Redis, Webhook, Topics, Mongo, Iceberg, Search, MariaDb];

    public static bool IsRelational(string product) => product is Postgres or MySql or MariaDb;

    /// <summary>Whether the target gets the source's own SQL.</summary>
    public static bool AreOneFamily(string source, string target) =>
        IsRelational(source) && IsRelational(target) && (source == Postgres) == (target == Postgres);

    public static bool IsAnalytic(string product) => product is ClickHouse or Iceberg;
}
