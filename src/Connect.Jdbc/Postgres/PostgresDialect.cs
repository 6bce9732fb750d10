using System.Globalization;
using System.Text;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Postgres;

/// <summary>PostgreSQL's SQL. Every value is sent as text, so any type with an input function can be written.</summary>
/// <param name="extensionTypes">The quoted names of the extensions' types that the database has, by type.</param>
internal sealed class PostgresDialect(IReadOnlyDictionary<string, string> extensionTypes) : SqlDialect
{
    public const string NoNul = "PostgreSQL cannot store the character NUL in text";

    public override string Product => "PostgreSQL";

    public override bool FoldsNames => true;

    public override string PrintSettings => $"{TextSettings.Local(("IntervalStyle", "iso_8601"))}; ";

    public override bool HasTextForEveryType => true;

    public override DocumentDialect Documents => field ??= new PostgresDocuments(this);

    public override string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    public override bool Fits(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= 63 && !name.Contains('\0', StringComparison.Ordinal);

    /// <summary>An escape string, whose meaning does not depend on standard_conforming_strings.</summary>
    public override string Literal(string text) =>
        $"E'{text.Replace(@"\", @"\\", StringComparison.Ordinal).Replace("'", "''", StringComparison.Ordinal)}'";

    public override string TypeOf(RecordField field) => field.Type.Kind switch
    {
        LogicalKind.Boolean => "boolean",
        LogicalKind.Integer => field.Type.Bits switch { 64 => "bigint", 32 => "integer", _ => "smallint" },
        LogicalKind.Float => field.Type.Bits == 32 ? "real" : "double precision",
        LogicalKind.Decimal => field.Type.Precision is null ? "numeric" : DecimalType(field.Type, 1000, 1000, 0),
        LogicalKind.Bytes => "bytea",
        LogicalKind.Bits => field.Type.Length is > 0 and < 1 << 26 ? $"bit({field.Type.Length})" : "varbit",
        LogicalKind.Date => "date",
        LogicalKind.Time => "time",
        LogicalKind.ZonedTime => "timetz",
        LogicalKind.Timestamp => "timestamp",
        LogicalKind.ZonedTimestamp => "timestamptz",
        LogicalKind.Duration or LogicalKind.Interval => "interval",
        LogicalKind.Uuid => "uuid",
        LogicalKind.Json => "json",
        LogicalKind.Xml => "xml",
        LogicalKind.Shape => field.Type.Subtype!.ToLowerInvariant(),
        LogicalKind.Geometry => extensionTypes.GetValueOrDefault(field.Type.Subtype!.ToLowerInvariant(), "text"),
        LogicalKind.Vector when field.Schema.Items is null => extensionTypes.GetValueOrDefault("sparsevec", "text"),
        LogicalKind.Vector when SchemaTypes.DimensionsOf(field.Schema) is { } dimensions
            && extensionTypes.TryGetValue("vector", out var vector) => $"{vector}({dimensions})",
        LogicalKind.Vector => extensionTypes.GetValueOrDefault(
            field.Type is { Subtype: "FloatVector", SourceType: not "VECTOR" } ? "halfvec" : "vector",
            "double precision[]"),
        LogicalKind.Array when !field.Type.IsInferred => TypeOf(new("", field.Schema.Items!, field.Read)) is var element
            && (element == "jsonb" || element.EndsWith(']')) ? element : element + "[]",
        LogicalKind.Array or LogicalKind.Map or LogicalKind.Struct => "jsonb",
        _ when field.Type.Subtype == "Ltree" => extensionTypes.GetValueOrDefault("ltree", "text"),
        _ when field.Type.Subtype == "Tsvector" => "tsvector",
        _ => SourceLength(field, 10_485_760) is { } length ? $"varchar({length})" : "text",
    };

    public override Loss LossOf(DataType from, Value value, DataType to) =>
        to.Kind == LogicalKind.String ? PostgresTypes.LossOf(from.Text(value)!, to.Subtype!)
        : from.IsTemporal ? PostgresTypes.LossOf(from.ReadInterval(value), to.Subtype) : Loss.Guess;

    public override string Adjust(DataType column, string text) => column.Kind switch
    {
        LogicalKind.Bytes => @"\x" + text,
        _ when text.Contains('\0', StringComparison.Ordinal) => throw new FormatException(NoNul),
        LogicalKind.Date or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => WithEra(text),
        LogicalKind.Geometry => Shapes.Extended(text),
        _ => text,
    };

    public override string Constant(Column column, string text) => Literal(text);

    public override string AsText(Column column) => $"{Quote(column.Name)}::text";

    public override string Print(string column, LogicalKind kind, string type) =>
        kind == LogicalKind.Decimal ? $"{column}::numeric" : column;

    public override string JoinExactly(IEnumerable<string> expressions) =>
        $"{ConcatWithCommas(expressions)} COLLATE \"C\"";

    public override string SameKey(Column column, string stored, string given) => $"{stored} = {given}"
        + (column.ComparesLoosely ? $" AND {stored}::text COLLATE \"C\" = {given}::text" : "");

    public override string InsertSelected(string table, IReadOnlyList<Column> columns, string rows) =>
        $"INSERT INTO {table} ({Quote(columns)}) OVERRIDING SYSTEM VALUE SELECT {Quote(columns)} FROM {rows}";

    public override string PrintsAlike(Column column, string stored, string given, Func<string, string> print) =>
        $"ROW({stored})::text = ROW({given})::text";

    public override string PrintedBytes(Column column, string printed) => $"octet_length({printed}::text)::bigint";

    /// <summary>The statement for a step whose columns are the parameters, each an array of text or its literal.
    /// </summary>
    /// <param name="takesArrays">False if each parameter is the text of the only row.</param>
    public string Statement(Step step, bool takesArrays)
    {
        var (table, columns) = (Quote(step.Table.Name), step.Columns);
        var own = RowsOf(step.Table);
        var indexes = Enumerable.Range(0, columns.Count).ToList();

        // A cast to a type with a length would cut the value, whereas the assignment refuses it.
        string Given(int i) => $"s.c{i}::{columns[i].Type}";
        string Name(int i) => Quote(columns[i].Name);
        var parameters = indexes.Select(i => takesArrays ? $"unnest(${i + 1}::text[])" : $"${i + 1}");
        var rows = $"(SELECT {string.Join(", ", parameters)}) AS s({string.Join(", ", indexes.Select(i => $"c{i}"))})";
        var matches = string.Join(" AND ", step.Keys.Select(i => SameKey(columns[i], $"t.{Name(i)}", Given(i))));
        var insert = $"INSERT INTO {table} ({Quote(columns)}) OVERRIDING SYSTEM VALUE "
            + $"SELECT {string.Join(", ", indexes.Select(Given))} FROM {rows}";
        return step.Operation switch
        {
            Operation.Insert => insert,
            Operation.InsertMissing => $"{insert} WHERE NOT EXISTS (SELECT FROM {own} t WHERE {matches})",
            Operation.Upsert => $"{insert} ON CONFLICT ({string.Join(", ", step.Keys.Select(Name))}) DO "
                + (!step.Assigned.Any() ? "NOTHING"
                    : $"UPDATE SET {Assignments(table, i => $"EXCLUDED.{Name(i)}")}"),
            Operation.Update => $"UPDATE {own} t SET {Assignments("t", Given)} FROM {rows} WHERE {matches}",
            Operation.Delete => $"DELETE FROM {own} t USING {rows} WHERE {matches}",
            Operation.DeleteOnce => DeleteOnce(step, rows),
            Operation.Renumber => Renumber([.. indexes.Where(i => columns[i].IsIdentity)]),
            _ => $"DELETE FROM {own}",
        };

        string Assignments(string row, Func<int, string> given) =>
            string.Join(", ", step.Assigned.Select(i => Assignment(row, columns[i], given(i))));

        string Renumber(List<int> identities)
        {
            var stored = step.Table.Columns.Where(column => !column.IsComputed).ToList();
            var values = stored.Select(column =>
                identities.Where(i => columns[i] == column).Select(Given).FirstOrDefault($"t.{Quote(column.Name)}"));
            var differs = string.Join(" OR ", identities.Select(i => $"t.{Name(i)} <> {Given(i)}"));
            return $"WITH moved AS (DELETE FROM {own} t USING {rows} WHERE {matches} AND ({differs}) "
                + $"RETURNING {string.Join(", ", values)}) "
                + $"INSERT INTO {table} ({Quote(stored)}) OVERRIDING SYSTEM VALUE SELECT * FROM moved";
        }
    }

    protected override string OptionsOf(TableDefinition table)
    {
        var parents = table.AllParts.Where(part => part.Kind == PartDefinition.Inherit).Select(it => it.Name).ToList();
        return (table.PartitionKey is { } key ? $" PARTITION BY {key}" : "")
            + (parents.Count > 0 ? $" INHERITS ({string.Join(", ", parents)})" : "");
    }

    protected override string RulesOf(ColumnDefinition column) =>
        (column.Generated is { } clause ? $" {clause}" : column.Default is { } value ? $" DEFAULT {value}" : "")
        + (column.NotNull ? " NOT NULL" : "");

    protected override DataType TypeNamed(string name, int? size, int? scale) => PostgresTypes.Named(name, size, scale);

    /// <summary>
    /// Rows are compared as they are printed, since some types have no equality, and others a loose one. The equalities
    /// beside that let the server use an index. Without one, it scans the table once for all rows.
    /// </summary>
    private string DeleteOnce(Step step, string rows)
    {
        var typed = step.Columns.Select((column, i) => $"s.c{i}::{column.Declared} AS c{i}");
        var stored = step.Columns.Select(column => $"t.{Quote(column.Name)}").ToList();
        var indexed = Enumerable.Range(0, stored.Count)
            .Where(i => HasEquality(step.Columns[i]) && step.Rows.TrueForAll(row => row.TextAt(i) is not null))
            .Select(i => $" AND {stored[i]} = g.c{i}");
        return $"""
            DELETE FROM {RowsOf(step.Table)} d USING (
              SELECT t.tableoid AS part, t.ctid AS place, row_number() OVER (PARTITION BY g.line) <= g.times AS is_gone
              FROM {RowsOf(step.Table)} t JOIN (
                SELECT DISTINCT ON (line) *, count(*) OVER (PARTITION BY line) AS times
                FROM (SELECT *, r::text COLLATE "C" AS line FROM (SELECT {string.Join(", ", typed)} FROM {rows}) r) l) g
                ON ROW({string.Join(", ", stored)})::text = g.line{string.Concat(indexed)}) f
            WHERE f.is_gone AND d.tableoid = f.part AND d.ctid = f.place
            """;
    }

    /// <summary>ISO 8601 has a year 0 and signs, and PostgreSQL has BC.</summary>
    private static string WithEra(string text)
    {
        if (text is not (['-', >= '0' and <= '9', ..] or ['0', '0', '0', '0', '-', ..]))
            return text.TrimStart('+');
        var end = text.IndexOf('-', 1);
        return end < 0 ? text : string.Create(CultureInfo.InvariantCulture,
            $"{1 - long.Parse(text.AsSpan(0, end), CultureInfo.InvariantCulture):0000}{text[end..]} BC");
    }
}
