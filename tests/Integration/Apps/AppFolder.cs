namespace Millrace.Integration.Apps;

/// <param name="HasOwnSchema">Whether the application has made the target's tables.</param>
internal sealed record AppPair(string Source, string Target, bool HasOwnSchema = false)
{
    public static readonly AppPair[] All =
    [
        new("postgresql", "postgresql"), new("mysql", "mysql"), new("mariadb", "mysql"), new("mysql", "postgresql"),
        new("mysql", "postgresql", HasOwnSchema: true),
    ];

    /// <summary>The source's kind of SQL, which names the application's files.</summary>
    public string Dialect => Source == "mariadb" ? "mysql" : Source;

    public bool IsOneProduct => Source == Target;

    public bool IsOneDialect => Dialect == Target;

    public override string ToString() => $"{Source}-{(HasOwnSchema ? "own" : Target)}";
}

/// <summary>An application's files. DIALECT is postgresql or mysql, and each file is optional.</summary>
internal sealed class AppFolder(string path)
{
    public string Name => Path.GetFileName(path);

    /// <summary><c>own.sql</c>: the application's PostgreSQL schema for the end of its MySQL history.</summary>
    public string? OwnSchema => Read("own.sql");

    public IEnumerable<AppPair> Pairs => AppPair.All.Where(pair =>
        Directory.Exists(Path.Combine(path, pair.Dialect)) && (!pair.HasOwnSchema || OwnSchema is not null));

    /// <summary><c>DIALECT/*.sql</c> by name: the schema, and then the migrations.</summary>
    public string[] Scripts(string dialect) =>
        [.. Directory.GetFiles(Path.Combine(path, dialect), "*.sql").Order(StringComparer.Ordinal)];

    /// <summary><c>DIALECT-admin.sql</c>: what a provider does on both sides, such as installing PostGIS.</summary>
    public string? AdminScript(string dialect) => Read($"{dialect}-admin.sql");

    /// <summary><c>DIALECT-statements.sql</c>: lines that must succeed alike on both sides after the cutover.</summary>
    public string[] Statements(string dialect) =>
        Read($"{dialect}-statements.sql")?.Split('\n', StringSplitOptions.RemoveEmptyEntries) ?? [];

    private string? Read(string file) =>
        File.Exists(Path.Combine(path, file)) ? File.ReadAllText(Path.Combine(path, file)) : null;
}
