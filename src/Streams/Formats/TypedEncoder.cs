using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Writes some columns of rows as a key or a value. The result is valid until the next call.</summary>
public interface IRowEncoder
{
    /// <param name="copy">If positive, it is added as <see cref="Relation.CopyField"/>.</param>
    ReadOnlySpan<byte> Encode(Datum[] row, long copy = 0);
}

/// <summary>Writes the keys or values of a view whose topic carries its schema, and registers that if need be.
/// </summary>
internal sealed class TypedEncoder : IRowEncoder
{
    private readonly Relation _view;
    private readonly int[] _columns;
    private readonly Schema _schema;
    private readonly IRecordConverter _converter;

    /// <param name="key">The key's columns; null for the value.</param>
    public TypedEncoder(Relation view, IReadOnlyList<int>? key)
    {
        _view = view;
        _columns = [.. key ?? Enumerable.Range(0, view.Columns.Count)];
        _schema = SchemaOf(view, key);
        _converter = ConverterPlugins.Create(
            RegistryRecords.ConverterOf(view), key is null ? "value" : "key",
            view.Registry.Settings, view.Registry.Own);
    }

    /// <inheritdoc cref="TypedEncoder(Relation, IReadOnlyList{int})"/>
    public static Schema SchemaOf(Relation view, IReadOnlyList<int>? key)
    {
        var fields = (key?.Select(index => view.Columns[index]) ?? view.Columns)
            .Select(column => new SqlField(column.Name, column.Type));
        if (key is not null && view.HasCopies)
            fields = fields.Append(new SqlField(Relation.CopyField, SqlType.BigInt));
        return LogicalMapping.SchemaOf(key is null ? "io.millrace.sql.Value" : "io.millrace.sql.Key", fields);
    }

    /// <exception cref="SqlException">The format cannot hold the row, or the registry refuses the schema.</exception>
    /// <exception cref="IOException">The registry is unavailable.</exception>
    public ReadOnlySpan<byte> Encode(Datum[] row, long copy = 0)
    {
        var values = new Value[_schema.Fields!.Count];
        try
        {
            for (var i = 0; i < _columns.Length; i++)
                values[i] = ValueOf(row[_columns[i]], _view.Columns[_columns[i]].Type, _schema.Fields[i].Schema);
            if (copy > 0)
                values[^1] = Value.Of(copy);
            return _converter.Write(_view.Topic!, _schema, Value.Of(new Struct(_schema, values)));
        }
        catch (Exception e) when (e is FormatException or SubjectException)
        {
            var field = e is FieldException { Field: { } name } ? $"field {name}: " : "";
            throw new SqlException(
                SqlState.DatatypeMismatch, $"a row cannot be written to topic {_view.Topic}: {field}{e.Message}");
        }
    }

    private static Value Unscaled(Numeric number) => Value.OfBytes(number.Unscaled.ToByteArray(isBigEndian: true));

    private Value ValueOf(Datum value, SqlType type, Schema schema)
    {
        if (value.IsNull && _view.Encoding == Encoding.Protobuf && type.Kind is TypeKind.Array or TypeKind.Map)
            throw new FormatException($"Protobuf cannot tell NULL from an empty {type}; use coalesce, or Avro");
        return value.IsNull ? default : type.Kind switch
        {
            TypeKind.Boolean => Value.Of(value.IsTrue),
            TypeKind.Numeric when type.Scale is { } scale => Unscaled(value.Numeric.Round(scale)),
            TypeKind.Numeric => Value.Of(new Struct(schema, [Value.Of(value.Numeric.Scale), Unscaled(value.Numeric)])),
            TypeKind.Real => Value.OfFloat((float)value.Double),
            TypeKind.Double => Value.OfDouble(value.Double),
            TypeKind.Bytea => Value.OfBytes(value.Bytes.ToArray()),
            TypeKind.Date or TypeKind.Timestamp when !Times.IsFinite(value.Long) =>
                Value.Of(Temporal.InfiniteUnits(schema.Logical.Kind, Math.Sign(value.Long))),
            TypeKind.TimestampTz when !Times.IsFinite(value.Long) => Value.Of(Times.FormatTimestamp(value.Long)),
            TypeKind.TimestampTz => Value.Of($"{Times.FormatTimestamp(value.Long).Replace(' ', 'T')}Z"),
            TypeKind.Interval => Value.Of(value.Interval.ToDuration()),
            TypeKind.Array =>
                Value.OfItems(Array.ConvertAll(value.Items, item => ValueOf(item, type.Element!, schema.Items!))),
            TypeKind.Map => Value.OfEntries([.. value.Items.Chunk(2).Select(entry => KeyValuePair.Create(
                Value.Of(entry[0].Text), ValueOf(entry[1], type.Element!, schema.Values!)))]),
            TypeKind.Struct => Value.Of(new Struct(schema,
                [.. value.Items.Select((item, i) => ValueOf(item, type.Fields[i].Type, schema.Fields![i].Schema))])),
            _ => value.Kind == DatumKind.Bytes ? Value.OfUtf8(value.Bytes.ToArray()) : Value.Of(value.Long),
        };
    }
}
