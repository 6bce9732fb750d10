using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;
using Wire = Millrace.Schemas.Formats.WireType;

namespace Millrace.Schemas.Formats;

/// <summary>
/// Checks that bytes are one Protobuf message, without allocating: declared fields have their wire type, strings are
/// UTF-8, and required fields are present. Unknown fields only have to be well-formed.
/// </summary>
internal sealed class ProtobufValues
{
    private const int MaxNesting = 100; // Protobuf's own parsers stop here.

    private static readonly Message Unknown = new();

    private readonly Message _file = new();

    public ProtobufValues(ProtobufSchema schema, ProtoNode outline, string scope)
    {
        var messages = schema.Messages.ToDictionary(entry => entry.Key, _ => new Message());
        foreach (var (name, message) in messages)
        {
            foreach (var member in schema.LayoutOf(name)!.Members)
            {
                var field = member.Descriptor;
                message.ByNumber[(ulong)field.Number] = new Field(field.Name, member.Wire,
                    field.type == Kind.TypeString, member.IsPackable, member.IsRequired ? message.Required.Count : -1,
                    messages.GetValueOrDefault(field.TypeName));
                if (member.IsRequired)
                    message.Required.Add(field.Name);
            }

            var low = message.ByNumber.Keys.Where(number => number < 256).DefaultIfEmpty().Max() + 1;
            message.Low = [.. Enumerable.Range(0, (int)low).Select(i => message.ByNumber.GetValueOrDefault((ulong)i))];
        }

        Link(_file, outline, scope);

        void Link(Message outer, ProtoNode node, string name) => outer.Nested = [.. node.All("message").Select(child =>
        {
            var message = messages.GetValueOrDefault($"{name}.{child.Name}") ?? new();
            Link(message, child, $"{name}.{child.Name}");
            return message;
        })];
    }

    public string? Validate(ReadOnlySpan<byte> payload, ReadOnlySpan<int> indexes)
    {
        var message = _file;
        foreach (var index in indexes.IsEmpty ? [0] : indexes)
        {
            if ((uint)index >= (uint)message.Nested.Length)
                return $"the schema has no message with the indexes [{string.Join(", ", indexes.ToArray())}]";
            message = message.Nested[index];
        }

        var cursor = new WireCursor(payload);
        return Read(message, ref cursor, 0, 0)?.ToString();
    }

    /// <summary>Reads to the end of the bytes, or to the end of the group with a number other than 0.</summary>
    private static Misfit? Read(Message message, ref WireCursor cursor, ulong group, int depth)
    {
        if (depth > MaxNesting)
            return new($"is nested deeper than {MaxNesting} levels");
        var seen = message.Required.Count == 0 ? default : stackalloc ulong[(message.Required.Count + 63) / 64];
        while (cursor.Remaining > 0 || group != 0)
        {
            if (!cursor.Varint(out var tag) || tag is < 8 or > uint.MaxValue)
                return new("has a field without a valid number");
            var (number, wire) = (tag >> 3, (Wire)(tag & 7));
            if (wire == Wire.EndGroup && number == group)
                break;
            var field = number < (ulong)message.Low.Length ? message.Low[number]
                : message.ByNumber.GetValueOrDefault(number);
            if (field is not null && wire != field.Wire && !(wire == Wire.Bytes && field.IsPackable))
                return new Misfit($"has the wire type {wire}, but its type needs {field.Wire}").In(field.Name);
            var misfit = wire switch
            {
                Wire.Varint => cursor.Varint(out _) ? null : Cut(),
                Wire.Bytes => !cursor.Varint(out var length) || !cursor.Skip(length) ? Cut()
                    : field is null ? null
                    : field.IsText ? (cursor.IsText(length) ? null : new("is not valid UTF-8"))
                    : Delimited(field, cursor.Last(length), depth),
                Wire.Fixed64 or Wire.Fixed32 => cursor.Skip(wire == Wire.Fixed64 ? 8u : 4u) ? null : Cut(),
                Wire.StartGroup => Read(field?.Message ?? Unknown, ref cursor, number, depth + 1),
                _ => new($"has the invalid wire type {(int)wire}"),
            };
            if (misfit is not null)
                return misfit.In(field?.Name ?? $"#{number}");
            if (field is { Required: >= 0 and var bit })
                seen[bit / 64] |= 1UL << bit;
        }

        for (var i = 0; i < message.Required.Count; i++)
        {
            if ((seen[i / 64] & (1UL << i)) == 0)
                return new Misfit("is required but missing").In(message.Required[i]);
        }

        return null;
    }

    private static Misfit? Delimited(Field field, ReadOnlySpan<byte> bytes, int depth)
    {
        var cursor = new WireCursor(bytes);
        if (field.Wire == Wire.Bytes)
            return field.Message is null ? null : Read(field.Message, ref cursor, 0, depth + 1);
        while (field.Wire == Wire.Varint && cursor.Varint(out _))
            continue;
        return (field.Wire == Wire.Varint ? cursor.Remaining : bytes.Length % (field.Wire == Wire.Fixed64 ? 8 : 4)) == 0
            ? null : Cut();
    }

    private static Misfit Cut() => new("is not complete");

    /// <param name="Required">The field's index among the required ones; -1 for others.</param>
    private sealed record Field(string Name, Wire Wire, bool IsText, bool IsPackable, int Required, Message? Message);

    private sealed class Message
    {
        public Dictionary<ulong, Field> ByNumber { get; } = [];

        /// <summary>The fields with low numbers, by number.</summary>
        public Field?[] Low { get; set; } = [];

        public List<string> Required { get; } = [];

        public Message[] Nested { get; set; } = [];
    }
}
