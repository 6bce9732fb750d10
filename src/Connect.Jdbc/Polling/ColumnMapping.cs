using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>The configured offset columns of one kind: the same for all tables, or by expression. Immutable.</summary>
internal sealed class ColumnMapping
{
    private readonly string _mapping;
    private readonly IReadOnlyList<string> _common;
    private readonly List<(UserPattern Tables, string[] Columns)> _entries = [];

    /// <param name="config">The connector's properties.</param>
    /// <param name="common">The property with the columns of all tables.</param>
    /// <param name="mapping">The property with entries such as expression:column or expression:[column|column].</param>
    /// <exception cref="ConfigException">An entry is malformed.</exception>
    public ColumnMapping(ConnectorConfig config, ConfigDefinition common, ListSetting mapping)
    {
        _mapping = mapping;
        _common = ConfigText.Items(config.TextOf(common));
        var takesSeveral = common is ListSetting;
        if (!takesSeveral && _common.Count > 1)
            throw new ConfigException(common, config.TextOf(common), "must name one column");
        foreach (var entry in config[mapping])
        {
            var parts = entry.Split(':', StringSplitOptions.TrimEntries);
            string[] columns = parts switch
            {
                [_, ['[', .. var list, ']']] when takesSeveral => list.Split('|', StringSplitOptions.TrimEntries),
                [_, var column] when !takesSeveral => [column],
                _ => [""],
            };
            if (columns.Contains(""))
                throw new ConfigException(mapping, entry,
                    $"must have entries such as {(takesSeveral ? "expression:[column|column]" : "expression:column")}");
            _entries.Add((new UserPattern(mapping, parts[0]), columns));
        }
        Property = _entries.Count > 0 ? mapping : common;
    }

    /// <summary>The property that names the columns.</summary>
    public string Property { get; }

    /// <exception cref="ConnectorException">Not exactly one expression matches the table.</exception>
    public IReadOnlyList<string> Of(PolledTable table)
    {
        if (_entries.Count == 0)
            return _common;
        var matching = _entries.FindAll(entry => entry.Tables.IsMatch(table.Label));
        return matching is [var only] ? only.Columns : throw new ConnectorException(
            $"{matching.Count} entries of {_mapping} match {table.Label}", "let exactly one entry match each table");
    }
}
