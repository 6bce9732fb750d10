using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Filters;

/// <summary>
/// Turns the changes of a table into those of its filtered rows. Only the new row decides, because an event may have
/// no more of the old row than its key. Owned by one task.
/// </summary>
internal sealed class FilteredChanges(ITarget target, Action<Finding> found)
{
    private const string OldKey = "__debezium.oldkey", NewKey = "__debezium.newkey";

    private readonly JsonRecords _json = new(withSchemas: true, replaceNull: false);
    private readonly ChangeValues _values = new();
    private readonly ChangeReader _reader = new(placeholder: "");
    private readonly JsonOutput _output = new();

    /// <summary>The tables of which the target has got an update that it refuses if it lacks the row.</summary>
    public HashSet<string> PartlyWritten { get; } = [];

    /// <summary>Returns null if the change does not concern the target.</summary>
    /// <exception cref="TableRefusedException">Only a copy can bring the change.</exception>
    public ChangeEntry? Apply(string table, RowFilter filter, ChangeEntry entry)
    {
        var record = entry.Outline();
        var value = _values.ValueOf(entry).Value;
        var unchanged = record.Header(ChangeReader.UnchangedHeader);
        var change = ChangeReader.Read(_reader.MarkUnchanged(
            ChangeReader.MarkVerbatim(value, record.Header(ChangeReader.VerbatimHeader)), unchanged));
        if (record.KeyBytes.IsNull && change.Before is { } before && value.Struct is { } whole)
            return ApplyWithoutKey(table, filter, entry, whole, (before, change.Row));
        if (change.Row is not { } row || value.Struct is not { } envelope)
            return Unpaired(entry);

        var isUpdate = change.Operation == ChangeOperation.Update;
        switch (filter.Of(row))
        {
            case Truth.Undecided:
                return LeaveToCopy(table);
            case Truth.False or Truth.Null:
                return isUpdate ? entry with { Record = AsDelete(record, envelope, envelope["after"]) } : null;
            case Truth.True when unchanged is null || (isUpdate && KeyDecides(filter, entry)):
                return Unpaired(entry);
            default:
                if (target is not IFilteredHistory)
                    PartlyWritten.Add(table);
                return isUpdate && target.Abilities.RefusesPartialRows && record.Header(Migration.EarlyHeader) is null
                    ? entry
                    : LeaveToCopy(table);
        }
    }

    public TableRefusedException NeedsCopy(string table)
    {
        var reason = CopyReasons.MissingFilterValue;
        found(new Finding("filter_needs_copy", $"table {table} was copied again, because {reason.Clause}",
            "none is needed. If it happens often, have the source log whole rows, as with REPLICA IDENTITY FULL")
        { Severity = Severity.Hint });
        return TableRefusedException.CopyOf(table, reason);
    }

    /// <summary>The filter may pass only one half of a changed key, so they become a plain delete and create.</summary>
    private static ChangeEntry Unpaired(ChangeEntry entry)
    {
        var headers = entry.Row?.Headers ?? entry.Record.Headers;
        return !headers.Any(it => it.Key is OldKey or NewKey) ? entry : entry with
        {
            Record = entry.Record with { Headers = [.. headers.Where(it => it.Key is not (OldKey or NewKey))] },
        };
    }

    private ChangeEntry? LeaveToCopy(string table)
    {
        var refusal = NeedsCopy(table);
        if (target is not IFilteredHistory history)
            throw refusal;
        history.LeaveToCopy(table);
        return null;
    }

    /// <summary>An update keeps its key, so then the row has belonged before.</summary>
    private bool KeyDecides(RowFilter filter, ChangeEntry entry) =>
        _values.KeyOf(entry).Value.Struct is { } key && filter.Of(key) == Truth.True;

    /// <summary>Such a change has its whole old row, which the target must have if it is to remove it.</summary>
    private ChangeEntry? ApplyWithoutKey(
        string table, RowFilter filter, ChangeEntry entry, Struct envelope, (Struct Old, Struct? New) rows)
    {
        var record = entry.Outline();
        var old = ChangeReader.MarkVerbatim(Value.Of(rows.Old), record.Header(ChangeReader.OldVerbatimHeader));
        var (was, now) = (filter.Of(old.Struct ?? rows.Old), rows.New is null ? Truth.False : filter.Of(rows.New));
        if (was == Truth.Undecided || now == Truth.Undecided)
            return LeaveToCopy(table);
        if ((was == Truth.True) == (now == Truth.True))
            return was == Truth.True ? entry : null;
        var schema = envelope.Schema;
        var unmarked = _values.ValueOf(entry).Value.Struct ?? envelope;
        var half = was == Truth.True ? AsDelete(record, envelope, envelope["before"])
            : Rewritten(record, unmarked.With(schema, "before", default).With(schema, "op", Value.Of("c")));
        return entry with { Record = half with { Headers = record.Headers } };
    }

    private ReadRecord AsDelete(ReadRecord update, Struct envelope, Value row)
    {
        var schema = envelope.Schema;
        return Rewritten(update,
            envelope.With(schema, "before", row).With(schema, "after", default).With(schema, "op", Value.Of("d")));
    }

    private ReadRecord Rewritten(ReadRecord update, Struct envelope)
    {
        _output.Clear();
        envelope.WriteJson(_output);
        _output.Raw((byte)'}');
        var prefix = update.ValueBytes.Prefix ?? _json.PrefixOf(update.ValueBytes.Own.Span);
        return update with
        {
            ValueBytes = new RecordBytes(_output.ToArray(), prefix),
            Headers = [.. update.Headers.Where(it => ContextHeaders.Includes(it.Key)
                || it.Key == ChangeReader.VerbatimHeader)], // for the key's fields
        };
    }
}
