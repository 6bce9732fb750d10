using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Control;

/// <summary>The checks of a pair whose tables get the types that the sink gives to their events.</summary>
internal sealed class SinkTables(DatabaseUrl source, DatabaseUrl target, IReadOnlyList<SurveyedTable> tables)
{
    /// <summary>The digits of the target's decimals; null for no limit.</summary>
    private int? MaxDigits => target.Scheme switch
    {
        _ when target.IsMongo => 34,
        "sqlserver" or "redshift" or "iceberg" or "snowflake" => 38,
        "mysql" or "mariadb" => 65,
        "bigquery" => 76,
        _ => null,
    };

    private bool HasOnlyMicroseconds => target.HasCatalog || target.Scheme is "redshift" or "iceberg" or "bigquery";

    /// <summary>Names what the target does not get, and the columns that it cannot hold exactly.</summary>
    public IEnumerable<Finding> Warnings()
    {
        var columns = tables.SelectMany(table => table.Columns, (table, column) => (table.FullName, Column: column));
        var generated = columns.Where(it => it.Column.IsComputed && source.IsPostgres);
        return
        [
            .. ColumnCaveats.Of(columns.SelectMany(
                it => Unheld(it.Column.Type), (it, values) => (it.FullName, it.Column.Name, values))),
            .. ColumnCaveats.OfGenerated(generated.Select(it => (it.FullName, it.Column.Name))),
            .. OfTarget().Select(finding => finding with { Severity = Severity.Hint }),
        ];
    }

    /// <summary>Names the target's tables that have rows already.</summary>
    /// <param name="nameOf">Gives a table's topic after the sink's transforms.</param>
    public async Task<List<Finding>> CheckEmptyAsync(
        ISink sink, ConnectorConfig config, Func<SurveyedTable, string> nameOf, CancellationToken cancellation)
    {
        var found = new List<Finding>();
        await using var reader = await sink.OpenReaderAsync(config, cancellation);
        foreach (var name in tables.Select(nameOf))
        {
            if (reader is not null && await reader.HasRowsAsync(name, cancellation))
                found.Add(new Finding("target_not_empty", $"the target's table {name} has rows",
                    "empty or drop it, give another target, or leave the table out with --exclude"));
        }
        return found;
    }

    private IEnumerable<Finding> OfTarget()
    {
        if (target.Scheme == "snowflake")
            yield return new Finding("target_appends", "Snowflake gets a row for each change, and not the tables' "
                + "present rows", "derive those with a dynamic table or a MERGE task");
        if (target.IsRelational)
            yield return new Finding("tables_from_records", "the target's tables get no defaults, indexes and "
                + "foreign keys", "to choose those, create the empty tables first");
        if (source.Scheme.StartsWith("mongodb", StringComparison.Ordinal) && target.IsRelational && !target.HasCatalog)
            yield return new Finding("documents_flattened", "in this target a removed field keeps its value, a value "
                + "is converted to its column's type, and the key replaces a field named id",
                "for whole documents, copy to PostgreSQL, MySQL, MariaDB or MongoDB");
    }

    private IEnumerable<string> Unheld(DataType type)
    {
        var hasDate = type.Kind is LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp;
        if (type.Kind == LogicalKind.Decimal && MaxDigits is { } digits && !(type.Precision <= digits))
            yield return $"numbers that do not fit a decimal of {digits} digits";
        if (type.Kind == LogicalKind.Decimal && source.IsPostgres)
            yield return "NaN and infinite decimals";
        if (hasDate && source.IsPostgres)
            yield return "infinite or very distant dates";
        else if (hasDate && source.HasCatalog)
            yield return "zero dates and invalid dates, such as 0000-00-00";
        if (type is { IsTemporal: true, Scale: > 6 } && HasOnlyMicroseconds)
            yield return "times with more than six digits after the point";
    }
}
