using Millrace.Connect.Config;

namespace Millrace.Web;

/// <summary>The response of Kafka Connect's PUT /connector-plugins/PLUGIN/config/validate.</summary>
internal static class ConfigValidation
{
    public static object Of(string plugin, IConnectors connectors, IReadOnlyDictionary<string, string> properties)
    {
        IReadOnlyList<ConfigException> problems = [];
        try
        {
            _ = connectors.Resolve(properties);
        }
        catch (ConfigException invalid)
        {
            problems = invalid.Problems;
        }

        var known = ConnectorConfig.Properties.ToList();
        var others = problems.Select(problem => problem.Key).Except(known.Select(property => property.Name));
        return new
        {
            name = plugin,
            error_count = problems.Count,
            groups = Array.Empty<string>(),
            // The value of an unknown name is not returned: it may be a password whose name is misspelt.
            configs = known.Select(p => Entry(p.Name, p.Documentation, properties.GetValueOrDefault(p.Name), problems))
                .Concat(others.Select(key => Entry(key, "", null, problems))),
        };
    }

    private static object Entry(
        string key, string documentation, string? value, IReadOnlyList<ConfigException> problems) => new
        {
            definition = new
            {
                name = Secrets.ShownKey(key),
                type = "STRING",
                required = false,
                importance = "MEDIUM",
                documentation,
                display_name = Secrets.ShownKey(key),
            },
            value = new
            {
                name = Secrets.ShownKey(key),
                value = value is null ? null : Secrets.Shown(key, value),
                recommended_values = Array.Empty<string>(),
                errors = problems.Where(problem => problem.Key == key).Select(problem => problem.Message),
                visible = true,
            },
        };
}
