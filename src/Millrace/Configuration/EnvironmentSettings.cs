using System.Collections;
using Millrace.Base.Config;

namespace Millrace.Configuration;

/// <summary>
/// Settings in the environment, by the names that Kafka's images give them: <c>KAFKA_LOG_RETENTION_HOURS</c> is
/// log.retention.hours, two underscores are one, three a dash. A variable that is meant for a broker and is not a
/// setting is named in a warning.
/// </summary>
internal static class EnvironmentSettings
{
    /// <summary>The prefix of Bitnami's image.</summary>
    public const string Bitnami = "KAFKA_CFG_";
    public const string Own = "MILLRACE_";

    /// <summary>Variable prefixes, lowest precedence first.</summary>
    private static readonly string[] Prefixes = ["CLUSTER_ID", "KAFKA_", Bitnami, Own];

    /// <summary>Variables that commands and connectors read themselves.</summary>
    private static readonly string[] NotSettings =
    [
        "MILLRACE_BOOTSTRAP", "MILLRACE_CLIENT_CONFIG", "MILLRACE_HTTP_TOKEN", "MILLRACE_HTTP_URL", "MILLRACE_PG_DUMP",
        "MILLRACE_PROFILE", "MILLRACE_SOURCE_PASSWORD", "MILLRACE_SQL_ADDRESS", "MILLRACE_TARGET_PASSWORD",
    ];

    /// <summary>
    /// The variables that are settings, lowest precedence first. Near misses are included, so that they are rejected as
    /// misspelt.
    /// </summary>
    public static IEnumerable<GivenValue> Read(IDictionary environment) =>
    [
        .. LoginSettings.FileIn(environment),
        .. Variables(environment).Select(it => ImageSecurityVariables.Applied(it.Name, it.Value)).OfType<GivenValue>(),
        .. from variable in ForBrokers(environment)
           let key = Key(variable)
           where IsSetting(key)
           orderby Array.IndexOf(Prefixes, PrefixOf(variable))
           select new GivenValue(key, (string)environment[variable]!, variable),
    ];

    /// <summary>The release whose defaults a command other than the server has.</summary>
    /// <param name="configured">That of its server or its file, which the variable overrides.</param>
    /// <exception cref="UsageException">The variable names no such release.</exception>
    public static Compatibility CommandCompatibility(Compatibility? configured = null) =>
        Environment.GetEnvironmentVariable(Compatibility.Variable) is not { Length: > 0 } name
        ? configured ?? Compatibility.Current
        : Compatibility.Find(name) ?? throw new UsageException(
            $"{Compatibility.Variable}={name}: must be {Compatibility.Choices}");

    /// <summary>The problems with security variables that are not applied. No value is shown.</summary>
    public static IEnumerable<string> Refused(IDictionary environment) =>
        from variable in Variables(environment)
        let replacement = ImageSecurityVariables.Replacement(variable.Name, variable.Value)
        where replacement is not null
        select $"{variable.Name}: this variable of Bitnami's image is not supported, and would be unsafe to ignore. "
            + $"Remove it, and {replacement}";

    /// <summary>Warnings that name the other variables that are meant for a broker, one for each reason.</summary>
    public static IEnumerable<string> Unknown(IDictionary environment) =>
        from variable in ForBrokers(environment)
        where !IsSetting(Key(variable))
            && !(variable == LoginSettings.JavaOptions && LoginSettings.FileIn(environment).Length > 0)
        group variable by WhyIgnored(variable) into variables
        select $"{string.Join(", ", variables)}: no effect, {variables.Key}";

    private static IEnumerable<(string Name, string Value)> Variables(IDictionary environment) =>
        environment.Keys.Cast<string>().Order(StringComparer.Ordinal)
            .Select(name => (name, (string)environment[name]!));

    private static IEnumerable<string> ForBrokers(IDictionary environment) =>
        from given in Variables(environment)
        let variable = given.Name
        where variable is "CLUSTER_ID" or "JMX_PORT" || Starts(variable, "KAFKA_") || Starts(variable, Own)
            || Starts(variable, "CONFLUENT_SUPPORT_") || Starts(variable, "CONFLUENT_METRICS_")
        where !NotSettings.Contains(variable) && !IsServiceLink(variable, given.Value)
        where ImageSecurityVariables.Applied(variable, given.Value) is null
            && ImageSecurityVariables.Replacement(variable, given.Value) is null
        select variable;

    /// <summary>Kubernetes and Docker set these for a service that is named kafka or millrace.</summary>
    private static bool IsServiceLink(string variable, string value) =>
        variable.Split('_') is [.., "SERVICE", "HOST" or "PORT"] or [_, "SERVICE", "PORT", ..]
            or [.., "PORT", _, "TCP"] or [.., "PORT", _, "TCP", _]
        || (variable.EndsWith("_PORT", StringComparison.Ordinal) && Starts(value, "tcp://"));

    private static bool IsSetting(string key) =>
        ServerSettings.IsKnown(key) || NearestName.Of(key, ServerSettings.Names, changes: 2) is not null;

    private static string WhyIgnored(string variable) => variable.Split('_') switch
    {
        ["MILLRACE", ..] => "there is no such setting",
        var words when words.Contains("LOG4J") => "logging.level and logging.format configure logging",
        var words when words.Contains("JMX") => "metrics are at GET /metrics",
        [.., "OPTS"] => "it is for a Java process",
        ["KAFKA", "ENABLE", "KRAFT"] => "ZooKeeper is never used",
        ["KAFKA", "CREATE", "TOPICS"] => "create topics with 'millrace topic create'",
        _ => "there is no such setting",
    };

    private static string? PrefixOf(string variable) => Array.FindLast(Prefixes, prefix => Starts(variable, prefix));

    private static string Key(string variable) => variable is "CLUSTER_ID" or "KAFKA_KRAFT_CLUSTER_ID" ? "cluster.id"
        : variable[(PrefixOf(variable)?.Length ?? 0)..].ToLowerInvariant()
            .Replace("___", "-", StringComparison.Ordinal)
            .Replace("__", "\n", StringComparison.Ordinal)
            .Replace('_', '.')
            .Replace('\n', '_');

    private static bool Starts(string text, string prefix) => text.StartsWith(prefix, StringComparison.Ordinal);
}
