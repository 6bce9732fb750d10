using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Filters;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>
/// Turns the changes of a table into those of its filtered rows. Only the new row decides, because an event may have
/// no more of the old row than its key. Owned by one task.
/// </summary>
internal sealed class FilteredChanges(ITarget target, Action<Finding> found)
{
    private const string OldKey = "__debezium.oldkey", NewKey = "__debezium.newkey";

    private readonly JsonRecords _json = new(withSchemas: true, replaceNull: false);
    private readonly ChangeReader _reader = new(placeholder: "");
    private readonly JsonOutput _output = new();

    /// <summary>The tables of which the target has got an update that it refuses if it lacks the row.</summary>
    public HashSet<string> PartlyWritten { get; } = [];

    /// <summary>Returns null if the change does not concern the target.</summary>
    /// <exception cref="TableRefusedException">Only a copy can bring the change.</exception>
    public ChangeEntry? Apply(string table, RowFilter filter, ChangeEntry entry)
    {
        var record = entry.Record;
        var value = _json.Read(record.ValueBytes.Prefix, record.ValueBytes.Own).Value;
        var unchanged = record.Header(ChangeReader.UnchangedHeader);
        var change = ChangeReader.Read(_reader.MarkUnchanged(
            ChangeReader.MarkVerbatim(value, record.Header(ChangeReader.VerbatimHeader)), unchanged));
        if (change.Row is not { } row || value.Struct is not { } envelope)
            return Unpaired(entry);

        var isUpdate = change.Operation == ChangeOperation.Update;
        switch (filter.Of(row))
        {
            case Truth.Undecided:
                throw NeedsCopy(table);
            case Truth.False or Truth.Null:
                return isUpdate ? entry with { Record = AsDelete(record, envelope) } : null;
            case Truth.True when unchanged is null || (isUpdate && KeyDecides(filter, record)):
                return Unpaired(entry);
            default:
                PartlyWritten.Add(table);
                return isUpdate && target.RefusesPartialRows && record.Header(Migration.EarlyHeader) is null
                    ? entry
                    : throw NeedsCopy(table);
        }
    }

    public TableRefusedException NeedsCopy(string table)
    {
        const string Reason = "a change lacks a value that its row filter needs";
        found(new Finding("filter_needs_copy", $"table {table} was copied again, because {Reason}",
            "none is needed. If it happens often, have the source log whole rows, as with REPLICA IDENTITY FULL")
        { Severity = Severity.Hint });
        return RuledTarget.CopyOf(table, Reason);
    }

    /// <summary>The filter may pass only one half of a changed key, so they become a plain delete and create.</summary>
    private static ChangeEntry Unpaired(ChangeEntry entry)
    {
        var record = entry.Record;
        return (record.Header(OldKey) ?? record.Header(NewKey)) is null ? entry : entry with
        {
            Record = record with { Headers = [.. record.Headers.Where(it => it.Key is not (OldKey or NewKey))] },
        };
    }

    /// <summary>An update keeps its key, so then the row has belonged before.</summary>
    private bool KeyDecides(RowFilter filter, ReadRecord record) =>
        _json.Read(record.KeyBytes.Prefix, record.KeyBytes.Own).Value.Struct is { } key && filter.Of(key) == Truth.True;

    private ReadRecord AsDelete(ReadRecord update, Struct envelope)
    {
        var schema = envelope.Schema;
        var delete = envelope.With(schema, "before", envelope["after"]).With(schema, "after", default)
            .With(schema, "op", Value.Of("d"));
        _output.Clear();
        delete.WriteJson(_output);
        _output.Raw((byte)'}');
        var prefix = update.ValueBytes.Prefix ?? _json.PrefixOf(update.ValueBytes.Own.Span);
        return update with { ValueBytes = new RecordBytes(_output.ToArray(), prefix), Headers = [] };
    }
}
