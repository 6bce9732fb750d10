using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Connect.Postgres;
using Millrace.Connect.Postgres.Io;
using Millrace.Connect.Runtime;
using Millrace.Connect.Runtime.Io;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Config;

/// <summary>
/// The validated configuration of a connector. <see cref="Of"/> validates every value and rejects unknown keys, because
/// a misspelled include list would capture everything.
/// </summary>
public sealed class ConnectorConfig
{
    private readonly Dictionary<string, string> _values;

    private ConnectorConfig(Dictionary<string, string> values) => _values = values;

    /// <summary>The properties that are supported, with a sentence on each.</summary>
    public static IEnumerable<(string Name, string Documentation)> Properties =>
        PostgresProperties.All.Values.Select(property => (property.Name, property.Doc));

    public string Name => String("name");

    /// <summary>The properties as they were given.</summary>
    public IReadOnlyDictionary<string, string> Given { get; private init; } = new Dictionary<string, string>();

    /// <summary>The warning that names the properties without effect; empty if there are none.</summary>
    public IReadOnlyList<string> Ignored { get; private set; } = [];

    /// <summary>The connector's own bootstrap.servers; null if it is not set.</summary>
    public string? BootstrapServers => String("bootstrap.servers") is { Length: > 0 } own ? own : null;

    /// <summary>Reads a Java .properties file.</summary>
    public static ConnectorConfig Load(string path) => Of(PropertiesFile.Load(path));

    /// <summary>Checks properties and fills in defaults.</summary>
    /// <exception cref="ConfigException">Lists every invalid property.</exception>
    public static ConnectorConfig Of(IReadOnlyDictionary<string, string> given)
    {
        var report = new ConfigReport();
        var properties = LegacyProperties.Translate(given, report);
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        // Names with a prefix of Kafka Connect's come first, so that a plain name overrides them.
        foreach (var key in properties.Keys.OrderBy(key => KafkaProperties.Overridden(key) is null))
            report.Check(() => Read(properties, key, values, report));
        foreach (var property in PostgresProperties.All.Values)
        {
            if (property.Required && values.GetValueOrDefault(property.Name, "").Length == 0)
                report.Add(property.Name, null, $"is required: {property.Doc}");
            values.TryAdd(property.Name, property.Default ?? "");
        }
        PropertyChecks.CheckTogether(values, report);
        var config = new ConnectorConfig(values) { Given = new Dictionary<string, string>(given) };
        config.CheckParts(report);
        report.ThrowIfWrong();
        config.Ignored = report.Warning is { } warning ? [warning] : [];
        return config;
    }

    /// <summary>
    /// Returns the connector's properties, with the client's connection settings added if they do not set
    /// bootstrap.servers.
    /// </summary>
    public static IReadOnlyDictionary<string, string> WithCluster(
        IReadOnlyDictionary<string, string> client, IReadOnlyDictionary<string, string> properties)
    {
        return properties.Any(p => NameOf(p) == "bootstrap.servers" && p.Value.Length > 0) ? properties
            : properties.Where(p => NameOf(p) != "bootstrap.servers").UnionBy(
                client.Where(p => KafkaProperties.Client.Any(c => c.Name == NameOf(p))), NameOf).ToDictionary();

        static string NameOf(KeyValuePair<string, string> property) =>
            PostgresProperties.Named(KafkaProperties.Overridden(property.Key) ?? property.Key)?.Name ?? property.Key;
    }

    /// <summary>
    /// Validates the connection settings among a Kafka client's properties, under their Java or librdkafka names. Other
    /// entries of a client.properties file do not apply here and are ignored.
    /// </summary>
    /// <exception cref="ConfigException">A value is invalid, or a name is misspelled or unsupported.</exception>
    internal static ConnectorConfig OfClient(IReadOnlyDictionary<string, string> properties)
    {
        var known = KafkaProperties.Client;
        var values = known.ToDictionary(p => p.Name, p => p.Default ?? "", StringComparer.Ordinal);
        foreach (var (key, value) in properties)
        {
            if (known.FirstOrDefault(p => p.Name == key || p.Aliases.Contains(key)) is { } property)
                values[property.Name] = PropertyChecks.Checked(property, value);
            else if (Spelling.IsTypo(key, known.Select(p => p.Name)))
                throw new ConfigException(key, null, Spelling.Unknown(key, known.Select(p => p.Name)));
            else if (KafkaProperties.IsAboutSecurity(key))
                throw new ConfigException(key, null,
                    $"is not supported. Supported properties: {string.Join(", ", known.Select(p => p.Name))}");
        }
        PropertyChecks.CheckAddresses(values["bootstrap.servers"]);
        return new ConnectorConfig(values);
    }

    /// <summary>All values, for components that parse their own properties.</summary>
    internal IReadOnlyDictionary<string, string> All => _values;

    internal string String(string key) => _values[key];

    internal bool Bool(string key) => _values[key] == "true";

    internal int Int(string key) => int.Parse(_values[key], CultureInfo.InvariantCulture);

    internal long Long(string key) => long.Parse(_values[key], CultureInfo.InvariantCulture);

    internal IReadOnlyList<string> List(string key) =>
        _values[key].Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Comma-separated expressions, each matching whole names without regard to case.</summary>
    internal IReadOnlyList<UserPattern> Regexes(string key) => Regexes(key, _values[key]);

    /// <summary>The expressions of a property whose name is not in the table.</summary>
    /// <exception cref="ConfigException">An expression is invalid.</exception>
    internal static IReadOnlyList<UserPattern> Regexes(string key, string value) =>
        [.. Split(value).Select(expression => new UserPattern(key, expression, ignoreCase: true))];

    /// <summary>The properties whose names start with the prefix, sorted by name.</summary>
    internal IEnumerable<KeyValuePair<string, string>> Family(string prefix) => _values
        .Where(p => p.Key.StartsWith(prefix, StringComparison.Ordinal)).OrderBy(p => p.Key, StringComparer.Ordinal);

    /// <summary>Splits at commas that are not escaped, as Debezium does.</summary>
    internal static IEnumerable<string> Split(string list) => Regex.Split(list, @"(?<!\\),")
        .Select(e => e.Replace("\\,", ",", StringComparison.Ordinal).Trim()).Where(e => e.Length > 0);

    /// <summary>Joins a list's items. In a list of expressions, commas are escaped for <see cref="Split"/>.</summary>
    public static string Join(string key, IEnumerable<string> items)
    {
        var isPatterns = PostgresProperties.Named(key)?.Type == PropertyType.RegexList || ColumnRules.IsRule(key)
            || Regex.IsMatch(key, @"^(schema|table|column)\.(white|black)list$|^replica\.identity\.autoset\.values$"
                + @"|^topic\.creation\..+\.(in|ex)clude$|\.reselect\.columns\.(in|ex)clude\.list$");
        return string.Join(',', isPatterns ? items.Select(item => Regex.Replace(item, @"(?<!\\),", @"\,")) : items);
    }

    /// <summary>Whether the key belongs to a family whose names contain a user-chosen name, number or salt.</summary>
    private static bool IsFamily(string key) => key.StartsWith("transforms.", StringComparison.Ordinal)
        || key.StartsWith("predicates.", StringComparison.Ordinal) || ColumnRules.IsRule(key)
        || key.StartsWith(TopicGroups.Prefix, StringComparison.Ordinal)
        || key.StartsWith(SnapshotSelect.Prefix, StringComparison.Ordinal);

    private static void Read(IReadOnlyDictionary<string, string> properties, string key,
        Dictionary<string, string> values, ConfigReport report)
    {
        if (PostgresProperties.Named(KafkaProperties.Overridden(key) ?? key) is { } property)
        {
            values[property.Name] = PropertyChecks.Checked(property, properties[key]);
            if (property.Doc.StartsWith("Without effect", StringComparison.Ordinal))
                report.Warn(key, "it is not needed here");
        }
        else if (TransformChain.IsUnlisted(properties, key))
            report.Warn(key, $"its name is not listed in {key[..key.IndexOf('.', StringComparison.Ordinal)]}");
        else if (IsFamily(key) || ReselectedColumns.Owns(properties, key))
            values[key] = properties[key];
        else if ((IgnoredProperties.ReasonOf(key) ?? ForeignProperties.ReasonOf(key)) is { } reason)
            report.Warn(key, reason);
        else
            report.Add(key, null, Spelling.Unknown(key, PostgresProperties.All.Keys));
    }

    /// <summary>Constructs the parts that parse properties of their own.</summary>
    private void CheckParts(ConfigReport report)
    {
        report.Check(() => _ = new ColumnRules(this));
        report.Check(() => _ = new TopicNaming(this));
        report.Check(() => _ = new RecordKeys(this));
        report.Check(() => _ = new ReplicaIdentities(this));
        report.Check(() => SnapshotSelect.Check(this));
        report.Check(() => TransformChain.Of(_values, _ => { }, report));
        report.Check(() => _ = new KafkaEndpoint("", this));
        report.Check(() => _ = new TopicGroups(this));
        report.Check(() => PostgresEndpoint.Of(this));
        report.Check(() => ReselectedColumns.Of(this));
        report.Check(() => StreamRequest.OptionsOf(this));
        report.Check(() => this.ValueModes());
    }
}
