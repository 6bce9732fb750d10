using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Streams.Operators;
using Change = Millrace.Schemas.Changes.Change;

namespace Millrace.Streams.Formats;

/// <summary>
/// Makes a <see cref="RowArrival"/> of a change event, without allocating. Views store these hashes, so they must not
/// change. They are FNV-1a, with a last step that spreads similar keys evenly.
/// </summary>
internal static class RowHashes
{
    private const ulong Basis = 0xCBF2_9CE4_8422_2325, Prime = 0x100_0000_01B3, GoldenRatio = 0x9E37_79B9_7F4A_7C15;

    /// <summary>The fields of an event's source that name its table, in any product.</summary>
    private static readonly string[] TableFields = ["db", "schema", "table", "collection"];

    /// <summary>Returns the arrival of a record without a key.</summary>
    public static RowArrival Of(in Change change)
    {
        var kind = KindOf(change);
        if (kind == ArrivalKind.None)
            return default;
        var table = Basis;
        if (change.Source is { } source)
        {
            foreach (var name in TableFields)
                table = AddValue(table, source[name]);
        }
        var row = Finish(AddValue(table, change.Row is { } after ? Value.Of(after) : change.Document));
        return new RowArrival(kind, Finish(table), row) { Key = row };
    }

    public static RowArrival WithKey(in RowArrival row, ReadOnlySpan<byte> key) =>
        row with { HasKey = true, Key = Finish(AddBytes((ulong)row.Table, key)) };

    private static ArrivalKind KindOf(in Change change)
    {
        if (change.Operation != ChangeOperation.Read)
            return change.Operation == ChangeOperation.Create ? ArrivalKind.Insert : ArrivalKind.None;
        var marker = change.Source is { } source ? source["snapshot"] : default;
        if (marker.Is("incremental"u8))
            return ArrivalKind.IncrementalRead;
        return marker.Is("last"u8) || marker.Is("last_in_data_collection"u8) ? ArrivalKind.LastRead : ArrivalKind.Read;
    }

    /// <summary>A null adds nothing, so that a row keeps its hash when its table gets a column.</summary>
    private static ulong AddValue(ulong hash, Value value) => value.Kind switch
    {
        DataKind.Boolean => AddNumber(hash, value.AsBoolean ? 1 : 0),
        DataKind.Integer => AddNumber(hash, value.AsInt64),
        DataKind.Number or DataKind.String => AddBytes(hash, value.Utf8.Span),
        DataKind.Bytes => AddBytes(hash, value.AsBytes.Span),
        DataKind.Struct => AddFields(hash, value.Struct!),
        _ => hash,
    };

    private static ulong AddFields(ulong hash, Struct row)
    {
        foreach (var value in row.Values)
            hash = AddValue(hash, value);
        return hash;
    }

    private static ulong AddBytes(ulong hash, ReadOnlySpan<byte> bytes)
    {
        foreach (var each in bytes)
            hash = AddNumber(hash, each);
        return AddNumber(hash, bytes.Length);
    }

    private static ulong AddNumber(ulong hash, long number) => unchecked((hash ^ (ulong)number) * Prime);

    private static long Finish(ulong hash) => (long)(unchecked((hash ^ (hash >> 32)) * GoldenRatio) >> 1);
}
