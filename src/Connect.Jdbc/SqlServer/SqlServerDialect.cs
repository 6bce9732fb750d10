using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.SqlServer;

/// <summary>Transact-SQL. Rows arrive as text in staging tables with the columns c0, c1, and so on.</summary>
internal sealed partial class SqlServerDialect(bool insertsIdentities) : SqlDialect
{
    /// <summary>The number of the error that a fenced task's transaction raises.</summary>
    public const int Fenced = 59_001;

    public override string Product => "SQL Server";

    protected override string AddKeyword => "ADD";

    public static string Stage(int step) => $"#millrace{step}";

    public static string CreateStage(int step, int columns) => $"DROP TABLE IF EXISTS {Stage(step)}; CREATE TABLE "
        + $"{Stage(step)} ({string.Join(", ", Enumerable.Range(0, columns).Select(i => $"c{i} nvarchar(max) NULL"))});";

    public override string Quote(string name) => $"[{name.Replace("]", "]]", StringComparison.Ordinal)}]";

    /// <summary>A table whose name begins with # would be temporary, even in brackets.</summary>
    public override bool Fits(string name) =>
        name is { Length: > 0 and <= 128 } and not (['#', ..] or [.., ' ']) && !name.Any(c => c is '\0' or '\uFFFF');

    /// <summary>
    /// A backslash before a line break would continue the line, so the literal is split between them.
    /// </summary>
    public override string Literal(string text) =>
        Continuation().Split(text.Replace("'", "''", StringComparison.Ordinal))
        is var parts && parts is [var whole] ? $"N'{whole}'"
        : $"(CAST(N'' AS nvarchar(max)) + N'{string.Join("' + N'", parts)}')";

    public override string TypeOf(RecordField field) => field.Type.Kind switch
    {
        LogicalKind.Boolean => "bit",
        LogicalKind.Integer => field.Type.Bits switch { 64 => "bigint", 32 => "int", _ => "smallint" },
        LogicalKind.Duration => "bigint",
        LogicalKind.Float => field.Type.Bits == 32 ? "real" : "float",
        LogicalKind.Decimal when field.Schema.Type != "string" =>
            DecimalType(field.Type, JdbcLimits.DecimalDigits, maxScale: 38, JdbcLimits.DefaultScale),
        LogicalKind.Bytes or LogicalKind.Bits => field.IsKey ? "varbinary(255)" : "varbinary(max)",
        LogicalKind.Date => "date",
        LogicalKind.Time => "time(7)",
        LogicalKind.Timestamp => "datetime2(7)",
        LogicalKind.ZonedTimestamp => "datetimeoffset(7)",
        LogicalKind.Uuid => "uniqueidentifier",
        LogicalKind.Xml when !field.IsKey => "xml",
        LogicalKind.Geometry => "geometry",
        _ when field.IsKey => $"nvarchar({SourceLength(field, 450) ?? 255}) COLLATE Latin1_General_100_BIN2",
        _ => SourceLength(field, 2000) is { } length ? $"nvarchar({2 * length})" : "nvarchar(max)",
    };

    /// <summary>A smalldatetime has minutes, and a datetime three hundred steps in a second.</summary>
    public override Loss LossOf(DataType from, Value value, DataType to)
    {
        if (to.Kind == LogicalKind.Bytes) // binary(n) pads with zeros
            return from.Kind == LogicalKind.Bytes && value.AsBytes.Length < to.Length ? Loss.Mismatch : Loss.None;
        if (Fit.Check(from, value, to) is Loss.Guess or Loss.Infinity)
            return Loss.None;
        var time = from.ReadTemporal(value);
        var isStep = to.Subtype == "datetime" ? time.Nanos / 1_000_000 % 10 is 0 or 3 or 7 : time.Seconds % 60 == 0;
        return isStep ? Loss.None : Loss.Rounding;
    }

    /// <summary>A conversion would make 0 or 1900 of an empty string.</summary>
    public override string Adjust(DataType column, string text) => column.Kind switch
    {
        _ when column.IsNumeric => Number(text),
        _ when text.AsSpan().IsWhiteSpace() && (column.IsTemporal || column.Kind == LogicalKind.Boolean) =>
            throw new FormatException("the value is empty"),
        LogicalKind.Geometry when Shapes.Parts(text) is var (srid, wkb) => $"{srid:D10}{wkb}",
        _ => text,
    };

    public override string Constant(Column column, string text) => Converted(column, Literal(text));

    public override string AsText(Column column) => column.Kind == LogicalKind.Bytes
        ? $"CONVERT(nvarchar(max), CONVERT(varbinary(max), {Quote(column.Name)}), 2)"
        : $"CONVERT(nvarchar(max), {Quote(column.Name)}) COLLATE DATABASE_DEFAULT";

    public override LogicalKind? OwnKindOf(string type) => type switch
    {
        "bit" => LogicalKind.Boolean,
        "vector" => LogicalKind.Vector,
        _ => null,
    };

    public override string Print(string column, LogicalKind kind, string type) => kind switch
    {
        LogicalKind.Float => $"CONVERT(varchar(30), CONVERT(float, {column}), 3)",
        LogicalKind.Bytes => $"CONVERT(varchar(max), CONVERT(varbinary(max), {column}), 2)",
        LogicalKind.Timestamp => $"CONVERT(varchar(40), {column}, 121)",
        LogicalKind.Geometry => $"'SRID=' + CONVERT(varchar(12), {column}.STSrid) + ';' "
            + $"+ CONVERT(varchar(max), {column}.STAsBinary(), 2)",
        LogicalKind.Vector => column, // A conversion to text would lose the ninth digit, which the driver keeps.
        _ when type is "money" or "smallmoney" => $"CONVERT(varchar(30), {column}, 2)",
        _ => $"CONVERT(nvarchar(max), {column})",
    };

    public override Value ReadPrinted(LogicalKind kind, string text) => kind == LogicalKind.Vector
        ? Value.OfItems([.. JsonElement.Parse(text).EnumerateArray().Select(item => Value.OfFloat(item.GetSingle()))])
        : Value.Of(text);

    public override string JoinExactly(IEnumerable<string> expressions) =>
        $"{ConcatWithCommas(expressions)} COLLATE Latin1_General_BIN2";

    public override string SelectFirst(int count, string query) => $"SELECT TOP {count} {query}";

    public override string Page(int skipped, int count) => $"OFFSET {skipped} ROWS FETCH NEXT {count} ROWS ONLY";

    /// <summary>
    /// Equality ignores trailing spaces. With the lengths and the bytes, a key that only compares as equal is refused
    /// and overwrites no row. A binary collation would conflict with the one that a given text has already.
    /// </summary>
    public override string SameKey(Column column, string stored, string given) => $"{stored} = {given}"
        + (column.Type is "varchar" or "nvarchar" ? $" AND LEN({stored} + N'.') = LEN({given} + N'.')" : "")
        + (column.Collation?.Contains("_BIN", StringComparison.Ordinal) != false ? ""
            : $" AND {UnpaddedBytes(stored)} = {UnpaddedBytes(given)}");

    public override string DeleteJoined(string table, string other, string condition) =>
        $"DELETE {table} FROM {table} JOIN {other} ON {condition}";

    public override string InsertSelected(string table, IReadOnlyList<Column> columns, string rows)
    {
        var sql = base.InsertSelected(table, columns, rows);
        return columns.Any(column => column.IsIdentity)
            ? $"SET IDENTITY_INSERT {table} ON; {sql}; SET IDENTITY_INSERT {table} OFF" : sql;
    }

    public override string? PrintedBytes(Column column, string printed) =>
        column.Kind == LogicalKind.Vector ? null : $"DATALENGTH({printed})";

    /// <summary>The server cannot compare vectors exactly, so a copy writes them again.</summary>
    protected override string SamePrinted(Column column, string one, string other) =>
        column.Kind == LogicalKind.Vector ? "1 = 0"
        : $"{one} + N'.' = ({other} + N'.') COLLATE Latin1_General_100_BIN2";

    public override string DropNotNull(TableName table, Column column) =>
        $"ALTER TABLE {Quote(table)} ALTER COLUMN {Quote(column.Name)} {column.Declared} NULL";

    public override string AddColumn(TableName table, ColumnDefinition column) =>
        base.AddColumn(table, column) + (column.Default is null ? "" : " WITH VALUES");

    public override string RenameTable(TableName table, string name) =>
        $"EXEC sp_rename {Literal(Quote(table))}, {Literal(name)}";

    public override string RenameColumn(TableName table, string column, string name) =>
        $"EXEC sp_rename {Literal($"{Quote(table)}.{Quote(column)}")}, {Literal(name)}, 'COLUMN'";

    /// <summary>The whole transaction as one request, so that a frozen task never holds a lock.</summary>
    public string Transaction(IReadOnlyList<Step> steps, OffsetUpdate? offsets) =>
        $"BEGIN TRANSACTION;\n{Statements(steps, offsets)}COMMIT;";

    /// <summary>A part of an open transaction, which ends at its first error. A TRY block may not be empty.</summary>
    public string Part(IReadOnlyList<Step> steps, OffsetUpdate? offsets) =>
        $"BEGIN TRY\nSET NOCOUNT ON;\n{Statements(steps, offsets)}END TRY BEGIN CATCH THROW; END CATCH;";

    private string Statements(IReadOnlyList<Step> steps, OffsetUpdate? offsets)
    {
        var sql = new StringBuilder();
        if (offsets is not null)
            sql.Append($"{offsets.Sql};\nIF @@ROWCOUNT <> {offsets.Rows} THROW {Fenced}, N'The task is fenced.', 1;\n");
        foreach (var (index, step) in steps.Index())
        {
            var identityInsert = $"SET IDENTITY_INSERT {Quote(step.Table.Name)}";
            sql.Append(SetsIdentity(step) ? $"{identityInsert} ON;\n{Statement(index, step)};\n{identityInsert} OFF;\n"
                : $"{Statement(index, step)};\n");
        }
        return sql.ToString();
    }

    /// <summary>Undoes what a failed <see cref="Transaction"/> has left in the session.</summary>
    public string Recovery(IReadOnlyList<Step> steps, bool rollsBack) =>
        (rollsBack ? "IF @@TRANCOUNT > 0 ROLLBACK;" : "") + string.Concat(
            steps.Where(SetsIdentity).Select(step => $" SET IDENTITY_INSERT {Quote(step.Table.Name)} OFF;"));

    protected override DataType TypeNamed(string name, int? size, int? scale) => name.Split(' ', '(')[0] switch
    {
        "bit" => new(LogicalKind.Boolean),
        "tinyint" => new(LogicalKind.Integer) { Bits = 9, Range = (0, 255) },
        "smallint" => new(LogicalKind.Integer) { Bits = 16 },
        "int" => new(LogicalKind.Integer) { Bits = 32 },
        "bigint" => new(LogicalKind.Integer) { Bits = 64 },
        "real" => new(LogicalKind.Float) { Bits = 32 },
        "float" => new(LogicalKind.Float) { Bits = 64 },
        "decimal" or "numeric" => new(LogicalKind.Decimal) { Precision = size, Scale = scale },
        "money" or "smallmoney" => new(LogicalKind.Decimal) { Scale = 4 },
        "binary" or "varbinary" or "image" =>
            new(LogicalKind.Bytes) { Length = size, Subtype = name == "binary" ? name : null },
        "char" or "varchar" or "nchar" or "nvarchar" or "text" or "ntext" =>
            new(LogicalKind.String) { Length = size, IsPadded = name is "char" or "nchar" },
        "date" => new(LogicalKind.Date) { Range = FourDigitYears },
        "time" => new(LogicalKind.Time) { Scale = size },
        "datetime2" => new(LogicalKind.Timestamp) { Scale = size, Range = FourDigitYears },
        "datetime" => new(LogicalKind.Timestamp) { Scale = 3, Subtype = name },
        "smalldatetime" => new(LogicalKind.Timestamp) { Scale = 0, Subtype = name },
        "datetimeoffset" => new(LogicalKind.ZonedTimestamp) { Scale = size, Range = FourDigitYears },
        "json" => new(LogicalKind.Json),
        "xml" => new(LogicalKind.Xml),
        "vector" => new(LogicalKind.Vector) { Element = new(LogicalKind.Float) { Bits = 32 } },
        "geometry" or "geography" => new(LogicalKind.Geometry),
        _ => new(LogicalKind.Other),
    };

    private static string UnpaddedBytes(string text) =>
        $"CONVERT(varbinary(max), RTRIM(CONVERT(nvarchar(max), {text})))";

    /// <summary>Text and bytes keep their full length, so that the assignment refuses what is too long.</summary>
    private static string Converted(Column column, string text) => column.Kind switch
    {
        LogicalKind.String => column.Collation is { } collation ? $"({text} COLLATE {collation})" : text,
        LogicalKind.Bytes => $"CONVERT(varbinary(max), {text}, 2)",
        LogicalKind.Vector => text, // The assignment converts a JSON array to the column's dimensions.
        LogicalKind.Timestamp => $"CONVERT({column.Declared}, CONVERT(datetime2(7), {text}))",
        LogicalKind.Geometry => $"{column.Type}::STGeomFromWKB(CONVERT(varbinary(max), STUFF({text}, 1, 10, N''), 2), "
            + $"CONVERT(int, LEFT({text}, 10)))",
        _ => $"CONVERT({column.Declared}, {text})",
    };

    private bool SetsIdentity(Step step) => insertsIdentities && step.Columns.Any(column => column.IsIdentity)
        && step.Operation is Operation.Insert or Operation.InsertMissing or Operation.Upsert;

    private string Statement(int index, Step step)
    {
        var (table, stage, columns) = (Quote(step.Table.Name), Stage(index), step.Columns);
        string Given(int i) => Converted(columns[i], $"s.c{i}");
        var values = string.Join(", ", Enumerable.Range(0, columns.Count).Select(Given));
        var merge = $"MERGE {table} WITH (HOLDLOCK) AS t USING {stage} AS s ON " + string.Join(" AND ",
            step.Keys.Select(i => SameKey(columns[i], $"t.{Quote(columns[i].Name)}", Given(i))));
        var update = !step.Assigned.Any() ? "" : " WHEN MATCHED THEN UPDATE SET "
            + string.Join(", ", step.Assigned.Select(i => $"{Quote(columns[i].Name)} = {Given(i)}"));
        var insert = $" WHEN NOT MATCHED THEN INSERT ({Quote(columns)}) VALUES ({values})";
        return step.Operation switch
        {
            Operation.Insert => $"INSERT INTO {table} ({Quote(columns)}) SELECT {values} FROM {stage} AS s",
            Operation.InsertMissing => merge + insert,
            Operation.Upsert => merge + update + insert,
            Operation.Update => merge + update,
            Operation.Delete => merge + " WHEN MATCHED THEN DELETE",
            _ => $"DELETE FROM {table}",
        };
    }

    [GeneratedRegex(@"(?<=\\)(?=[\r\n])")]
    private static partial Regex Continuation();
}
