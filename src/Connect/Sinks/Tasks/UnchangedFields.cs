using Millrace.Connect.Transforms;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Sinks.Tasks;

/// <summary>Refuses an unchanged value that a transform has moved to where no target can keep its own.</summary>
internal static class UnchangedFields
{
    private const string Remedy = "Set REPLICA IDENTITY FULL on the source table";

    /// <summary>Returns the record without the headers that have an unchanged value.</summary>
    /// <exception cref="FieldException">The key or the whole value is unchanged.</exception>
    public static ConnectRecord Confined(ConnectRecord record)
    {
        if (record.Value.IsUnchanged || Contains(record.Key))
            throw new FieldException(null, $"the transforms make the {(record.Value.IsUnchanged ? "value" : "key")} "
                + $"of a field that the update has left unchanged and does not have. {Remedy}");
        return !record.Headers.Any(header => Contains(header.Value)) ? record
            : record with { Headers = [.. record.Headers.Where(header => !Contains(header.Value))] };
    }

    /// <summary>A keyed target replaces each field as a whole, which would lose an unchanged member.</summary>
    /// <exception cref="FieldException">A field of the row has such a member.</exception>
    public static void RefuseNested(SinkRecord record)
    {
        if (record is not { Kind: ChangeKind.Upsert, Row: { } row })
            return;
        for (var i = 0; i < row.Values.Count; i++)
        {
            if (!row.Values[i].IsUnchanged && Contains(row.Values[i]))
                throw new FieldException(row.Schema.Fields![i].Name,
                    $"the field has a member that the update has left unchanged and does not have. {Remedy}");
        }
    }

    private static bool Contains(Value value) => value.IsUnchanged || value.Struct?.Values.Any(Contains) == true;
}
