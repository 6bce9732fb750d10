using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>Chooses the columns of a table's record key: those of message.key.columns, or else the table's own key.
/// </summary>
internal sealed class RecordKeys
{
    public const string Property = "message.key.columns";

    /// <exception cref="ConfigException">message.key.columns is malformed.</exception>
    public RecordKeys(ConnectorConfig config)
    {
        var text = config.All.GetValueOrDefault(Property, "");
        Rules = [.. text.Split(';', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(Of)];

        KeyRule Of(string part)
        {
            var colon = part.LastIndexOf(':');
            var columns = part[(colon + 1)..].Split(',', StringSplitOptions.TrimEntries);
            if (colon < 1 || columns.Any(c => c.Length == 0))
                throw new ConfigException(Property, text, "must look like schema.table:col,col;schema.t2:col");
            return new KeyRule(new UserPattern(Property, part[..colon], isForNames: true), columns);
        }
    }

    public IReadOnlyList<KeyRule> Rules { get; }

    /// <summary>The first entry for the table, or else for its nearest parent that has one.</summary>
    public KeyRule? RuleOf(IRuleTable table) => Rules.Count == 0 ? null
        : table.RuleNames.SelectMany(name => Rules.Where(rule => rule.Table.IsMatch(name))).FirstOrDefault();
}

/// <summary>One entry of message.key.columns.</summary>
internal sealed record KeyRule(UserPattern Table, IReadOnlyList<string> Columns)
{
    /// <summary>The entry's columns as the table spells them. Case matters only between columns that differ in it.
    /// </summary>
    public IReadOnlyList<string> ColumnsAmong(IEnumerable<string> names) =>
    [
        .. Columns.Select(column => names.Contains(column) ? column
            : names.FirstOrDefault(name => name.Equals(column, StringComparison.OrdinalIgnoreCase), column)).Distinct(),
    ];
}
