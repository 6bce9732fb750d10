using Millrace.Streams.Binding;
using Millrace.Streams.Planning;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Ksql;

/// <summary>A stream or table in a query's FROM.</summary>
internal sealed record KsqlSource(Relation Relation, string Alias)
{
    /// <summary>Its item in the translated FROM.</summary>
    public string Sql { get; set; } = $"{SqlType.Quote(Relation.Name)} AS {SqlType.Quote(Alias)}";

    public bool IsStream => Relation.Key is null;

    public IEnumerable<Column> Keys => (Relation.Layout?.Keys ?? Relation.Key ?? []).Select(i => Relation.Columns[i]);

    /// <summary>What * selects: the key's columns, and then the value's.</summary>
    public IEnumerable<Column> Columns =>
        Keys.Concat(Relation.Layout?.Values.Select(i => Relation.Columns[i]) ?? Relation.Columns.Except(Keys));

    /// <summary>The time of its records.</summary>
    public string Time => Of(Relation.Watermark is { } it ? Relation.AllColumns[it.Column].Name : "_timestamp");

    public string Of(string column) => $"{SqlType.Quote(Alias)}.{SqlType.Quote(column)}";

    /// <summary>A column's name in a join. One that keeps its case in records follows the alias in upper case.
    /// </summary>
    public string Prefixed(string column) => Relation.Layout?.FieldOf(column).Any(char.IsLower) == true
        ? $"{Alias.ToUpperInvariant()}_{column}" : $"{Alias}_{column}";

    public Column? Find(string name) => Columns.FirstOrDefault(column => column.Name == name)
        ?? Columns.FirstOrDefault(column => column.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
}

/// <summary>What the expressions of one query can refer to. The query fills it in while it reads its clauses.</summary>
internal sealed class KsqlScope(BindContext context)
{
    public List<KsqlSource> Sources { get; } = [];

    public List<string> GroupBy { get; } = [];

    /// <summary>The bounds of the query's own window.</summary>
    public (string Start, string End)? Window { get; set; }

    /// <summary>The key of a join that is no column of either side.</summary>
    public string? RowKey { get; set; }

    /// <summary>A joined row has the time of its latest stream.</summary>
    public string Time => Sources.FindAll(source => source.IsStream) is [_, _, ..] streams
        ? $"greatest({string.Join(", ", streams.Select(source => source.Time))})" : Sources[0].Time;

    /// <summary>Returns the SQL of a column, which may be one of ksqlDB's pseudo columns.</summary>
    /// <param name="table">Null if the name is not qualified.</param>
    public string Column(string? table, string name, Position at)
    {
        var sources = Sources.FindAll(source => table is null || source.Alias == table);
        var found = sources.FindAll(source => source.Find(name) is not null);
        if (found.Count > 1)
            throw new SqlException(SqlState.AmbiguousColumn, $"column reference \"{name}\" is ambiguous", at);
        var first = sources.FirstOrDefault();
        return name switch
        {
            _ when found is [var only] => only.Of(only.Find(name)!.Name),
            RecordLayout.RowTime when first is not null => $"ksql_millis({(table is null ? Time : first.Time)})",
            RecordLayout.WindowStart or RecordLayout.WindowEnd when Window is var (start, end) =>
                $"ksql_millis({(name == RecordLayout.WindowStart ? start : end)})",
            RecordLayout.WindowStart or RecordLayout.WindowEnd when first?.Relation.Layout?.Window is not null =>
                $"ksql_millis({first.Of(name)})",
            "rowpartition" or "rowoffset" when first is not null => first.Of("_" + name["row".Length..]),
            "rowkey" when RowKey is not null => RowKey,
            _ => throw SqlException.Unknown(SqlState.UndefinedColumn, "column", name,
                sources.SelectMany(source => source.Columns).Select(column => column.Name), at),
        };
    }

    /// <summary>Asks the binder for the type of a translated expression.</summary>
    public SqlType TypeOf(string term, Position at)
    {
        var from = Sources.Count == 0 ? "" : $" FROM {string.Join(", ", Sources.Select(source => source.Sql))}";
        try
        {
            try
            {
                return Plan($"SELECT {term}{from}");
            }
            catch (SqlException e) when (e.State == SqlState.GroupingError && GroupBy.Count > 0)
            {
                return Plan($"SELECT {term}{from} GROUP BY {string.Join(", ", GroupBy)}");
            }
        }
        catch (SqlException e)
        {
            throw new SqlException(e.State, e.Message, at) { Hint = e.Hint };
        }
    }

    private SqlType Plan(string sql) =>
        Binder.Plan(((SelectStatement)Parser.Parse(sql)[0]).Query, new Emit(), context with { IsBatch = true })
            .Columns[0].Type;
}
