using Google.Protobuf.Reflection;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;
using Millrace.Schemas.Serdes;
using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;

namespace Millrace.Schemas.Converters;

/// <summary>Protobuf's encoding of Connect's values. The members of a oneof are optional fields of their message.
/// </summary>
internal sealed class ProtobufCodec : Codec
{
    private const string Google = ".google.protobuf.";
    private static readonly Dictionary<string, string> NoParameters = [];
    private readonly ProtobufSchema _file;
    private readonly ProtobufField _root;

    /// <summary>The fields whose times count nanoseconds instead of microseconds.</summary>
    private readonly HashSet<FieldDescriptorProto> _inNanos;

    /// <summary>Takes over once a record has had a time with digits below a microsecond, so that none is cut.</summary>
    private ProtobufCodec? _finer;

    /// <param name="file">The schema.</param>
    /// <param name="message">The message's full name, with a leading dot.</param>
    public ProtobufCodec(ProtobufSchema file, string message)
        : this(file, new FieldDescriptorProto { type = Kind.TypeMessage, TypeName = message }, [])
    {
    }

    private ProtobufCodec(ProtobufSchema file, FieldDescriptorProto root, HashSet<FieldDescriptorProto> inNanos)
    {
        _file = file;
        _inNanos = inNanos;
        var type = MessageOf(root, NoParameters, []);
        _root = new ProtobufField(new ProtoMember(root, file.File, isInMap: false))
        {
            Message = type,
            IsJson = type.IsDynamic,
            Schema = type.IsDynamic ? JsonSchemaOfText : type.Schema,
        };
    }

    public override Schema Schema => _root.Schema;

    public override (Schema? Schema, Value Value) Read(ReadOnlyMemory<byte> payload)
    {
        var codec = _finer ?? this;
        try
        {
            return ReadBy(codec);
        }
        catch (FinerTimeException finer) when (!codec._inNanos.Contains(finer.Field))
        {
            _finer = new ProtobufCodec(_file, _root.Descriptor, [.. codec._inNanos, finer.Field]);
            return Read(payload);
        }
        catch (OverflowException) when (codec != this)
        {
            return ReadBy(this); // Nanoseconds reach only from 1677 to 2262.
        }

        (Schema, Value) ReadBy(ProtobufCodec it) =>
            (it.Schema, ReadOne(it._root, new WireValue(0, payload), 0, isInJson: false));
    }

    public override void Write(Schema? from, Value value, CodecOptions options, WireOutput output)
    {
        var codec = _finer is { } finer && ReferenceEquals(from, finer.Schema) ? finer : this;
        WriteMessage(codec._root, options.Coercion.Fit(codec.Schema, from, value), output);
    }

    private static Value ReadOne(ProtobufField field, WireValue raw, int depth, bool isInJson)
    {
        if (field.Message is { } message)
        {
            var values = ReadFields(message, raw.Bytes, Deeper(depth), isInJson || field.IsJson);
            if (message.Known is { Unit: > 1 and var unit } && values[^1].AsInt64 % unit != 0)
                throw new FinerTimeException(field.Descriptor);

            // The field's schema has Connect's name, such as that of a point, which the message's lacks.
            var declared = field.Member.IsRepeated ? field.Schema.Items : field.Schema;
            var schema = field.IsJson || declared?.Fields is null ? message.Schema : declared;
            var value = message.Known?.Raise(values) ?? Value.Of(new Struct(schema, values));
            return field.IsJson && !isInJson ? AsJsonText(message.Schema, value) : value;
        }
        return field.Descriptor.type switch
        {
            Kind.TypeString => Checked(raw.Bytes),
            Kind.TypeBytes => Value.OfBytes(raw.Bytes),
            Kind.TypeEnum => Value.Of(
                field.Enum!.Values.Find(symbol => symbol.Number == (int)raw.Bits)?.Name ?? $"{(int)raw.Bits}"),
            var kind => ProtobufWire.ValueOf(kind, raw.Bits),
        };
    }

    private static Value[] ReadFields(ProtobufMessage message, ReadOnlyMemory<byte> payload, int depth, bool isInJson)
    {
        var found = ProtobufWire.Split(message.Layout, payload, out var extension);
        if (extension != 0)
            throw new FormatException($"{message.Name[1..]} has the extension {extension}, which neither its schema "
                + "nor its references declare");
        var values = new Value[message.Fields.Count];
        for (var i = 0; i < values.Length; i++)
        {
            var field = message.Fields[i];
            var own = found[field.Index];
            if (field.Member.IsRepeated)
            {
                var nulls = field.Nulls > 0 ? found[message.Layout.Indexes[field.Nulls]].Items : null;
                values[i] = Collected(field, ReadItems(field, own.Items ?? [], depth, isInJson),
                    nulls?.ConvertAll(it => PayloadReader.Unzigzag(it.Bits)) ?? []);
            }
            else if (own.IsPresent || !field.Member.HasPresence)
            {
                values[i] = ReadOne(field, own.Value, depth, isInJson);
            }
        }
        return values;
    }

    private static List<Value> ReadItems(ProtobufField field, List<WireValue> items, int depth, bool isInJson) =>
        items.ConvertAll(item => ReadOne(field, item, depth, isInJson));

    private static Value Collected(ProtobufField field, List<Value> items, List<long> nulls)
    {
        if (nulls is [-1])
            return default;
        if (items.Count > 1 && field.Message?.Layout.Descriptor.Options?.MapEntry == true)
            items = [.. items.GroupBy(entry => entry.Struct!.Values[0], (_, same) => same.Last())];
        if (field.Schema.Keys is not null)
            return Value.OfEntries(
                [.. items.Select(it => KeyValuePair.Create(it.Struct!.Values[0], it.Struct.Values[1]))]);
        var all = new Value[items.Count + nulls.Count];
        for (int i = 0, skipped = 0; i < all.Length; i++)
        {
            if (skipped < nulls.Count && nulls[skipped] == i)
                skipped++;
            else
                all[i] = i - skipped < items.Count ? items[i - skipped]
                    : throw new FieldException(field.Descriptor.Name, "the positions of its nulls are out of order");
        }
        return Value.OfItems(all);
    }

    private static void WriteMessage(ProtobufField field, Value value, WireOutput output)
    {
        var message = field.Message!;
        if (field.IsJson)
        {
            value = OfJsonText(value);
            value = message.IsDynamic ? value : new Coercion { AllowsAbsence = true }.Fit(message.Schema, null, value);
        }
        var values = message.Known?.Lower(value) ?? value.Struct!.Values;
        var oneOfs = values.Count > 1 ? new HashSet<int>() : null;
        foreach (var (i, member) in message.Fields.Index())
        {
            try
            {
                if (!values[i].IsNull && member.Member.Oneof >= 0 && oneOfs?.Add(member.Member.Oneof) == false)
                    throw new FieldException(null, "another field of the same oneof is set");
                if (member.Member.IsRepeated)
                    WriteRepeated(member, values[i], output);
                else if (!values[i].IsNull)
                    WriteOne(member, values[i], output);
                else if (member.Member.IsRequired)
                    throw new FieldException(null, "the value is null, but is required");
            }
            catch (Exception wrong) when (wrong is FormatException or OverflowException)
            {
                throw (wrong as FieldException ?? new FieldException(null, wrong.Message)).In(member.Name);
            }
        }
    }

    private static void WriteOne(ProtobufField field, Value value, WireOutput output)
    {
        var (kind, start) = (field.Descriptor.type, output.Length);
        bool isZero;
        if (field.Member.Wire == WireType.StartGroup)
        {
            ProtobufWire.WriteTag(field.Descriptor.Number, WireType.StartGroup, output);
            WriteMessage(field, value, output);
            ProtobufWire.WriteTag(field.Descriptor.Number, WireType.EndGroup, output);
            isZero = false;
        }
        else if (field.Member.Wire != WireType.Bytes)
        {
            var bits = BitsOf(field, value);
            ProtobufWire.WriteTag(field.Descriptor.Number, field.Member.Wire, output);
            ProtobufWire.WriteBits(field.Member.Wire, bits, output);
            isZero = bits == 0;
        }
        else
        {
            var prefix = ProtobufWire.Begin(field.Descriptor.Number, output);
            if (kind == Kind.TypeMessage)
                WriteMessage(field, value, output);
            else
                output.Raw(kind == Kind.TypeString ? value.Utf8.Span : value.AsBytes.Span);
            isZero = output.Length == prefix + 1;
            ProtobufWire.End(prefix, output);
        }
        if (isZero && field.Member is { HasPresence: false, IsRepeated: false })
            output.Length = start;
    }

    private static ulong BitsOf(ProtobufField field, Value value) => field.Enum is not { } symbols
        ? ProtobufWire.BitsOf(field.Descriptor.type, value)
        : (ulong)(symbols.Values.Find(symbol => symbol.Name == value.Text)?.Number
            ?? (int.TryParse(value.Text, out var number) ? number
                : throw new FormatException(
                    $"the value is none of {string.Join(", ", symbols.Values.Select(v => v.Name))}")));

    private static void WriteRepeated(ProtobufField field, Value value, WireOutput output)
    {
        var items = value.IsNull ? [] : value.Kind == DataKind.Array ? value.Items
            : [.. value.Entries.Select(entry => Value.Of(new Struct(field.Message!.Schema, [entry.Key, entry.Value])))];
        var packed = field.Member.IsPackable && items.Any(item => !item.IsNull)
            ? ProtobufWire.Begin(field.Descriptor.Number, output) : -1;
        List<int> nulls = value.IsNull && field.Nulls > 0 ? [-1] : [];
        for (var i = 0; i < items.Count; i++)
        {
            if (items[i].IsNull)
                nulls.Add(field.Nulls > 0 ? i : throw new FormatException("a repeated field cannot hold null"));
            else if (packed >= 0)
                ProtobufWire.WriteBits(field.Member.Wire, BitsOf(field, items[i]), output);
            else
                WriteOne(field, items[i], output);
        }
        if (packed >= 0)
            ProtobufWire.End(packed, output);
        if (nulls.Count == 0)
            return;
        var prefix = ProtobufWire.Begin(field.Nulls, output);
        nulls.ForEach(position => output.Zigzag(position));
        ProtobufWire.End(prefix, output);
    }

    /// <summary>Google's messages for JSON. Lowering makes the parts JSON text, as their fields are.</summary>
    private static ProtobufKnown Dynamic(string name) => name switch
    {
        Google + "Value" => new(Schema.String, fields => fields.Skip(1).FirstOrDefault(field => !field.IsNull), value =>
        {
            var fields = new Value[6];
            var (index, member) = value.Kind switch
            {
                DataKind.Null => (0, Value.Of("NULL_VALUE")),
                DataKind.Integer or DataKind.Number => (1, value),
                DataKind.String => (2, value),
                DataKind.Boolean => (3, value),
                _ => (value.Kind == DataKind.Map ? 4 : 5, Value.OfUtf8(value.ToJson())),
            };
            fields[index] = member;
            return fields;
        }),
        Google + "Struct" => new(Schema.String, fields => fields[0], value => [Value.OfEntries(
            [.. value.Entries.Select(entry => KeyValuePair.Create(entry.Key, Value.OfUtf8(entry.Value.ToJson())))])]),
        _ => new(Schema.String, fields => fields[0],
            value => [Value.OfItems([.. value.Items.Select(item => Value.OfUtf8(item.ToJson()))])]),
    };

    /// <summary>Adds what a field's options say about its values.</summary>
    private static Schema Described(Schema schema, Dictionary<string, string> parameters)
    {
        var own = parameters.Where(p => !p.Key.StartsWith("connect.", StringComparison.Ordinal)
            && !(p.Key is "scale" or "precision" && LogicalTypes.IsDecimal(schema))).Select(p => (p.Key, p.Value));
        return LogicalTypes.Check(schema with
        {
            Type = parameters.GetValueOrDefault("connect.type") is ("int8" or "int16") and var small
                && schema.Type == "int32" ? small : schema.Type,
            Name = parameters.GetValueOrDefault("connect.name") ?? schema.Name,
            Version = int.TryParse(parameters.GetValueOrDefault("connect.version"), out var it) ? it : schema.Version,
            Parameters = own.Any() ? [.. schema.Parameters ?? [], .. own] : schema.Parameters,
        });
    }

    private ProtobufMessage MessageOf(
        FieldDescriptorProto owner, Dictionary<string, string> parameters, List<ProtobufMessage> enclosing)
    {
        var name = owner.TypeName;
        var message = new ProtobufMessage(name, _file.LayoutOf(name) ?? throw new FormatException(
            $"the field {owner.Name} has the type {name}, which neither its schema nor its references declare"));
        Deeper(enclosing.Count);
        enclosing.Add(message);
        var options = Array.ConvertAll(message.Layout.Members, member => (Member: member,
            Parameters: _file.ParamsOf(member.Descriptor).DistinctBy(p => p.Key).ToDictionary(p => p.Key, p =>
                p.Value)));
        var nulls = options.Where(it => it.Parameters.ContainsKey(ProtobufText.NullsOf))
            .ToLookup(it => it.Parameters[ProtobufText.NullsOf], it => it.Member.Descriptor.Number);
        foreach (var (member, own) in options.Where(it => !it.Parameters.ContainsKey(ProtobufText.NullsOf)))
            message.Fields.Add(FieldOf(member, own, nulls[member.Descriptor.Name].FirstOrDefault(), enclosing));
        enclosing.RemoveAt(enclosing.Count - 1);
        var isWrapper = message.Fields.Count == 1 && (options[0].Parameters.ContainsKey(ProtobufText.Wrapped)
            || (name.StartsWith(Google, StringComparison.Ordinal) && name.EndsWith("Value", StringComparison.Ordinal)));
        message.Known = message.IsDynamic ? Dynamic(name)
            : isWrapper ? new(message.Fields[0].Schema, fields => fields[0], value => [value])
            : ProtobufKnown.Of(name, parameters, _inNanos.Contains(owner));
        message.Schema = message.Known?.Schema ?? new Schema("struct")
        {
            Name = message.Layout.Descriptor.Name.StartsWith(ProtobufText.Unnamed, StringComparison.Ordinal) ? null
                : name[1..],
            Fields = [.. message.Fields.Select(field => new Field(field.Name, field.Schema))],
        };
        return message;
    }

    private ProtobufField FieldOf(
        ProtoMember member, Dictionary<string, string> parameters, int nulls, List<ProtobufMessage> enclosing)
    {
        CountType();
        var (descriptor, owner) = (member.Descriptor, enclosing[^1]);
        var isTaken = member.Extension is not null && owner.Fields.Exists(other => other.Name == descriptor.Name);
        var field = new ProtobufField(member)
        {
            Name = isTaken ? $"{descriptor.Name}_{descriptor.Number}"
                : parameters.GetValueOrDefault(ProtobufText.FieldName, descriptor.Name),
            Index = owner.Layout.Indexes[descriptor.Number],
            Enum = descriptor.type == Kind.TypeEnum ? _file.Enums[descriptor.TypeName] : null,
            Nulls = nulls,
        };
        if (member.IsMessage)
        {
            field.Message = enclosing.Find(outer => outer.Name == descriptor.TypeName);
            field.IsJson = field.Message is not null
                || (field.Message = MessageOf(descriptor, parameters, enclosing)).IsDynamic;
        }
        var isMap = member.IsRepeated
            && field is { IsJson: false, Message.Schema.Fields: [{ Name: "key" }, { Name: "value" }] }
            && (parameters.GetValueOrDefault("connect.type") == "map"
                || descriptor.TypeName.EndsWith("Entry", StringComparison.Ordinal));
        var schema = Described(field.IsJson ? JsonSchemaOfText
            : isMap ? Schema.MapOf(field.Message!.Fields[0].Schema, field.Message.Fields[1].Schema)
            : field.Message?.Schema ?? ProtobufWire.SchemaOf(descriptor.type), parameters);
        if (member.IsRepeated && !isMap)
            schema = Schema.ArrayOf(schema with { Optional = nulls > 0 }) with
            {
                Name = parameters.GetValueOrDefault("connect.array.name"),
            };
        field.Schema = schema with
        {
            Optional = member.IsRepeated ? nulls > 0 : member.HasPresence,
            Default = parameters.GetValueOrDefault("connect.default"),
        };
        return field;
    }

    private sealed class FinerTimeException(FieldDescriptorProto field)
        : FormatException($"the time in the field {field.Name} has more digits than its type can hold")
    {
        public FieldDescriptorProto Field { get; } = field;
    }
}
