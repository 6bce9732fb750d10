using System.Buffers.Text;
using System.Globalization;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Converters;

/// <summary>
/// Fits a value to a schema, so that an encoder finds exactly the kinds that it expects. The value has another schema,
/// or none if it is JSON that a user wrote. What would lose a field or a digit is refused. Immutable.
/// </summary>
public sealed record Coercion
{
    /// <summary>The name of a struct whose fields are the branches of a union, of which one is set.</summary>
    public const string Union = "io.confluent.connect.avro.Union";

    private static readonly Coercion Plain = new();

    /// <summary>Whether the target was generated from the value's schema, so that its names may be adjusted.</summary>
    internal bool IsByPosition { get; init; }

    /// <summary>Whether null in an optional field becomes the field's default.</summary>
    internal bool ReplacesNull { get; init; }

    /// <summary>Whether every field may be absent, as in Protobuf.</summary>
    internal bool AllowsAbsence { get; init; }

    internal bool DropsUnknownFields { get; init; }

    /// <summary>Whether a member must have its field's name exactly, as in a record that is read.</summary>
    internal bool HasExactNames { get; init; }

    /// <summary>Whether the target is another's schema, whose floats and decimals may have too few digits.</summary>
    internal bool ChecksDigits { get; init; }

    /// <exception cref="FieldException">The value does not fit; the exception has the field's path.</exception>
    public static Value To(Schema schema, Schema? from, Value value) => Plain.Fit(schema, from, value);

    /// <inheritdoc cref="To"/>
    internal Value Fit(Schema to, Schema? from, Value value)
    {
        if (value.IsNull && ReplacesNull && from?.Default is { } standard)
            value = Value.OfJson(standard);
        if (value.IsNull)
            return to.Optional ? default : Absent(to);
        try
        {
            return to.Type switch
            {
                "struct" => StructOf(to, from, value),
                "array" => ArrayOf(to, from, value),
                "map" => MapOf(to, from, value),
                "float" or "double" when from?.Type == to.Type => ScalarOf(to, from, value),
                _ when ChecksDigits => Precision.Checked(to, ScalarOf(to, from, value)),
                _ => ScalarOf(to, from, value),
            };
        }
        catch (Exception e) when (e is (FormatException and not FieldException) or OverflowException)
        {
            throw new FieldException(
                null, e is OverflowException ? $"the value is too large for {to.Type}" : e.Message);
        }
    }

    /// <summary>Returns a decimal's unscaled bytes in the scale of a Decimal schema.</summary>
    internal static Value Rescaled(Schema to, ExactNumber number)
    {
        var scale = to.Logical.Scale ?? throw new FormatException("the decimal has no scale");
        _ = to.Logical.ReadNumber(Value.OfBytes(default)); // Refuses a scale that is beyond the limit.
        return number.HasScale(scale) ? Value.OfBytes(number.At(scale).ToByteArray(isBigEndian: true))
            : throw new FormatException("the decimal has more digits than its schema's scale");
    }

    private static Value ScalarOf(Schema to, Schema? from, Value value)
    {
        var isOther = from is null || from.IsInferred || from.Name != to.Name;
        switch (to.Type)
        {
            case "string" when value.Kind != DataKind.String && to.Logical.Kind == LogicalKind.Json:
                return Value.OfUtf8(value.ToJson());
            case "string" when isOther && DataType.Of(from) is var type && type.IsEncoded(value):
                return Value.Of(type.Text(value));
            case "string" when value.Kind == DataKind.String && from?.Type != "bytes":
            case "boolean" when value.Kind == DataKind.Boolean:
                return value;
            case "bytes" when LogicalTypes.IsDecimal(to) && (isOther ? from?.Type != "bytes"
                : from!.Logical.Scale != to.Logical.Scale):
                return Rescaled(to, DataType.Of(from).ReadNumber(value));
            case "bytes" when from is null && value.Kind == DataKind.String && !Base64.IsValid(value.Utf8.Span):
                throw new FormatException("the value is not Base64, as bytes must be");
            case "bytes" when value.Kind is DataKind.Bytes or DataKind.String:
                return Value.OfBytes(from is { Type: "string", IsInferred: false } ? value.Utf8 : value.AsBytes);
            case "float" or "double":
                return to.Type == "float" && double.IsFinite(value.AsDouble) && !float.IsFinite(FloatOf(value))
                    ? throw new OverflowException() : double.IsNaN(value.AsDouble) ? Value.Of("NaN") : value;
            case "int8" or "int16" or "int32" or "int64":
                var number = (isOther ? TimeUnits.Convert(to.Logical, DataType.Of(from), value) : null)
                    ?? (from is null && to.Type == "int64" ? Digits(value) : null) ?? value.AsInt64;
                return Value.Of(to.Type switch
                {
                    "int8" => checked((sbyte)number),
                    "int16" => checked((short)number),
                    "int32" => checked((int)number),
                    _ => number,
                });
            default:
                throw Mismatch(to);
        }
    }

    /// <summary>Parses the digits directly, because rounding to a double first can change the last bit.</summary>
    internal static float FloatOf(Value value) => value.Kind == DataKind.Number
        ? float.Parse(value.Utf8.Span, NumberStyles.Float, CultureInfo.InvariantCulture) : (float)value.AsDouble;

    /// <summary>JSON has numbers as text in the names of members, and Protobuf's JSON all of 64 bits.</summary>
    private static long? Digits(Value value) => value.Kind == DataKind.String
        && long.TryParse(value.Utf8.Span, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static FormatException Mismatch(Schema to) => new($"the value is not of its schema's type {to.Type}");

    /// <summary>Finds a field by its name, or else regardless of case and underscores, as Protobuf's JSON has it.
    /// </summary>
    private int IndexOf(Schema to, string name)
    {
        var index = to.IndexOf(name);
        for (var i = 0; index < 0 && !HasExactNames && i < to.Fields!.Count; i++)
        {
            if (to.Fields[i].Name.Replace("_", "", StringComparison.Ordinal)
                .Equals(name, StringComparison.OrdinalIgnoreCase))
                return i;
        }
        return index;
    }

    private Value Absent(Schema to) =>
        to.Default is { } json ? Plain.Fit(to with { Default = null }, to, Value.OfJson(json))
        : to.Optional || AllowsAbsence ? default : throw new FieldException(null, "the value is null, but is required");

    private Value StructOf(Schema to, Schema? from, Value value)
    {
        from = value.Struct?.Schema ?? from;
        if (to.Name == Union && from?.Name != Union)
            return BranchOf(to, from, value);
        if (value.Kind is not (DataKind.Struct or DataKind.Map))
        {
            var number =
                to.Logical.Kind == LogicalKind.Decimal ? DataType.Of(from).ReadNumber(value) : throw Mismatch(to);
            return Value.Of(new Struct(to, [.. to.Fields!.Select(field => field.Name == "scale" ? Value.Of(number.Scale)
                : Value.OfBytes(number.At(number.Scale).ToByteArray(isBigEndian: true)))]));
        }
        var (fields, row) = (to.Fields!, value.Struct);
        var values = new Value[fields.Count];
        Span<bool> seen = fields.Count <= 256 ? stackalloc bool[fields.Count] : new bool[fields.Count];
        var name = "";
        try
        {
            for (var i = 0; i < (row?.Values.Count ?? value.Entries.Count); i++)
            {
                name = row?.Schema.Fields![i].Name ?? value.Entries[i].Key.Text ?? "";
                var own = row is not null ? i : from?.IndexOf(name) ?? -1;
                var at = IsByPosition && own >= 0 && own < fields.Count ? own
                    : i < fields.Count && fields[i].Name == name ? i : IndexOf(to, name);
                if (at < 0 && DropsUnknownFields)
                    continue;
                if (at < 0 || seen[at])
                    throw new FieldException(null, at < 0 ? "the schema has no such field" : "it is given twice");
                values[at] = Fit(fields[at].Schema, own < 0 ? from?.Values : from!.Fields![own].Schema,
                    row?.Values[i] ?? value.Entries[i].Value);
                seen[at] = true;
            }
            for (int i; (i = seen.IndexOf(false)) >= 0; seen[i] = true)
            {
                name = fields[i].Name;
                values[i] = Absent(fields[i].Schema);
            }
        }
        catch (FieldException wrong)
        {
            throw wrong.In(name);
        }
        return Value.Of(new Struct(to, values));
    }

    /// <summary>Takes the first branch that fits, unless the value has a member for each branch.</summary>
    private Value BranchOf(Schema to, Schema? from, Value value)
    {
        var branches = to.Fields!;
        if (value.Kind == DataKind.Map
            && value.Entries.Select(it => it.Key.Text).SequenceEqual(branches.Select(it => it.Name)))
            return StructOf(to, new Schema("struct") { Name = Union }, value);

        // Without a schema, text would also pass as Base64 or digits, so a string branch has precedence.
        var isText = value.Kind == DataKind.String && from?.Type != "bytes"
            && branches.Any(it => it.Schema is { Type: "string", Name: null });
        var values = new Value[branches.Count];
        foreach (var (i, (_, branch)) in branches.Index())
        {
            if (isText ? branch is not { Type: "string", Name: null }
                : branch.Logical.Kind == LogicalKind.Json && value.Kind is not (DataKind.Map or DataKind.Struct))
                continue;
            try
            {
                values[i] = Fit(branch, from, value);
                return Value.Of(new Struct(to, values));
            }
            catch (FieldException)
            {
                // The next branch may fit.
            }
        }
        throw new FormatException($"the value fits none of {string.Join(", ", branches.Select(it => it.Name))}");
    }

    private Value ArrayOf(Schema to, Schema? from, Value value)
    {
        var items = new Value[value.Items.Count];
        for (var i = 0; i < items.Length; i++)
            items[i] = Fit(to.Items!, from?.Items, value.Items[i]);
        return Value.OfItems(items);
    }

    private Value MapOf(Schema to, Schema? from, Value value)
    {
        var entries = value.Struct is { } row
            ? row.Schema.Fields!.Zip(row.Values, (field, member) => (Value.Of(field.Name), member, field.Schema))
            : (value.Kind != DataKind.Array ? value.Entries : value.Items.Select(pair => pair.Items is [var k, var v]
                ? KeyValuePair.Create(k, v) : throw new FormatException("an entry of the map is not a pair")))
                .Select(entry => (entry.Key, entry.Value, from?.Values!));
        return Value.OfEntries([.. entries.Select(entry => KeyValuePair.Create(
            Fit(to.Keys!, from?.Keys, KeyOf(entry.Item1)), Fit(to.Values!, entry.Item3, entry.Item2)))]);

        Value KeyOf(Value key) => from is not null || key.Kind != DataKind.String ? key
            : to.Keys!.Type == "boolean" && bool.TryParse(key.Text, out var truth) ? Value.Of(truth)
            : to.Keys.Type.StartsWith("int", StringComparison.Ordinal) && Digits(key) is { } n ? Value.Of(n) : key;
    }
}
