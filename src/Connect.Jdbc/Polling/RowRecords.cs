using Millrace.Connect.Sinks;
using Millrace.Connect.Transforms;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>Turns the rows of one result into records: a struct of the columns, without a key.</summary>
internal sealed class RowRecords
{
    private readonly PolledTable _table;
    private readonly ColumnValues[] _values;
    private readonly Schema _schema;

    /// <exception cref="ConnectorException">Two columns have one name.</exception>
    public RowRecords(PolledTable table, List<ResultColumn> columns, PollingSettings settings)
    {
        if (columns.GroupBy(column => column.Name).FirstOrDefault(same => same.Count() > 1) is { } twins)
            throw new ConnectorException($"{table.Label} has two columns named {twins.Key}", "give one an alias");
        _table = table;
        Columns = columns;
        _values = [.. columns.Select(column => new ColumnValues(column, settings))];
        _schema = new Schema("struct")
        {
            Name = table.Name?.Name,
            Fields = [.. columns.Zip(_values, (column, values) => new Field(column.Name, values.Schema))],
        };
    }

    public List<ResultColumn> Columns { get; }

    public IEnumerable<Finding> Findings => Columns.Where((_, index) => _values[index].HasShiftedDate).Select(column =>
        new Finding("julian_date", $"{_table.Label}: {column.Name} has a date before 15 October 1582, which "
            + "is written as Java's Date counts it; other readers see another day",
            "set date.calendar.system=PROLEPTIC_GREGORIAN")
        { Severity = Severity.Hint });

    /// <exception cref="ConnectorException">A field cannot hold its value exactly.</exception>
    public ConnectRecord Of(object[] row)
    {
        var values = new Value[_values.Length];
        for (var i = 0; i < values.Length; i++)
        {
            try
            {
                values[i] = _values[i].Of(row[i]);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                throw Refused(Columns[i], e);
            }
        }
        return new ConnectRecord(_table.Topic) { ValueSchema = _schema, Value = Value.Of(new Struct(_schema, values)) };
    }

    private ConnectorException Refused(ResultColumn column, Exception error)
    {
        const string Cast = "poll a query or a view that casts the column to text";
        var isRounded = error is ConversionException { Loss: Loss.Rounding };
        var exact = column.Type.Kind switch
        {
            LogicalKind.Timestamp or LogicalKind.ZonedTimestamp when isRounded =>
                "keep all digits with timestamp.granularity=micros_long or micros_iso_datetime_string",
            LogicalKind.Decimal when isRounded && column.Type.Scale is not null => "set numeric.mapping=none",
            _ => $"correct the row, or {Cast}",
        };
        return new ConnectorException($"a value of {column.Name} in {_table.Label} cannot be written: "
            + (error is OverflowException ? "it does not fit 64 bits" : error.Message),
            isRounded ? $"{exact}, or accept the loss with {Losses.Property}=rounding" : exact, error);
    }
}
