using Millrace.Connect.Copying;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;

namespace Millrace.Pipelines.Sinks;

/// <summary>Makes the records of a table's bare rows from one record of its copy.</summary>
internal sealed class RowTemplate(SinkRecord first)
{
    private readonly Struct _envelope = first.Value.Struct!;
    private readonly Schema _keySchema = first.KeySchema!;
    private readonly int _after = first.ValueSchema!.IndexOf("after");
    private readonly int[] _key = [.. first.KeySchema!.Fields!.Select(field => first.Row!.Schema.IndexOf(field.Name))];

    public SinkRecord RecordOf(BareRow bare)
    {
        var row = bare.Row;
        var key = new Value[_key.Length];
        for (var i = 0; i < key.Length; i++)
            key[i] = row.Values[_key[i]];
        var envelope = _envelope.Values.ToArray();
        envelope[_after] = Value.Of(row);
        return first with
        {
            Raw = first.Raw with { KeyBytes = default, ValueBytes = new(bare.Json) },
            Key = Value.Of(new Struct(_keySchema, key)),
            Value = Value.Of(new Struct(_envelope.Schema, envelope)),
            Row = row,
        };
    }
}
