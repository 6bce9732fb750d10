using System.Numerics;
using Apache.Arrow;
using Apache.Arrow.Ipc;
using Apache.Arrow.Types;
using Millrace.Streams.Values;
using Column = Millrace.Streams.Planning.Column;
using TimeUnit = Apache.Arrow.Types.TimeUnit;

namespace Millrace.Web.Feeds;

/// <summary>Writes a response in Arrow's IPC stream format.</summary>
internal static class ArrowBatches
{
    private const int MaxDigits = 38;

    /// <summary>The scale of a numeric that declares none. It is the least that a division has.</summary>
    private const int DefaultScale = 16;

    /// <summary>The response starts with the first row, so that an error before it still gets its status.</summary>
    public static async Task WriteAsync(
        FeedCall call, IReadOnlyList<Column> columns, IAsyncEnumerable<IReadOnlyList<Datum[]>> batches)
    {
        call.Response.ContentType = FeedCall.ArrowType;
        if (call.IsHead)
            return;
        var schema = new Schema(columns.Select(column => new Field(column.Name, TypeOf(column.Type), true)), null);

        // The writer makes many small writes, each of which would be a chunk of the response.
        using var buffer = new MemoryStream();
        using var writer = new ArrowStreamWriter(buffer, schema, leaveOpen: true);
        await writer.WriteStartAsync(call.Cancellation);
        await foreach (var rows in batches.Where(batch => batch.Count > 0))
        {
            using var batch = new RecordBatch(schema, [.. schema.FieldsList.Select((field, i) =>
                ArrowArrayFactory.BuildArray(Build(field.DataType, [.. rows.Select(row => row[i])])))], rows.Count);
            await writer.WriteRecordBatchAsync(batch, call.Cancellation);
            await SendAsync();
        }

        await writer.WriteEndAsync(call.Cancellation);
        await SendAsync();

        async Task SendAsync()
        {
            await call.Response.Body.WriteAsync(buffer.GetBuffer().AsMemory(0, (int)buffer.Length), call.Cancellation);
            buffer.SetLength(0);
        }
    }

    private static IArrowType TypeOf(SqlType type) => type.Kind switch
    {
        TypeKind.Boolean => BooleanType.Default,
        TypeKind.SmallInt => Int16Type.Default,
        TypeKind.Integer => Int32Type.Default,
        TypeKind.BigInt => Int64Type.Default,
        TypeKind.Real => FloatType.Default,
        TypeKind.Double => DoubleType.Default,
        TypeKind.Numeric when type.Precision is null => new Decimal128Type(MaxDigits, DefaultScale),
        TypeKind.Numeric when type.Precision <= MaxDigits => new Decimal128Type(type.Precision.Value, type.Scale ?? 0),
        TypeKind.Bytea => BinaryType.Default,
        TypeKind.Date => Date32Type.Default,
        TypeKind.Time => new Time64Type(TimeUnit.Microsecond),
        TypeKind.Interval => DurationType.Microsecond,
        TypeKind.Timestamp => new TimestampType(TimeUnit.Microsecond, (string?)null),
        TypeKind.TimestampTz => new TimestampType(TimeUnit.Microsecond, "UTC"),
        TypeKind.Array => new ListType(TypeOf(type.Element!)),
        TypeKind.Map => new MapType(StringType.Default, TypeOf(type.Element!)),
        TypeKind.Struct => new StructType([.. type.Fields.Select(it => new Field(it.Name, TypeOf(it.Type), true))]),
        _ => StringType.Default,
    };

    private static ArrayData Build(IArrowType type, Datum[] values)
    {
        var present = values.Where(value => !value.IsNull);
        var bytes = type is StringType or BinaryType;
        if (type is StringType)
            values = System.Array.ConvertAll(
                values, it => it.Kind == DatumKind.Numeric ? Datum.Of($"{it.Numeric}") : it);
        ArrowBuffer[] buffers = type switch
        {
            BooleanType => [Bits(values, it => it.IsTrue)],
            Int16Type => [Fixed(values, it => (short)it.Long)],
            Int32Type or Date32Type => [Fixed(values, it => int.CreateSaturating(it.Long))],
            FloatType => [Fixed(values, it => (float)it.Double)],
            DoubleType => [Fixed(values, it => it.Double)],
            Decimal128Type number => [Fixed(values, it => it.IsNull ? 0 : Unscaled(it.Numeric, number))],
            _ when bytes => [Offsets(values, it => it.Bytes.Length), Bytes(values)],
            MapType => [Offsets(values, it => it.Items.Length / 2)],
            ListType => [Offsets(values, it => it.Items.Length)],
            StructType => [],
            DurationType => [Fixed(values, it => it.Interval.ToDuration())],
            _ => [Fixed(values, it => it.Long)],
        };
        ArrayData[]? children = type switch
        {
            MapType map => [Build(map.KeyValueType, [.. present.SelectMany(it => it.Items.Chunk(2)).Select(Datum.Of)])],
            ListType list => [Build(list.ValueDataType, [.. present.SelectMany(it => it.Items)])],
            StructType row => [.. row.Fields.Select((field, i) =>
                Build(field.DataType, System.Array.ConvertAll(values, it => it.IsNull ? default : it.Items[i])))],
            _ => null,
        };
        return new ArrayData(type, values.Length, values.Length - present.Count(), 0,
            (ArrowBuffer[])[Bits(values, it => !it.IsNull), .. buffers], children);
    }

    private static Int128 Unscaled(Numeric value, Decimal128Type type) =>
        value.Round(type.Scale).Unscaled is var unscaled && BigInteger.Abs(unscaled) < Numeric.Power(type.Precision)
            ? (Int128)unscaled
            : throw new SqlException(SqlState.OutOfRange,
                $"a number does not fit Arrow's decimal128({type.Precision}, {type.Scale})")
            {
                Hint = "Cast its column to numeric(38, 0), double precision or text.",
            };

    private static ArrowBuffer Bits(Datum[] values, Func<Datum, bool> isSet)
    {
        var bits = new byte[(values.Length + 7) / 8];
        for (var i = 0; i < values.Length; i++)
            BitUtility.SetBit(bits, i, isSet(values[i]));
        return new ArrowBuffer(bits);
    }

    private static ArrowBuffer Fixed<T>(Datum[] values, Converter<Datum, T> convert)
        where T : unmanaged =>
        new(System.Runtime.InteropServices.MemoryMarshal.AsBytes(System.Array.ConvertAll(values, convert).AsSpan())
            .ToArray());

    private static ArrowBuffer Offsets(Datum[] values, Func<Datum, int> lengthOf)
    {
        var end = 0;
        return Fixed([default, .. values], it => end = checked(end + (it.IsNull ? 0 : lengthOf(it))));
    }

    private static ArrowBuffer Bytes(Datum[] values)
    {
        var (bytes, at) = (new byte[values.Sum(it => it.IsNull ? 0 : it.Bytes.Length)], 0);
        foreach (var value in values.Where(it => !it.IsNull))
        {
            value.Bytes.CopyTo(bytes.AsSpan(at));
            at += value.Bytes.Length;
        }

        return new ArrowBuffer(bytes);
    }
}
