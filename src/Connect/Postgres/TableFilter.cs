using System.Collections.Immutable;
using Millrace.Connect.Config;

namespace Millrace.Connect.Postgres;

/// <summary>Which schemas, tables and columns are captured, and which columns make the record key.</summary>
internal sealed class TableFilter
{
    private readonly IReadOnlyList<UserPattern> _schemaInclude;
    private readonly IReadOnlyList<UserPattern> _schemaExclude;
    private readonly IReadOnlyList<UserPattern> _tableInclude;
    private readonly IReadOnlyList<UserPattern> _tableExclude;
    private readonly IReadOnlyList<UserPattern> _rowState;
    private readonly bool _viaRoot;
    private volatile ImmutableHashSet<string> _added = []; // one task adds, any reads

    public TableFilter(ConnectorConfig config)
    {
        _schemaInclude = config.Regexes("schema.include.list");
        _schemaExclude = config.Regexes("schema.exclude.list");
        _tableInclude = config.Regexes("table.include.list");
        _tableExclude = config.Regexes("table.exclude.list");
        Columns = new ColumnRules(config);
        _viaRoot = config.Bool("publish.via.partition.root");
        _rowState = config.Regexes("row.state.include.list");
        Keys = new RecordKeys(config);
        NeedsOldRows = !config.List("skipped.operations").ToHashSet().IsSupersetOf(["u", "d"]);
        if (config.String("signal.data.collection") is { Length: > 0 } signals)
            Add(signals);
    }

    public ColumnRules Columns { get; }

    public RecordKeys Keys { get; }

    /// <summary>Whether updates or deletes are captured.</summary>
    public bool NeedsOldRows { get; }

    /// <summary>Captures one more table, whatever the lists say.</summary>
    public void Add(string table) => _added = _added.Add(table);

    public bool IncludesTable(string schema, string table)
    {
        var name = $"{schema}.{table}";
        return schema is not ("pg_catalog" or "information_schema" or "pg_toast")
            && (_added.Contains(name)
                || (Passes(schema, _schemaInclude, _schemaExclude) && Passes(name, _tableInclude, _tableExclude)));
    }

    /// <summary>The tables whose rows are captured.</summary>
    public IReadOnlyList<TableDescription> Captured(IEnumerable<TableDescription> tables) =>
        [.. tables.Where(t => IncludesTable(t.Schema, t.Name) && HasTopic(t))];

    /// <summary>Roots of partitions have one, or else the partitions, never both.</summary>
    public bool HasTopic(TableDescription table) => _viaRoot ? !table.IsPartition : table.Kind == 'r';

    /// <summary>Whether the last version of each row of a table is kept.</summary>
    public bool KeepsRows(string schema, string table) =>
        _rowState.Count > 0 && _rowState.Any(e => e.IsMatch($"{schema}.{table}"));

    /// <summary>The same, also by a rule for one of its parents.</summary>
    public bool KeepsRows(TableDescription table) => _rowState.Any(e => table.RuleNames.Any(e.IsMatch));

    private static bool Passes(string name, IReadOnlyList<UserPattern> include, IReadOnlyList<UserPattern> exclude) =>
        (include.Count == 0 || include.Any(e => e.IsMatch(name))) && !exclude.Any(e => e.IsMatch(name));
}
