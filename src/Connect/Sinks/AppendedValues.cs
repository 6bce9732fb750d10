using Millrace.Schemas.Data;
using static Millrace.Connect.Sinks.SinkRecord;

namespace Millrace.Connect.Sinks;

/// <summary>A record's whole value for a target that appends, which has no earlier value for an unchanged field.
/// </summary>
public static class AppendedValues
{
    private static readonly Field Names = new(UnchangedColumn, Schema.String.AsOptional());

    /// <summary>Unchanged fields are null, and one more field, at the top level, names them.</summary>
    public static Value ForColumns(SinkRecord record)
    {
        if (!HasUnchanged(record.Row) && !HasUnchanged(record.Before))
            return record.Value;
        var value = WithRows(record, static row =>
            new Struct(row.Schema, [.. row.Values.Select(field => field.IsUnchanged ? default : field)]));
        if (!HasUnchanged(record.Row))
            return Value.Of(value);
        var schema = value.Schema.IndexOf(Names.Name) >= 0 ? value.Schema
            : value.Schema with { Fields = [.. value.Schema.Fields!, Names] };
        return Value.Of(value.With(schema, Names.Name, record.UnchangedFields()));
    }

    /// <summary>Unchanged fields are left out.</summary>
    public static Value ForJson(SinkRecord record) => !HasUnchanged(record.Row) && !HasUnchanged(record.Before)
        ? record.Value
        : Value.Of(WithRows(record, static row => new Struct(
            row.Schema with { Fields = [.. row.Schema.Fields!.Where((_, i) => !row.Values[i].IsUnchanged)] },
            [.. row.Values.Where(field => !field.IsUnchanged)])));

    /// <summary>Replaces a flat row, or the rows of an envelope.</summary>
    private static Struct WithRows(SinkRecord record, Func<Struct, Struct> replace)
    {
        var value = record.Value.Struct!;
        return record.Operation is null ? replace(value) : new Struct(value.Schema,
            [.. value.Values.Select(part => HasUnchanged(part.Struct) ? Value.Of(replace(part.Struct!)) : part)]);
    }
}
