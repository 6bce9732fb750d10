using Google.Protobuf.Reflection;
using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;
using Label = Google.Protobuf.Reflection.FieldDescriptorProto.Label;

namespace Millrace.Schemas.Formats;

/// <summary>The fields of a message type, with the extensions that its schema declares. Immutable.</summary>
internal sealed class ProtoLayout(DescriptorProto descriptor, IEnumerable<ProtoMember> members)
{
    public DescriptorProto Descriptor { get; } = descriptor;

    public ProtoMember[] Members { get; } = [.. members.DistinctBy(member => member.Descriptor.Number)];

    /// <summary>The index of each member by its number.</summary>
    public Dictionary<int, int> Indexes =>
        field ??= Members.Index().ToDictionary(member => member.Item.Descriptor.Number, member => member.Index);

    public bool IsExtension(int number) =>
        Descriptor.ExtensionRanges.Exists(range => range.Start <= number && number < range.End);
}

/// <summary>A field, with what the syntax or the features of the file that declares it say about its encoding.
/// </summary>
internal sealed class ProtoMember
{
    public ProtoMember(FieldDescriptorProto descriptor, FileDescriptorProto file, bool isInMap)
    {
        FeatureSet[] features =
            [.. new[] { descriptor.Options?.Features, file.Options?.Features }.OfType<FeatureSet>()];
        var presence = Array.Find(features, set => set.ShouldSerializefield_presence())?.field_presence
            ?? (file.Syntax == "proto3" ? FeatureSet.FieldPresence.Implicit : FeatureSet.FieldPresence.Explicit);
        var isDelimited = Array.Find(features, set => set.ShouldSerializemessage_encoding())?.message_encoding
            == FeatureSet.MessageEncoding.Delimited;
        Descriptor = descriptor;
        IsRepeated = descriptor.label == Label.LabelRepeated;
        IsMessage = descriptor.type is Kind.TypeMessage or Kind.TypeGroup;
        Oneof = descriptor.ShouldSerializeOneofIndex() && !descriptor.Proto3Optional ? descriptor.OneofIndex : -1;
        IsRequired = descriptor.label == Label.LabelRequired || presence == FeatureSet.FieldPresence.LegacyRequired;
        HasPresence = IsMessage || descriptor.Proto3Optional || Oneof >= 0 || descriptor.Extendee.Length > 0
            || (presence != FeatureSet.FieldPresence.Implicit && !isInMap);
        Wire = descriptor.type switch
        {
            Kind.TypeDouble or Kind.TypeFixed64 or Kind.TypeSfixed64 => WireType.Fixed64,
            Kind.TypeFloat or Kind.TypeFixed32 or Kind.TypeSfixed32 => WireType.Fixed32,
            Kind.TypeGroup => WireType.StartGroup,
            Kind.TypeMessage when isDelimited && !isInMap => WireType.StartGroup,
            Kind.TypeString or Kind.TypeBytes or Kind.TypeMessage => WireType.Bytes,
            _ => WireType.Varint,
        };
    }

    public FieldDescriptorProto Descriptor { get; }

    /// <summary>An extension's full name; null for a field of the message itself.</summary>
    public string? Extension { get; init; }

    public WireType Wire { get; }

    public bool IsRepeated { get; }

    public bool IsMessage { get; }

    public bool IsRequired { get; }

    /// <summary>Whether an absent field is null. Otherwise it is zero or empty, and those are not written.</summary>
    public bool HasPresence { get; }

    /// <summary>The index of the oneof that has the field; -1 if there is none.</summary>
    public int Oneof { get; }

    public bool IsPackable => IsRepeated && Wire is not (WireType.Bytes or WireType.StartGroup);
}

/// <summary>The lowest three bits of a field's tag.</summary>
internal enum WireType
{
    Varint,
    Fixed64,
    Bytes,
    StartGroup,
    EndGroup,
    Fixed32,
}
