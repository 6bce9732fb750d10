using System.Buffers.Text;
using System.Globalization;
using System.Text.Unicode;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;
using Millrace.Schemas.Json;
using Millrace.Schemas.Types;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>Converts the values of typed records to one SQL type. <see cref="Fit"/> decides whether that is exact.
/// </summary>
/// <param name="modes">Null unless the records are change events.</param>
internal sealed class ValueReader(SqlType type, Relation relation, EventModes? modes)
{
    private const int MaxBits = 83_886_080; // PostgreSQL's

    private readonly DataType _target = LogicalMapping.TargetOf(type);
    private readonly ValueReader[] _parts = type.Element is { } element ? [new(element, relation, modes)]
        : [.. type.Fields.Select(field => new ValueReader(field.Type, relation, modes))];

    /// <summary>Release 0.2.0 rounded no fraction to an integer.</summary>
    private readonly Loss _allowed = relation.IsLenient && type.IsInteger ? Loss.None : relation.AllowedLosses;

    /// <summary>Whether the column is part of the PRIMARY KEY.</summary>
    public bool IsKey { get; init; }

    /// <param name="schema">Null for a change event without one.</param>
    /// <exception cref="SqlException">The value is none of the type.</exception>
    /// <exception cref="FormatException">The value does not fit, or differs from its schema.</exception>
    public Datum Read(Schema? schema, Value value)
    {
        if (value.IsNull)
            return default;
        schema ??= modes?.SchemaOf(type, value);
        var from = DataType.Of(schema);
        return type.Kind switch
        {
            TypeKind.Text => ReadText(schema, from, value),
            TypeKind.Json => IsJsonText(from, value) ? JsonValues.Normalize(value.Utf8.Span) : ToJsonb(schema, value),
            TypeKind.Bytea => ReadBytes(schema, from, value),
            TypeKind.Boolean => SqlText.Parse(Checked(from, value).Text!, type),
            >= TypeKind.SmallInt and <= TypeKind.Double => ReadNumber(from, Checked(from, value)),
            >= TypeKind.Time and <= TypeKind.TimestampTz => ReadTime(from, value),
            _ when value.Kind == DataKind.String => SqlText.Parse(value.Utf8.Span, type),
            TypeKind.Array when value.Kind == DataKind.Array => ReadArray(schema?.Items, value.Items),
            TypeKind.Map when value.Kind is DataKind.Map or DataKind.Struct or DataKind.Array => ReadMap(schema, value),
            TypeKind.Struct when value.Kind is DataKind.Map or DataKind.Struct => ReadStruct(schema, value),
            _ => throw new ConversionException(from, _target, Loss.Mismatch),
        };
    }

    private static Datum ToJsonb(Schema? schema, Value value)
    {
        var output = new JsonOutput();
        Logical.WriteJson(schema, value, output);
        return JsonValues.Normalize(output.Written);
    }

    /// <summary>The members of a struct or a map. JSON has a map whose keys are not text as an array of pairs.
    /// </summary>
    private static IEnumerable<(string Name, Schema? Schema, Value Value)> MembersOf(Schema? schema, Value value)
    {
        if (value.Struct is { } row)
            return row.Schema.Fields!.Zip(row.Values, (field, member) => (field.Name, SchemaOf(field.Name), member));
        var entries = value.Kind == DataKind.Map ? value.Entries
            : value.Items.Select(pair => pair.Items is [var k, var v]
            ? KeyValuePair.Create(k, v) : throw new FormatException("an entry of the map is not a pair"));
        return entries.Select(
            entry => (DataType.Of(schema?.Keys).Text(entry.Key) ?? "null", schema?.Values, entry.Value));

        Schema? SchemaOf(string name) =>
            schema?.IndexOf(name) is >= 0 and var index ? schema.Fields![index].Schema : schema?.Values;
    }

    private bool IsJsonText(DataType from, Value value) => value.Kind == DataKind.String
        && (from.Kind == LogicalKind.Json || (modes is not null && from.Kind == LogicalKind.String));

    private Value Checked(DataType from, Value value)
    {
        Fit.Require(from, value, _target, _allowed);
        return value;
    }

    /// <summary>An event has the bits as a little-endian number. Its length is huge for a type without one.</summary>
    private static string BitsOf(DataType from, Value value) =>
        string.Concat(Enumerable.Reverse(value.AsBytes.ToArray()).Select(part => $"{part:B8}")).TrimStart('0')
            .PadLeft(from.Length is > 0 and <= MaxBits ? from.Length.Value : 1, '0');

    private Datum ReadText(Schema? schema, DataType from, Value value)
    {
        if (from.Kind == LogicalKind.Bits && !relation.IsLenient)
            return Casts.Fit(Datum.Of(BitsOf(from, value)), type);
        if (from.IsEncoded(value) || value.Kind is not (DataKind.String or DataKind.Array or DataKind.Map
            or DataKind.Struct))
            return Casts.Fit(Datum.Of(from.Text(Checked(from, value))), type);
        if (value.Kind != DataKind.String)
            return Casts.Fit(ToJsonb(schema, value), type);
        var text = Checked(from, value).Utf8.Span;
        return Utf8.IsValid(text) ? Casts.Fit(Datum.Of(Unpadded(from, text)), type) : throw SqlText.Invalid(text, type);
    }

    /// <summary>
    /// PostgreSQL's cast from character(n) removes the padding. The state of release 0.2.0 has it, and so has a
    /// deletion's key, whose schema lacks the source's type.
    /// </summary>
    private ReadOnlySpan<byte> Unpadded(DataType from, ReadOnlySpan<byte> text)
    {
        if (type.IsPadded || relation.IsLenient || text is not [.., (byte)' '] || !LogicalMapping.IsPadded(from))
            return text;
        return IsKey ? throw new FormatException("the source pads this key with spaces; declare it as char(n)")
            : text.TrimEnd((byte)' ');
    }

    private Datum ReadBytes(Schema? schema, DataType from, Value value)
    {
        var mode = value.Kind == DataKind.String && from.Kind == LogicalKind.String ? modes?.Bytes : null;
        return Datum.Of(mode switch
        {
            "hex" => Convert.FromHexString(value.Text!),
            "base64-url-safe" => Base64Url.DecodeFromUtf8(value.Utf8.Span),
            "base64" => value.AsBytes.Span,
            _ => (schema is null ? value : Checked(from, value)).AsBytes.Span,
        });
    }

    private Datum ReadNumber(DataType from, Value value)
    {
        if (value.Kind == DataKind.Boolean)
            value = Value.Of(value.AsBoolean ? 1 : 0);
        if (type.IsInteger)
            return Datum.Of(value.Kind == DataKind.Integer ? value.AsInt64 : (long)from.ReadNumber(value).At(0));
        if (type.Kind == TypeKind.Numeric)
        {
            var number = from.ReadNumber(value);
            return Casts.Fit(Numeric.OfUnscaled(number.Unscaled, number.Scale), type);
        }

        // A float is parsed in its own width, because rounding to a double first can change its last bit.
        var isSingle = type.Kind == TypeKind.Real || from is { Kind: LogicalKind.Float, Bits: 32 };
        if (value.Kind == DataKind.Number)
            return Datum.Of(isSingle ? float.Parse(value.Utf8.Span, NumberStyles.Float, CultureInfo.InvariantCulture)
                : value.AsDouble);
        var exact = from.ReadNumber(value);
        return exact.Special is { } special ? Datum.Of(special) : SqlText.Parse(exact.ToString(), type);
    }

    private Datum ReadTime(DataType from, Value value)
    {
        var loss = Fit.Check(from, value, _target);

        // Release 0.2.0 made no date of a timestamp that JSON has as a number.
        var wasRefused = relation is { IsLenient: true, Encoding: Encoding.Json } && value.Kind == DataKind.Integer;
        var allowed = wasRefused ? _allowed & ~Loss.Truncation : _allowed;
        if ((loss & ~allowed) != Loss.None)
            throw new ConversionException(from, _target, loss & ~allowed);
        if (loss == Loss.Guess)
            return modes?.SchemaOf(type, value) is { } counted ? Read(counted, value)
                : JsonValues.Read(value.ToJson(), type);
        if (type.Kind == TypeKind.Interval)
            return ReadInterval(from.ReadInterval(value), isLength: from.Kind == LogicalKind.Duration);
        var time = from.ReadTemporal(value);
        if (time.Infinity != 0)
            return Datum.Of(Times.InfinityOf(time.Infinity));
        if (type.Kind == TypeKind.Date)
            return Datum.Of(time.Days);
        var micros = (type.Kind == TypeKind.TimestampTz ? time.ToUtc() : time).Micros;
        return type.Kind == TypeKind.Time && micros > Times.Day
            ? throw new ConversionException(from, _target, Loss.Overflow) : Casts.Fit(Datum.Of(micros), type);
    }

    /// <param name="isLength">Whether the record has only microseconds, of which each 24 hours become a day.</param>
    private Datum ReadInterval(Interval interval, bool isLength)
    {
        if (interval.Infinity != 0)
            throw Casts.OutOfRange(type);
        var span = SqlInterval.Of(interval.Months, interval.Days, interval.Nanos / 1000);
        return Casts.Fit(Datum.Of(isLength || relation.IsLenient ? span.JustifyHours() : span), type);
    }

    private Datum ReadArray(Schema? schema, IReadOnlyList<Value> values)
    {
        var items = new Datum[values.Count];
        for (var i = 0; i < items.Length; i++)
            items[i] = _parts[0].Read(schema, values[i]);
        return Datum.Of(items);
    }

    private Datum ReadMap(Schema? schema, Value value)
    {
        var entries = new SortedDictionary<string, Datum>(StringComparer.Ordinal);
        foreach (var member in MembersOf(schema, value))
            entries[member.Name] = _parts[0].Read(member.Schema, member.Value);
        return Datum.Of([.. entries.SelectMany(it => new[] { Datum.Of(it.Key), it.Value })]);
    }

    private Datum ReadStruct(Schema? schema, Value value)
    {
        var members = MembersOf(schema, value).ToList();
        var names = members.ConvertAll(member => member.Name);
        var declared = type.Fields.Select(field => field.Name);
        var fields = new Datum[_parts.Length];
        for (var i = 0; i < fields.Length; i++)
        {
            if (FieldNames.IndexOf(names, type.Fields[i].Name, declared) is >= 0 and var found)
                fields[i] = _parts[i].Read(members[found].Schema, members[found].Value);
        }
        return Datum.Of(fields);
    }
}
