using Google.Protobuf.Reflection;
using Millrace.Schemas.Data;
using Millrace.Schemas.Formats;

namespace Millrace.Schemas.Converters;

/// <summary>A message type at one place of a schema, with its form in Connect's data model.</summary>
internal sealed class ProtobufMessage(string name, ProtoLayout layout)
{
    /// <summary>The full name, with a leading dot.</summary>
    public string Name { get; } = name;

    public List<ProtobufField> Fields { get; } = [];

    public ProtoLayout Layout { get; } = layout;

    public Schema Schema { get; set; } = Schema.String;

    /// <summary>How the message stands for one value; null if it is a struct.</summary>
    public ProtobufKnown? Known { get; set; }

    /// <summary>Whether it is google.protobuf.Struct, Value or ListValue, which hold any JSON.</summary>
    public bool IsDynamic =>
        Name is ".google.protobuf.Struct" or ".google.protobuf.Value" or ".google.protobuf.ListValue";
}

/// <summary>A field of a <see cref="ProtobufMessage"/>.</summary>
internal sealed class ProtobufField(ProtoMember member)
{
    public ProtoMember Member { get; } = member;

    public FieldDescriptorProto Descriptor => Member.Descriptor;

    /// <summary>The name in Connect's schema.</summary>
    public string Name { get; init; } = "";

    /// <summary>The position among the members of the message's layout.</summary>
    public int Index { get; init; }

    public Schema Schema { get; set; } = Schema.String;

    public ProtobufMessage? Message { get; set; }

    public EnumDescriptorProto? Enum { get; init; }

    /// <summary>Whether the value is JSON text, because the message is recursive or dynamic.</summary>
    public bool IsJson { get; set; }

    /// <summary>The number of the field that lists this one's nulls; 0 if there is none.</summary>
    public int Nulls { get; init; }
}
