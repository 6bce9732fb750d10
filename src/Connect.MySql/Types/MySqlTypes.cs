using System.Text;
using Millrace.Connect.Cdc;
using Millrace.Connect.MySql.Binlog;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;

namespace Millrace.Connect.MySql.Types;

/// <summary>Maps column definitions to Debezium's schemas and values, and to the readers of their rows.</summary>
internal sealed class MySqlTypes(TypeModes modes, Charsets charsets)
{
    private readonly TemporalTypes _temporal = new(modes);

    /// <exception cref="ConnectorException">The type is unknown.</exception>
    public ColumnType TypeOf(DeclaredColumn column) => column.Family() switch
    {
        TypeFamily.Integer when column.IsBoolean => NumberTypes.Boolean(),
        TypeFamily.Integer => NumberTypes.Integer(column, modes),
        TypeFamily.Year => NumberTypes.Plain(Schema.Int32.Named("io.debezium.time.Year")),
        TypeFamily.Decimal => NumberTypes.Decimal(column, modes.Values.Decimal),
        TypeFamily.Float => NumberTypes.Plain(Schema.Float, "0.0"),
        TypeFamily.Double => NumberTypes.Plain(Schema.Double, "0.0"),
        TypeFamily.Bit => BinaryTypes.Bits(column.Length ?? 1),
        TypeFamily.Binary => BinaryTypes.Binary(modes.Values),
        TypeFamily.Geometry => BinaryTypes.Geometry(column.Type == "point"),
        TypeFamily.Vector => BinaryTypes.Vector(),
        TypeFamily.Enum => Text(Schema.String.Named("io.debezium.data.Enum", 1, Allowed(column))),
        TypeFamily.Set => Text(Schema.String.Named("io.debezium.data.EnumSet", 1, Allowed(column))),
        TypeFamily.Json => Text(Schema.String.Named("io.debezium.data.Json")),
        TypeFamily.Uuid => Text(Schema.String.Named("io.debezium.data.Uuid")),
        TypeFamily.Text or TypeFamily.Inet4 or TypeFamily.Inet6 => Text(Schema.String),
        var temporal => _temporal.TypeOf(column, temporal),
    };

    /// <summary>The default in JSON, or null. As with Debezium, CURRENT_TIMESTAMP is 1970-01-01 if the column is NOT
    /// NULL, so that it never replaces a NULL.</summary>
    public byte[]? DefaultOf(DeclaredColumn column)
    {
        var type = TypeOf(column);
        if (column.DefaultKind == DefaultKind.Now)
            return column is { NotNull: true, Type: "datetime" or "timestamp" }
                ? Encoding.UTF8.GetBytes(type.Zero) : null;
        try
        {
            if (!type.HasDefaults || DefaultValues.Text(column) is not { } text)
                return null;
            var output = new JsonOutput();
            type.Write(text, output);
            return output.Loss is null ? output.ToArray() : null;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            return null; // no default rather than a wrong one
        }
    }

    /// <param name="columns">All columns, in the table's order.</param>
    /// <param name="cancellation">Cancels the query for a character set.</param>
    public async ValueTask<RowLayout> LayoutAsync(
        IReadOnlyList<DeclaredColumn> columns, CancellationToken cancellation)
    {
        var readers = new ColumnReader[columns.Count];
        foreach (var (i, column) in columns.Index())
            readers[i] = new ColumnReader(
                column, await charsets.DecoderAsync(column.Charset, cancellation), charsets.IsMariaDb);
        return new RowLayout(readers, charsets);
    }

    /// <summary>
    /// The columns as binlog_row_metadata=FULL describes them; null without it. They have no defaults, and MariaDB's
    /// UUID and INET types appear as BINARY.
    /// </summary>
    public async ValueTask<DeclaredColumn[]?> ColumnsOfAsync(TableMap table, CancellationToken cancellation)
    {
        if (!table.HasNames)
            return null;
        var columns = new DeclaredColumn[table.Columns.Length];
        foreach (var (i, stored) in table.Columns.Index())
        {
            var charset = stored.Collation is { } collation ? charsets.NameOf(collation) : null;
            var decoder = await charsets.DecoderAsync(charset, cancellation);
            var column = StoredColumns.Definition(stored, charset);
            columns[i] = column with
            {
                Length = charset is null ? column.Length : column.Length / charsets.WidthOf(charset),
                Labels = [.. (stored.Labels ?? []).Select(label => decoder.Decode(label))],
            };
        }
        return columns;
    }

    /// <summary>Gives the labels of ENUM and SET columns the form in which the server stores them.</summary>
    public async ValueTask<IReadOnlyList<DeclaredColumn>> AsStoredAsync(
        IReadOnlyList<DeclaredColumn> columns, CancellationToken cancellation)
    {
        var stored = new List<DeclaredColumn>();
        foreach (var column in columns)
        {
            var labels = new List<string>();
            foreach (var label in column.Labels)
                labels.Add(await charsets.AsStoredAsync(label, column.Charset ?? "binary", cancellation));
            stored.Add(labels.Count == 0 ? column : column with { Labels = labels });
        }
        return stored;
    }

    /// <summary>Returns a column's type that reports each value that another may share its event value with.</summary>
    /// <param name="column">A column of the record key.</param>
    /// <param name="type">Its type.</param>
    /// <param name="report">Receives the cause and the remedy.</param>
    public ColumnType Watched(DeclaredColumn column, ColumnType type, Action<(string Cause, string Remedy)> report)
    {
        const int DoubleDigits = 15;
        var family = column.Family();
        var isRounded = family == TypeFamily.Decimal && modes.Values.Decimal == DecimalMode.Double;
        var isTemporal = family is TypeFamily.Date or TypeFamily.Time or TypeFamily.DateTime or TypeFamily.Timestamp;
        return isRounded || isTemporal ? type with { Write = Write } : type;

        void Write(ReadOnlySpan<byte> text, JsonOutput output)
        {
            if (isRounded && text.Trim("-0."u8) is var digits && digits.Length - digits.Count((byte)'.') > DoubleDigits)
                report(("more digits than a double holds", "set decimal.handling.mode=precise or string"));
            else if (isTemporal && _temporal.LossOf(family, text) is { } loss)
                report(loss);
            type.Write(text, output);
        }
    }

    private static (string, string) Allowed(DeclaredColumn column) =>
        ("allowed", string.Join(',', column.Labels.Select(label => label.Replace(",", "\\,"))));

    private ColumnType Text(Schema schema)
    {
        var placeholder = new JsonOutput();
        placeholder.String(modes.Values.Placeholder);
        return new ColumnType(schema, ValueWriters.String, "\"\"", placeholder.ToArray());
    }
}
