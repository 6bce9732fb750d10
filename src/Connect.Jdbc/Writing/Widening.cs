using Millrace.Base;
using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Writing;

/// <summary>
/// Changes a column so that it takes a value that it has refused. The new type is of the same kind and holds all values
/// of the old one, so no stored value gets another meaning.
/// </summary>
internal sealed class Widening(Database database, Tables tables, Action<Notice> log)
{
    /// <summary>The statements that have failed, which are not tried again for each record.</summary>
    private readonly HashSet<string> _failed = [];

    /// <summary>Returns whether a column was changed.</summary>
    public async Task<bool> TryAsync(SinkRecordException refusal, List<Step> steps, CancellationToken cancellation)
    {
        foreach (var step in steps)
        {
            var index = Array.FindIndex(step.Layout.Fields, field => field.Name == refusal.Field);
            if (index < 0)
                continue;
            var (field, column) = (step.Layout.Fields[index], step.Columns[index]);
            var type = refusal.InnerException is ConversionException
                && step.Rows.Exists(row => ReferenceEquals(row.Record, refusal.Record))
                ? WiderType(field, column, refusal.Record!) : null;
            var needsNull = !database.Settings.IsKeyed && database.ViolatesNotNull(refusal)
                && step.Rows.Exists(row => row.Record.Row?[field.Name].IsUnchanged == true);
            if (type is not null || needsNull)
                return await AlterAsync(step.Table, column, type, cancellation);
        }
        return false;
    }

    /// <summary>A decimal keeps the digits that either type has on each side of the point.</summary>
    private static RecordField Joined(RecordField field, DataType column) =>
        field.Type is { Precision: { } digits, Scale: { } scale } && column is { Precision: { } had, Scale: { } kept }
            ? field with
            {
                Type = field.Type with
                {
                    Precision = Math.Max(digits - scale, had - kept) + Math.Max(scale, kept),
                    Scale = Math.Max(scale, kept),
                },
            }
            : field;

    private string? WiderType(RecordField field, Column column, SinkRecord record)
    {
        var type = database.Dialect.TypeOf(Joined(field, column.Logical)).Split(" COLLATE ")[0];
        var wider = database.Dialect.Parse(type);
        if (column.KeepsType || column.Logical is { IsPadded: true } or { Subtype: not null }
            || !wider.Covers(column.Logical))
            return null;
        try
        {
            tables.Text.Of(field.SchemaIn(record), field.Read(record), wider);
            return type;
        }
        catch (FormatException)
        {
            return null; // the value does not fit that type either
        }
    }

    private async Task<bool> AlterAsync(Table table, Column column, string? type, CancellationToken cancellation)
    {
        if (await database.AlterStatementAsync(table.Name, column, type, cancellation) is not { } sql
            || _failed.Contains(sql))
            return false;
        try
        {
            await tables.ChangeAsync(table.Name, sql, changed => type is null || changed.Version != table.Version,
                cancellation);
            // Only the write shows whether NULL is allowed now, so that statement runs once.
            return type is not null || _failed.Add(sql);
        }
        catch (ConnectorException e)
        {
            _failed.Add(sql);
            log($"Cannot widen a column with {sql.As("sql")}: {e.Problem.As("problem")}");
            return false;
        }
    }
}
