namespace Millrace.Integration.Released;

/// <summary>
/// The scripts of each test method. What a script needs decides its set, so a new script needs no entry here.
/// </summary>
public static class ScriptSets
{
    public static IEnumerable<TheoryDataRow<string>> ShortForm => Members(nameof(ShortForm));

    public static IEnumerable<TheoryDataRow<string>> Pipelines => Members(nameof(Pipelines));

    public static IEnumerable<TheoryDataRow<string>> CaptureAndSql => Members(nameof(CaptureAndSql));

    public static IEnumerable<TheoryDataRow<string>> Cluster => Members(nameof(Cluster));

    public static IEnumerable<TheoryDataRow<string>> Packages => Members(nameof(Packages));

    public static IEnumerable<TheoryDataRow<string>> SingleNode => Members(nameof(SingleNode));

    public static IEnumerable<TheoryDataRow<string>> Release03 => Members(nameof(Release03));

    public static IEnumerable<TheoryDataRow<string>> Release03Defaults => Members(nameof(Release03Defaults));

    public static IEnumerable<TheoryDataRow<string>> Release06 => Members(nameof(Release06));

    public static IEnumerable<TheoryDataRow<string>> Release06Defaults => Members(nameof(Release06Defaults));

    public static IEnumerable<TheoryDataRow<string>> PostgresValues => Members(nameof(PostgresValues));

    public static IEnumerable<TheoryDataRow<string>> MySqlValues => Members(nameof(MySqlValues));

    private static IEnumerable<TheoryDataRow<string>> Members(string set) => ReleasedScript.All
        .Where(script => SetOf(script) == set).Select(script => new TheoryDataRow<string>(script.Name));

    private static string SetOf(ReleasedScript script) => script.Needs switch
    {
        _ when script.Name is "0.3.0/archive" or "0.3.0/defaults-sql" => nameof(ShortForm),
        _ when script.Name is "0.5.0/start-quick-start" or "0.5.0/start-replicate" => nameof(ShortForm),
        _ when script.Name is "0.6.0/defaults-unset" => nameof(ShortForm),
        _ when script.Name.StartsWith("0.3.0/defaults-", StringComparison.Ordinal) => nameof(Release03Defaults),
        _ when script.Name.StartsWith("0.3.0/", StringComparison.Ordinal) => nameof(Release03),
        _ when script.Name.StartsWith("0.6.0/defaults-", StringComparison.Ordinal) => nameof(Release06Defaults),
        var needs when script.Name.StartsWith("0.6.0/values-", StringComparison.Ordinal) =>
            needs.Contains("mysqld") ? nameof(MySqlValues) : nameof(PostgresValues),
        _ when script.Name.StartsWith("0.6.0/", StringComparison.Ordinal) => nameof(Release06),
        var needs when needs.Contains("etcd") => nameof(Cluster),
        var needs when needs.Contains("dotnet") => nameof(Packages),
        var needs when needs.Contains("pg_dump") => nameof(Pipelines),
        var needs when needs.Contains("psql") => nameof(CaptureAndSql),
        _ => nameof(SingleNode),
    };
}
