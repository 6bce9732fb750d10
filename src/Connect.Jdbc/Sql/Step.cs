using System.Text.Unicode;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Sql;

internal enum Operation
{
    Insert,

    /// <summary>Inserts the rows whose keys the table does not have.</summary>
    InsertMissing,
    Update,
    Upsert,
    Delete,
    Truncate,

    /// <summary>PostgreSQL: inserts rows again whose identity columns have changed, which UPDATE may not set.</summary>
    Renumber,

    /// <summary>PostgreSQL and MySQL: deletes one row with the same values for each row of the step.</summary>
    DeleteOnce,
}

/// <summary>The cause of a refusal of <see cref="Operation.DeleteOnce"/>.</summary>
internal sealed class MissingRowException() : Exception("the target lacks a row that the source has changed");

/// <summary>One operation on rows that have the same columns. Except in an insert, no key occurs twice.</summary>
internal sealed record Step(Operation Operation, Layout Layout, List<Row> Rows)
{
    public Table Table => Layout.Table;

    public IReadOnlyList<Column> Columns => Layout.Columns;

    /// <summary>The indexes of the key's columns, which come first.</summary>
    public IEnumerable<int> Keys => Enumerable.Range(0, Layout.Keys.Count);

    /// <summary>The indexes of the columns that an update sets.</summary>
    public IEnumerable<int> Assigned =>
        Enumerable.Range(0, Columns.Count).Skip(Layout.Keys.Count).Where(index => !Columns[index].IsIdentity);

    /// <exception cref="SinkRecordException">The step's statements have not found each row that they must.</exception>
    public void RequireFound(int changed)
    {
        if (Operation == Operation.DeleteOnce && changed != Rows.Count)
            throw new SinkRecordException("the table has no such row", cause: new MissingRowException());
    }
}

/// <summary>Which field goes to which column of a table, for records of the same schemas. Immutable.</summary>
internal sealed class Layout(Table table, RecordField[] fields, Column[] columns, ValueText text)
{
    public Table Table => table;

    public RecordField[] Fields => fields;

    public Column[] Columns => columns;

    public ValueText Text => text;

    public IReadOnlyList<RecordField> Keys { get; } = [.. fields.Where(field => field.IsKey)];

    /// <summary>Equal for layouts whose rows fit into one statement.</summary>
    public string Signature { get; } = string.Join('\0', columns.Select(column => column.Name));

    /// <summary>Fields without a column: JSON without schemas does not tell the type of a null.</summary>
    public RecordField[] Untyped { get; init; } = [];

    /// <summary>The layout without the fields that the record marks as unchanged TOAST values.</summary>
    public Layout Available(SinkRecord record)
    {
        if (!record.HasUnchangedFields)
            return this;
        List<int>? missing = null;
        for (var i = Keys.Count; i < fields.Length; i++)
        {
            if (fields[i].Read(record).IsUnchanged)
                (missing ??= []).Add(i);
        }
        return missing is null ? this : Without(missing);
    }

    public Layout Without(List<int> indexes)
    {
        return new Layout(table, Others(fields), Others(columns), text);

        T[] Others<T>(T[] items) => [.. items.Where((_, i) => !indexes.Contains(i))];
    }
}

/// <summary>A record as a row of a table.</summary>
internal readonly record struct Row(SinkRecord Record, Layout Layout)
{
    /// <summary>A record of more bytes is best written alone, which avoids copies of its values.</summary>
    public const int LargeBytes = 1 << 20;

    /// <summary>The texts of the columns that the row had under its former key, for unchanged TOAST values.</summary>
    public IReadOnlyDictionary<string, string?>? Kept { get; init; }

    /// <summary>The first column whose unchanged TOAST value only the table can have; -1 if there is none.</summary>
    public int FirstUnknown
    {
        get
        {
            if (!Record.HasUnchangedFields)
                return -1;
            for (var i = Layout.Keys.Count; i < Layout.Fields.Length; i++)
            {
                if (Layout.Fields[i].Read(Record).IsUnchanged && Kept?.ContainsKey(Layout.Columns[i].Name) != true)
                    return i;
            }
            return -1;
        }
    }

    /// <exception cref="SinkRecordException">The column is part of the key, and the value is null.</exception>
    public Value ValueAt(int index)
    {
        var field = Layout.Fields[index];
        var value = field.Read(Record);
        return field.IsKey && value.IsNull ? throw Refused(index, "the field is part of the primary key, and is null")
            : value;
    }

    /// <summary>
    /// A string or integer that its column takes as it is, and that so needs no text of its own. These are most values.
    /// Null for all others, which need <see cref="TextAt"/>.
    /// </summary>
    public Value PlainAt(int index)
    {
        var field = Layout.Fields[index];
        var to = Layout.Columns[index].Logical;
        if (to is not { Kind: LogicalKind.String or LogicalKind.Integer, Subtype: null })
            return default;
        var from = field.SchemaIn(Record).Logical;
        var value = field.Read(Record);
        var isPlain = to.Kind == LogicalKind.Integer ? value.Kind == DataKind.Integer
            : value.Kind == DataKind.String && Utf8.IsValid(value.Utf8.Span);
        return isPlain && from.Kind == to.Kind && Fit.Check(from, value, to) == Loss.None ? value : default;
    }

    /// <summary>The text for a column; null for NULL.</summary>
    /// <exception cref="SinkRecordException">The column cannot take the value.</exception>
    public string? TextAt(int index) => At(index, 0, static (_, _, text) => text);

    /// <summary>The value for a column as an expression of the dialect.</summary>
    /// <exception cref="SinkRecordException">The column cannot take the value.</exception>
    public string ConstantAt(int index, SqlDialect dialect) =>
        At(index, dialect, static (dialect, column, text) => dialect.Constant(column, text)) ?? "NULL";

    public SinkRecordException Refused(int index, string reason, Exception? cause = null) =>
        new(reason, Layout.Fields[index].Name, Record, cause);

    private string? At<T>(int index, T state, Func<T, Column, string, string> finish)
    {
        var (field, column) = (Layout.Fields[index], Layout.Columns[index]);
        try
        {
            if (Kept is not null && field.Read(Record).IsUnchanged && Kept.TryGetValue(column.Name, out var kept))
                return kept is null ? null : finish(state, column, kept);
            return Layout.Text.Of(field.SchemaIn(Record), ValueAt(index), column.Logical) is { } text
                ? finish(state, column, text) : null;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException
            or System.Text.Json.JsonException)
        {
            throw Refused(index, e.Message, e);
        }
    }
}
