using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Text;
using Google.Protobuf.Reflection;
using ProtoBuf;
using Label = Google.Protobuf.Reflection.FieldDescriptorProto.Label;

namespace Millrace.Schemas.Formats;

/// <summary>Converts between text and FileDescriptorProto in base64, which non-Java clients send and request.</summary>
internal static class ProtoDescriptors
{
    private const string Editions = "editions";
    private const int MaxFieldNumber = 536_870_911;

    /// <summary>The number of Confluent's options file_meta, message_meta, field_meta and so on.</summary>
    private const int MetaNumber = 1088;

    private static readonly ConcurrentDictionary<Type, (string, MethodInfo, PropertyInfo)[]> Standard = new();

    /// <summary>Returns the text of a descriptor; null if the argument is not one.</summary>
    public static string? ToText(string base64)
    {
        if (base64.Length == 0 || !Base64.IsValid(base64))
            return null;
        try
        {
            var bytes = Convert.FromBase64String(base64);
            if (!IsShallow(bytes, 4, 0))
                throw new InvalidSchemaException($"Messages are nested deeper than {SchemaLimits.MaxDepth} levels");
            using var stream = new MemoryStream(bytes);
            var file = FileDescriptorSet.Serializer.Deserialize<FileDescriptorProto>(stream);
            return new ProtoPrinter(null).Print(Outline(file));
        }
        catch (Exception malformed) when (malformed is not (InvalidSchemaException or OutOfMemoryException))
        {
            return null; // The library reports malformed bytes with many types of exception.
        }
    }

    /// <summary>Serializes a file without the values that Confluent's registry leaves out as implied.</summary>
    public static string ToBase64(FileDescriptorProto file)
    {
        var copy = FileDescriptorSet.Serializer.DeepClone(file);
        copy.MessageTypes.ForEach(Trim);
        using var stream = new MemoryStream();
        FileDescriptorSet.Serializer.Serialize(stream, copy);
        return Convert.ToBase64String(stream.ToArray());

        void Trim(DescriptorProto message)
        {
            message.NestedTypes.ForEach(Trim);
            foreach (var field in message.Fields)
            {
                if (field.JsonName == JsonName(field.Name))
                    field.ResetJsonName();
                if (file.Syntax == "proto3" && field.label == Label.LabelOptional && !field.ShouldSerializeOneofIndex())
                    field.Resetlabel();
            }
        }
    }

    /// <summary>Checks the nesting of messages before the library recurses into them.</summary>
    private static bool IsShallow(ReadOnlySpan<byte> bytes, ulong nestedField, int depth)
    {
        var cursor = new WireCursor(bytes);
        while (depth <= SchemaLimits.MaxDepth && cursor.Varint(out var tag) && cursor.Varint(out var length))
        {
            if ((tag & 7) == 2 && cursor.Skip(length) && tag >> 3 == nestedField
                && !IsShallow(cursor.Last(length), 3, depth + 1))
                return false;
        }

        return depth <= SchemaLimits.MaxDepth;
    }

    private static ProtoNode Outline(FileDescriptorProto file)
    {
        var syntax = file.Syntax.Length == 0 ? "proto2" : file.Syntax;
        var node = new ProtoNode("file", "") { Options = Options(file.Options, "file") };
        node.Children.Add(syntax == Editions ? new("edition", Quote($"{file.Edition}"["Edition".Length..]))
            : new("syntax", Quote(syntax)));
        if (file.Package.Length > 0)
            node.Children.Add(new("package", file.Package));
        var shared = file.PublicDependencies?.ToHashSet() ?? [];
        node.Children.AddRange(file.Dependencies.Select((path, i) =>
            new ProtoNode("import", Quote(path)) { Label = shared.Contains(i) ? "public" : "" }));
        node.Children.AddRange(
            file.OptionDependencies.Select(path => new ProtoNode("import", Quote(path)) { Label = "option" }));
        node.Children.AddRange(file.MessageTypes.Select(message => Message(message, syntax)));
        node.Children.AddRange([.. file.EnumTypes.Select(type => Enum(type, syntax)),
            .. Extends(file.Extensions, syntax)]);
        node.Children.AddRange(file.Services.Select(service => new ProtoNode("service", service.Name)
        {
            Options = Options(service.Options, "service"),
            Children = [.. service.Methods.Select(method => new ProtoNode("rpc", method.Name)
            {
                Types =
                [
                    (method.ClientStreaming ? "stream " : "") + method.InputType,
                    (method.ServerStreaming ? "stream " : "") + method.OutputType,
                ],
                Options = Options(method.Options, "method"),
            })],
        }));
        return node;
    }

    private static ProtoNode Message(DescriptorProto message, string syntax)
    {
        var nested = new OrderedDictionary<string, ProtoNode>(
            message.NestedTypes.Select(type => KeyValuePair.Create(type.Name, Message(type, syntax))));
        var fields = message.Fields.ToLookup(
            field => field.ShouldSerializeOneofIndex() && !field.Proto3Optional ? field.OneofIndex : -1, Member);
        return new("message", message.Name)
        {
            Label = LabelOf(message.Visibility),
            Options = Options(message.Options, "message"),
            Children =
            [
                .. message.ReservedRanges.Select(range => Range("reserved", range.Start, range.End - 1)),
                .. message.ReservedNames.Select(name => Reserved(name, syntax)),
                .. fields[-1],
                .. message.OneofDecls.Index().Where(oneof => fields.Contains(oneof.Index)).Select(oneof =>
                    new ProtoNode("oneof", oneof.Item.Name) { Children = [.. fields[oneof.Index]] }),
                .. message.ExtensionRanges.Select(range => Range("extensions", range.Start, range.End - 1)),
                .. nested.Values, .. message.EnumTypes.Select(type => Enum(type, syntax)),
                .. Extends(message.Extensions, syntax),
            ],
        };

        ProtoNode Member(FieldDescriptorProto field)
        {
            var node = Field(field, syntax);
            return field.type == FieldDescriptorProto.Type.TypeGroup
                && nested.Remove(field.TypeName.Split('.')[^1], out var group)
                ? group with { Kind = "group", Label = node.Label, Number = node.Number } : node;
        }
    }

    private static IEnumerable<ProtoNode> Extends(List<FieldDescriptorProto> fields, string syntax) =>
        fields.GroupBy(field => field.Extendee, field => Field(field, syntax))
            .Select(extend => new ProtoNode("extend", extend.Key) { Children = [.. extend] });

    private static ProtoNode Field(FieldDescriptorProto field, string syntax)
    {
        var type = field.TypeName.Length > 0 ? field.TypeName : $"{field.type}"["Type".Length..].ToLowerInvariant();
        var options = Options(field.Options, "field");
        if (field.ShouldSerializeDefaultValue())
        {
            options.Add(new("default", type == "string" ? Quote(field.DefaultValue)
                : type == "bytes" ? $"\"{field.DefaultValue}\"" : field.DefaultValue));
        }

        if (field.JsonName.Length > 0 && field.JsonName != JsonName(field.Name))
            options.Add(new("json_name", Quote(field.JsonName)));
        var label = field.label switch
        {
            Label.LabelRepeated => "repeated",
            Label.LabelRequired => "required",
            _ => field.Proto3Optional || (syntax == "proto2" && !field.ShouldSerializeOneofIndex()) ? "optional" : "",
        };
        return new("field", field.Name) { Label = label, Types = [type], Number = field.Number, Options = options };
    }

    private static ProtoNode Enum(EnumDescriptorProto type, string syntax) => new("enum", type.Name)
    {
        Label = LabelOf(type.Visibility),
        Options = Options(type.Options, "enum"),
        Children =
        [
            .. type.ReservedRanges.Select(range => Range("reserved", range.Start, range.End)),
            .. type.ReservedNames.Select(name => Reserved(name, syntax)),
            .. type.Values.Select(value => new ProtoNode("constant", value.Name)
            {
                Number = value.Number,
                Options = Options(value.Options, "enum_value"),
            }),
        ],
    };

    private static string LabelOf(SymbolVisibility visibility) => visibility switch
    {
        SymbolVisibility.VisibilityExport => "export",
        SymbolVisibility.VisibilityLocal => "local",
        _ => "",
    };

    private static ProtoNode Reserved(string name, string syntax) =>
        new("reserved", "") { Children = [new("range", syntax == Editions ? name : Quote(name))] };

    private static ProtoNode Range(string kind, int first, int last) => new(kind, "")
    {
        Children = [new("range", first == last ? $"{first}" : $"{first} to {(last >= MaxFieldNumber ? "max" : last)}")],
    };

    /// <summary>Lists the standard options that are set, and Confluent's metadata.</summary>
    private static List<ProtoOption> Options(IExtensible? options, string owner)
    {
        if (options is null)
            return [];
        var found = new List<ProtoOption>();
        foreach (var (name, isSet, property) in Standard.GetOrAdd(options.GetType(), StandardOf))
        {
            if (isSet.Invoke(options, null) is true && Scalar(property.GetValue(options)) is { } value)
                found.Add(new(name, value));
        }

        if (options.GetType().GetProperty(nameof(FieldOptions.Features))?.GetValue(options) is FeatureSet features)
            found.AddRange(Options(features, owner).Select(it => it with { Name = $"features.{it.Name}" }));
        using var extensions = new MemoryStream();
        using (var stored = options.GetExtensionObject(createIfMissing: false)?.BeginQuery())
            stored?.CopyTo(extensions);
        found.AddRange(Fields(extensions.ToArray(), MetaNumber).Select(meta => Meta(owner, meta)));
        return found;
    }

    private static (string, MethodInfo, PropertyInfo)[] StandardOf(Type options) =>
    [
        .. from property in options.GetProperties()
           let name = property.GetCustomAttribute<ProtoMemberAttribute>()?.Name
           let isSet = options.GetMethod($"ShouldSerialize{property.Name}")
           where name is not null && isSet is not null
           select (name, isSet, property),
    ];

    private static ProtoOption Meta(string owner, byte[] meta)
    {
        List<ProtoOption> Texts(byte[] message, int number, string name) =>
            [.. Fields(message, number).Select(text => new ProtoOption(name, Quote(Encoding.UTF8.GetString(text))))];

        List<ProtoOption> entries = [.. Fields(meta, 2)
            .Select(entry => new ProtoOption("", "{", [.. Texts(entry, 1, "key"), .. Texts(entry, 2, "value")]))];
        ProtoOption[] lists = [new("params", "[", entries), new("tags", "[", Texts(meta, 3, ""))];
        return new($"(confluent.{owner}_meta)", "{",
            [.. Texts(meta, 1, "doc"), .. lists.Where(list => list.Parts!.Count > 0)]);
    }

    /// <summary>Returns the values of a length-delimited field.</summary>
    private static List<byte[]> Fields(byte[] message, int number)
    {
        var cursor = new WireCursor(message);
        var found = new List<byte[]>();
        for (ulong length = 0; cursor.Varint(out var tag) && (tag & 7) switch
        {
            0 => cursor.Varint(out _),
            2 => cursor.Varint(out length) && cursor.Skip(length),
            var wire => cursor.Skip(wire == 1 ? 8u : 4u),
        };)
        {
            if (tag == (((ulong)number << 3) | 2))
                found.Add(cursor.Last(length).ToArray());
        }

        return found;
    }

    private static string? Scalar(object? value) => value switch
    {
        string text => Quote(text),
        bool flag => flag ? "true" : "false",
        System.Enum constant => constant.GetType().GetField($"{constant}")?.GetCustomAttribute<ProtoEnumAttribute>()
            ?.Name ?? $"{constant}",
        _ => null,
    };

    private static string Quote(string text) => $"\"{string.Concat(text.Select(letter => letter switch
    {
        '"' or '\\' => $"\\{letter}",
        '\n' => "\\n",
        < ' ' => $"\\x{((int)letter).ToString("x2", CultureInfo.InvariantCulture)}",
        _ => $"{letter}",
    }))}\"";

    public static string JsonName(string name) => string.Concat(name.Split('_')
        .Select((part, i) => i == 0 || part.Length == 0 ? part : char.ToUpperInvariant(part[0]) + part[1..]));
}
