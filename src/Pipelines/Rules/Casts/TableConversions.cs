using System.Runtime.CompilerServices;
using System.Text;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Casts;

/// <summary>Casts the rows in one table's changes, and keeps all else of them. Pure.</summary>
internal sealed class TableConversions(TableCasts casts, Loss allowed)
{
    private readonly ConditionalWeakTable<Schema, CastRow> _shapes = [];

    public DescribedTable Describe(DescribedTable table) => casts.Describe(table);

    public bool Converts(string column) => casts.Columns.ContainsKey(column);

    /// <exception cref="TableRefusedException">A value of the new row does not fit.</exception>
    public TypedChange Apply(TypedChange change) => change.Row is not { } row ? change : change with
    {
        Row = ShapeOf(row).Schema,

        // An old row may have fillers in place of the values outside its key.
        Before = change.Before is { } before ? Expected(before, row) : null,
        After = change.After is { } after ? Required(change, after, ShapeOf(row)) : null,
    };

    /// <summary>For a row that is only compared. A value that does not fit becomes verbatim.</summary>
    public Struct Expected(Struct row) => Expected(row, row.Schema);

    private static bool IsUnfit(Exception error) => error is FormatException or OverflowException;

    private CastRow ShapeOf(Schema row) => _shapes.GetOrAdd(row, static (given, all) => all.For(given), casts);

    private Struct Expected(Struct row, Schema schema)
    {
        var shape = ShapeOf(schema);
        Value[] values = [.. row.Values];
        for (var i = 0; i < values.Length; i++)
        {
            try
            {
                values[i] = shape.Casts[i]?.Apply(values[i], allowed) ?? values[i];
            }
            catch (Exception e) when (IsUnfit(e))
            {
                values[i] = Value.OfVerbatim(Encoding.UTF8.GetBytes(values[i].ToString()));
            }
        }
        return new Struct(shape.Schema, values);
    }

    private Struct Required(TypedChange change, Struct row, CastRow shape)
    {
        Value[] values = [.. row.Values];
        for (var i = 0; i < values.Length; i++)
        {
            try
            {
                values[i] = shape.Casts[i]?.Apply(values[i], allowed) ?? values[i];
            }
            catch (Exception e) when (IsUnfit(e))
            {
                throw TableRecords.Refusal(change.Table, change.KeyText, $"column {row.Schema.Fields?[i].Name}: "
                    + $"{e.Message}. First give the column another --cast, or change the value", e);
            }
        }
        return new Struct(shape.Schema, values);
    }
}
