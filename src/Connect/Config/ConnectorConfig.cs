using System.Text.RegularExpressions;
using Millrace.Base.Config;
using Millrace.Credentials.Certificates;

namespace Millrace.Connect.Config;

/// <summary>
/// The validated configuration of a connector, as its plugin returns it, or of a plain Kafka client. Immutable.
/// </summary>
public sealed class ConnectorConfig : SettingValues
{
    private Dictionary<string, string> _values;

    /// <param name="values">Validated values in their normal form, with every default filled in.</param>
    /// <param name="given">The properties as they were given.</param>
    internal ConnectorConfig(Dictionary<string, string> values, IReadOnlyDictionary<string, string> given) =>
        (_values, Given) = (values, given);

    public string Name => _values["name"];

    /// <summary>The properties as they were given.</summary>
    public IReadOnlyDictionary<string, string> Given { get; private set; }

    /// <summary>Null unless it is a capture's, as a reader with its own tables and masks sees it.</summary>
    internal ReaderSelection? ReaderSelection { get; private set; }

    /// <summary>The warning that names the properties without effect; empty if there are none.</summary>
    public IReadOnlyList<string> Ignored { get; internal init; } = [];

    /// <summary>What the server or worker that runs the connector allows it and provides for it.</summary>
    public ConnectorContext Context { get; private set; } = ConnectorContext.OfCommand;

    /// <summary>The defaults with which the connector's pipeline was created.</summary>
    public Compatibility Compatibility =>
        Context.Compatibility.OfObject(Given.GetValueOrDefault(Compatibility.Setting));

    /// <summary>The login to the server's own cluster; null if that needs none.</summary>
    internal (string BootstrapServers, IReadOnlyDictionary<string, string> Properties)? Login { get; init; }

    /// <summary>Resolves the references again; null if there are none.</summary>
    internal Func<ConnectorConfig>? Reread { get; private set; }

    /// <summary>The source of <see cref="Login"/>.</summary>
    private ConnectorLogin? Logins { get; init; }

    /// <summary>Returns the source connectors of the same cluster, as far as they are known.</summary>
    internal Func<CancellationToken, Task<IReadOnlyList<NearbySource>>> Sources { get; private set; } =
        _ => Task.FromResult<IReadOnlyList<NearbySource>>([]);

    /// <summary>The connector's own bootstrap.servers; null if it is not set.</summary>
    public string? BootstrapServers => this[KafkaProperties.BootstrapServers] is { Length: > 0 } own ? own : null;

    /// <summary>
    /// Returns the connector's properties, with the client's connection settings added if they do not set
    /// bootstrap.servers.
    /// </summary>
    public static IReadOnlyDictionary<string, string> WithCluster(
        IReadOnlyDictionary<string, string> client, IReadOnlyDictionary<string, string> properties)
    {
        // A client prefers sasl.jaas.config, so the client's would override the connector's own user.
        if (properties.Any(p => NameOf(p) == "sasl.username" && p.Value.Length > 0))
            client = client.Where(p => p.Key != "sasl.jaas.config").ToDictionary();
        return properties.Any(p => NameOf(p) == "bootstrap.servers" && p.Value.Length > 0) ? properties
            : properties.Where(p => NameOf(p) != "bootstrap.servers").UnionBy(
                client.Where(p => KafkaProperties.Client.Any(c => c.Name == NameOf(p))), NameOf).ToDictionary();

        static string NameOf(KeyValuePair<string, string> property)
        {
            var key = KafkaProperties.Overridden(property.Key) ?? property.Key;
            return KafkaProperties.All.FirstOrDefault(p => p.Name == key || p.Aliases.Contains(key))?.Name
                ?? property.Key;
        }
    }

    /// <summary>
    /// Validates the connection settings among a Kafka client's properties, under their Java or librdkafka names. Other
    /// entries of a client.properties file do not apply here and are ignored, also if they resemble one of the numbers.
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
            else if (Spelling.IsTypo(key, known.Where(p => p.Type != ConfigType.Long).Select(p => p.Name)))
                throw new ConfigException(key, null, Spelling.Unknown(key, known.Select(p => p.Name)));
            else if (KafkaProperties.IsAboutSecurity(key))
                throw new ConfigException(key, null,
                    $"is not supported. Supported properties: {string.Join(", ", known.Select(p => p.Name))}");
        }
        PropertyChecks.CheckAddresses(values["bootstrap.servers"]);
        return new ConnectorConfig(values, properties);
    }

    /// <summary>Returns this configuration with the login of a user, which replaces its own security properties.
    /// </summary>
    /// <param name="login">The server's cluster.</param>
    /// <param name="user">The user's name; null for the server itself.</param>
    internal ConnectorConfig As(ConnectorLogin? login, string? user)
    {
        var properties = login?.PropertiesOf(user);
        var hasLogin = properties is { Count: > 0 };
        var replaced = Given.Keys.Where(key => (KafkaProperties.Overridden(key) ?? key).Split('.')[0] is "sasl"
            or "security");
        var warning = hasLogin && BootstrapServers is null && replaced.Any()
            ? $"{string.Join(", ", replaced)}: no effect without bootstrap.servers; see {ConnectorLogin.Property}"
            : user is not null && properties is { Count: 0 }
                ? $"{ConnectorLogin.Property}: no effect, the server has no authentication" : null;
        return new(_values, user is null ? Given
            : new Dictionary<string, string>(Given) { [ConnectorLogin.Property] = $"User:{user}" })
        {
            Login = hasLogin ? (login!.BootstrapServers, properties!) : null,
            Logins = login,
            Reread = Reread,
            Context = Context,
            Ignored = warning is null ? Ignored : [.. Ignored, warning],
        };
    }

    /// <summary>Returns a copy with other properties, and with the login of the user who runs another connector.
    /// </summary>
    internal ConnectorConfig AsOwnerOf(ConnectorConfig other, IReadOnlyDictionary<string, string> changes)
    {
        var copy = With(changes.UnionBy(_values, it => it.Key).ToDictionary());
        copy.Given = changes.UnionBy(Given, it => it.Key).ToDictionary();
        return copy.As(Logins, ConnectorLogin.UserOf(other.Given));
    }

    /// <summary>Returns this configuration with the server's own login.</summary>
    internal ConnectorConfig AsServer() => As(Logins, null);

    /// <summary>All values, for components that parse their own properties.</summary>
    public IReadOnlyDictionary<string, string> All => _values;

    public override string TextOf(ConfigDefinition setting) => _values[setting.Name];

    /// <summary>A property that is a part of a <see cref="Keystore"/> or a <see cref="Truststore"/>.</summary>
    public TlsSetting Tls(StringSetting key) => new(key.Name, this[key]);

    /// <summary>Comma-separated expressions, each matching whole names without regard to case.</summary>
    public IReadOnlyList<UserPattern> Regexes(ConfigDefinition key) => Regexes(key.Name, TextOf(key));

    /// <summary>The expressions of a property that not every kind of connector has.</summary>
    internal IReadOnlyList<UserPattern> RegexesIfAny(string key) => Regexes(key, _values.GetValueOrDefault(key, ""));

    /// <summary>The expressions of a property whose name is not in the table.</summary>
    /// <exception cref="ConfigException">An expression is invalid.</exception>
    internal static IReadOnlyList<UserPattern> Regexes(string key, string value) =>
        [.. Split(value).Select(expression => new UserPattern(key, expression, isForNames: true))];

    /// <summary>The properties whose names start with the prefix, sorted by name.</summary>
    public IEnumerable<KeyValuePair<string, string>> Family(string prefix) => _values
        .Where(p => p.Key.StartsWith(prefix, StringComparison.Ordinal)).OrderBy(p => p.Key, StringComparer.Ordinal);

    /// <summary>Returns a copy whose preflight knows the source connectors of its cluster.</summary>
    public ConnectorConfig Beside(Func<CancellationToken, Task<IReadOnlyList<NearbySource>>> sources)
    {
        var copy = With(_values);
        copy.Sources = sources;
        return copy;
    }

    /// <summary>Returns a copy that runs in a context.</summary>
    public ConnectorConfig In(ConnectorContext context)
    {
        var copy = With(_values);
        copy.Context = context;
        return copy;
    }

    /// <summary>Returns a copy that can read its references again.</summary>
    /// <param name="reread">Resolves and validates the same properties; null if they have no references.</param>
    public ConnectorConfig Rereading(Func<ConnectorConfig>? reread)
    {
        var copy = With(_values);
        copy.Reread = reread;
        return copy;
    }

    /// <summary>
    /// For a login: returns a copy with the present values of the references in its secrets and users. The old values
    /// stay if a reference cannot be read, as while its file is replaced.
    /// </summary>
    internal ConnectorConfig Fresh()
    {
        try
        {
            return Reread?.Invoke() is not { } now ? this : With(now._values
                .Where(value => Secrets.IsSecret(value.Key) || value.Key.EndsWith(".user", StringComparison.Ordinal))
                .UnionBy(_values, value => value.Key).ToDictionary());
        }
        catch (ConfigException)
        {
            return this;
        }
    }

    /// <summary>Returns a copy with a reader's lists. An empty value stands for a property that is absent.</summary>
    internal ConnectorConfig For(ReaderSelection reader, IReadOnlyDictionary<string, string> lists)
    {
        var values = lists.Where(it => it.Value.Length > 0 || _values.ContainsKey(it.Key));
        var copy = With(values.UnionBy(_values, it => it.Key).ToDictionary());
        copy.Given = Given.Where(it => !lists.ContainsKey(it.Key))
            .Concat(lists.Where(it => it.Value.Length > 0)).ToDictionary();
        copy.ReaderSelection = reader;
        return copy;
    }

    /// <summary>Returns a copy with other values.</summary>
    internal ConnectorConfig With(Dictionary<string, string> values)
    {
        var copy = (ConnectorConfig)MemberwiseClone();
        copy._values = values;
        return copy;
    }

    /// <summary>Splits at commas that are not escaped, as Debezium does.</summary>
    internal static IEnumerable<string> Split(string list) => Regex.Split(list, @"(?<!\\),")
        .Select(e => e.Replace("\\,", ",", StringComparison.Ordinal).Trim()).Where(e => e.Length > 0);

    /// <summary>How many regular expressions the lists in these properties have together.</summary>
    public static int CountPatterns(IReadOnlyDictionary<string, string> properties) =>
        properties.Where(property => IsPatternList(property.Key.Trim())).Sum(list => Split(list.Value).Count());

    /// <summary>Joins a list's items. In a list of expressions, commas are escaped for <see cref="Split"/>.</summary>
    public static string Join(string key, IEnumerable<string> items) =>
        string.Join(',', IsPatternList(key) ? items.Select(item => Regex.Replace(item, @"(?<!\\),", @"\,")) : items);

    /// <summary>
    /// Whether a property lists regular expressions. Debezium's naming conventions decide, because a file is read
    /// before its connector's class is known.
    /// </summary>
    internal static bool IsPatternList(string key) => Regex.IsMatch(key,
        @"(?<!^field)\.(in|ex)clude\.list$|^(schema|table|column)\.(white|black)list$"
        + @"|^topic\.creation\..+\.(in|ex)clude$"
        + @"|^column\.(mask|truncate)\.|^(column|datatype)\.propagate\.source\.type$"
        + @"|^replica\.identity\.autoset\.values$|^snapshot\.include\.collection\.list$");
}
