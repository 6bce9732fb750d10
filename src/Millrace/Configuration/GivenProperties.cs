using Millrace.Connect.Config;

namespace Millrace.Configuration;

/// <summary>
/// The properties of a connector or client, references resolved. It remembers where each was written, so that
/// <see cref="Check"/> can name the file and line of every problem.
/// </summary>
internal sealed class GivenProperties : Dictionary<string, string>
{
    private readonly Dictionary<string, (GivenValue Given, string Resolved)> _origins = [];
    private readonly SettingsReport _report;
    private string _place = "";

    public GivenProperties(IEnumerable<KeyValuePair<string, string>>? properties = null, SettingsReport? report = null)
        : base(properties ?? []) => _report = report ?? new SettingsReport();

    /// <summary>What precedes each key in the file, such as <c>connectors.shop.</c>.</summary>
    public string KeyPrefix { get; init; } = "";

    /// <summary>The settings of the server or worker, which may declare config providers.</summary>
    public IEnumerable<GivenValue> Host { get; init; } = [];

    /// <summary>The properties whose values still come from references.</summary>
    private IEnumerable<(string Key, GivenValue Given)> Referring => _origins
        .Where(it => it.Value.Resolved != it.Value.Given.Text && this.GetValueOrDefault(it.Key) == it.Value.Resolved)
        .Select(it => (it.Key, it.Value.Given));

    /// <exception cref="UsageException">The file cannot be read or parsed, or is a server's.</exception>
    public GivenProperties WithConnectorFile(string path)
    {
        With(SettingsFile.OfConnector(path, _report), path);

        // The file's providers have resolved its references, and the connector would report them as without effect.
        foreach (var key in Keys.Where(ConfigReferences.IsDeclaration).ToList())
            Remove(key);
        return this;
    }

    /// <exception cref="UsageException">The file cannot be read or parsed.</exception>
    public GivenProperties WithClientFile(string path) => With(SettingsFile.OfClient(path, _report), path);

    /// <param name="values">They replace the values of the same keys.</param>
    /// <param name="place">Where a missing property belongs.</param>
    public GivenProperties With(IEnumerable<GivenValue> values, string place)
    {
        _place = $"{place}: ";
        foreach (var value in values.Reverse().DistinctBy(value => value.Key).Reverse().ToList().WithProviders(Host))
        {
            var key = value.Key[KeyPrefix.Length..];
            var resolved = value.Resolve(_report);
            _origins[key] = (value, this[key] = resolved ?? value.Text);
        }

        return this;
    }

    public void Warn(string warning) => _report.Warnings.Add(warning);

    /// <summary>Prints the warnings about the files, and returns what <paramref name="build"/> makes.</summary>
    /// <exception cref="UsageException">Every problem that was found.</exception>
    public T Check<T>(Func<IReadOnlyDictionary<string, string>, T> build)
        where T : class
    {
        var built = TryBuild(build);
        if (_report.Problems.Count > 0)
            (built as IDisposable)?.Dispose();
        _report.ThrowIfRefused();
        _report.PrintWarnings();
        return built!;
    }

    /// <summary>Null if <paramref name="build"/> refuses properties; the report then has them.</summary>
    public T? TryBuild<T>(Func<IReadOnlyDictionary<string, string>, T> build)
        where T : class
    {
        try
        {
            var built = build(this);
            return built is ConnectorConfig config && build is Func<GivenProperties, ConnectorConfig> validate
                && Referring.Any() ? config.Rereading(() => validate(ResolvedAgain())) as T : built;
        }
        catch (ConfigException wrong)
        {
            _report.Problems.AddRange(wrong.Problems.Select(Describe));
            return null;
        }
    }

    /// <exception cref="ConfigException">A reference cannot be resolved.</exception>
    private GivenProperties ResolvedAgain()
    {
        var again = new GivenProperties(this);
        foreach (var (key, given) in Referring)
            again[key] = given.References.Resolve(given.Key, given.Text);
        return again;
    }

    /// <summary>The exception has the property's main name; the file may have an alias or a prefixed name.</summary>
    private string WrittenKey(ConfigException wrong) =>
        ContainsKey(wrong.Key) || wrong.Value is not { Length: > 0 } ? wrong.Key
        : Keys.Where(key => this[key].Trim() == wrong.Value)
            .OrderBy(key => !key.EndsWith(wrong.Key, StringComparison.Ordinal)).FirstOrDefault() ?? wrong.Key;

    private string Describe(ConfigException wrong)
    {
        var key = WrittenKey(wrong);
        if (!TryGetValue(key, out var value))
            return $"{_place}{KeyPrefix}{wrong.Message}";
        if (!_origins.TryGetValue(key, out var origin) || origin.Resolved != value)
            return wrong.Message;
        // What a reference resolves to may be a secret, whatever the key is.
        var shown = wrong.Value is null || origin.Given.Text == value ? wrong.Value : origin.Given.Shown;
        return $"{origin.Given.Origin}: {KeyPrefix}{new ConfigException(key, shown, wrong.Remedy).Message}";
    }
}
