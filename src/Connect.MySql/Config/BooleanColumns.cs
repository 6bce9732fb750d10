using Millrace.Connect.Config;
using Millrace.Connect.MySql.Types;

namespace Millrace.Connect.MySql.Config;

/// <summary>
/// Debezium's TinyIntOneToBooleanConverter. Without it a BOOLEAN column is a number, because the servers keep it as
/// TINYINT(1) and a snapshot cannot tell the two apart.
/// </summary>
internal sealed class BooleanColumns
{
    private const string Converter = "TinyIntOneToBooleanConverter";
    private static readonly string[] Options = ["type", "selector", "length.checker"];
    private readonly List<(UserPattern[] Selector, bool ChecksLength)> _converters = [];

    /// <exception cref="ConfigException">A converter is of another type.</exception>
    public BooleanColumns(ConnectorConfig config)
    {
        foreach (var name in config[MySqlProperties.Converters])
        {
            var type = config.All.GetValueOrDefault($"{name}.type") ?? "";
            if (!type.EndsWith(Converter, StringComparison.Ordinal))
                throw new ConfigException($"{name}.type", type,
                    $"must be io.debezium.connector.binlog.converters.{Converter}; Java classes cannot be loaded");
            var selector = config.All.GetValueOrDefault($"{name}.selector") ?? "";
            _converters.Add((
                [.. ConnectorConfig.Regexes($"{name}.selector", selector)],
                !"false".Equals(config.All.GetValueOrDefault($"{name}.length.checker"),
                    StringComparison.OrdinalIgnoreCase)));
        }
    }

    /// <summary>Whether a property is an option of a listed converter.</summary>
    public static bool Owns(IReadOnlyDictionary<string, string> properties, string key) =>
        (properties.GetValueOrDefault(MySqlProperties.Converters) ?? "").Split(',', StringSplitOptions.TrimEntries)
        .Any(name => Options.Any(option => key == $"{name}.{option}"));

    public bool Matches(string table, DeclaredColumn column) => column.Type == "tinyint" && _converters.Exists(it =>
        (column.Length == 1 || !it.ChecksLength)
        && (it.Selector.Length == 0 || it.Selector.Any(pattern => pattern.IsMatch($"{table}.{column.Name}"))));
}
