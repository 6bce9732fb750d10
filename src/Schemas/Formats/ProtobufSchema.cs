using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Google.Protobuf.Reflection;

namespace Millrace.Schemas.Formats;

/// <summary>A .proto file, parsed and resolved by protobuf-net. Type names are full and start with a dot.</summary>
public sealed class ProtobufSchema : ParsedSchema
{
    /// <summary>The file's name in the descriptors of Confluent's registry.</summary>
    private const string FileName = "default";

    private const string Main = "<schema>.proto";

    private readonly Dictionary<string, DescriptorProto> _messages = [];
    private readonly Dictionary<string, EnumDescriptorProto> _enums = [];
    private readonly Dictionary<FieldDescriptorProto, ProtoNode> _declarations = [];
    private readonly Dictionary<string, ProtoNode> _outlines = [];
    private readonly Dictionary<string, FileDescriptorProto> _files = [];
    private readonly List<(string Scope, FieldDescriptorProto Field, FileDescriptorProto File)> _extensions = [];
    private readonly ConcurrentDictionary<string, ProtoLayout> _layouts = [];
    private readonly ProtoNode _outline;
    private readonly string _scope;
    private ProtobufValues? _values;

    internal ProtobufSchema(string text, IReadOnlyList<ReferencedSchema> references, bool isNew)
    {
        var (files, count) = (new OrderedDictionary<string, string>(), 0);
        foreach (var reference in references)
        {
            try
            {
                Add(reference.Name, reference.Text);
            }
            catch (InvalidSchemaException invalid)
            {
                throw invalid.In(reference);
            }
        }

        _outline = Add(Main, text);
        var set = ProtoFiles.Parse(files, _outlines, isNew);
        foreach (var file in set.Files)
        {
            _extensions.AddRange(file.Extensions.Select(field => (Scope(file), field, file)));
            Index(file, Scope(file), file.MessageTypes, file.EnumTypes, _outlines.GetValueOrDefault(file.Name));
        }

        ResolveByCase();
        File = set.Files.Single(file => file.Name == Main);
        (File.Name, _scope) = (FileName, Scope(File));
        Canonical = new ProtoPrinter(null).Print(_outline);

        ProtoNode Add(string name, string source)
        {
            files[name] = ProtoDescriptors.ToText(source) ?? source.TrimStart('\uFEFF');
            var reader = new ProtoOutline(files[name]) { Count = count };
            (_outlines[name], count) = (reader.Read(), reader.Count);
            return _outlines[name];
        }
    }

    public FileDescriptorProto File { get; }

    /// <summary>The messages of the file and its imports, by full name.</summary>
    public IReadOnlyDictionary<string, DescriptorProto> Messages => _messages;

    public IReadOnlyDictionary<string, EnumDescriptorProto> Enums => _enums;

    public override SchemaFormat Format => SchemaFormat.Protobuf;

    public override string Canonical { get; }

    public override string Normalized => field ??= new ProtoPrinter(Qualify).Print(_outline);

    public override string? Name => MessageAt([])?[1..];

    public override string Pretty => Canonical;

    public override string Formatted(string? format) =>
        "serialized".Equals(format, StringComparison.OrdinalIgnoreCase) ? ProtoDescriptors.ToBase64(File) : Canonical;

    /// <summary>
    /// Returns the message that a record's indexes select; null if there is none. Only messages that the text declares
    /// count, so the entries of map fields and groups do not.
    /// </summary>
    public string? MessageAt(ReadOnlySpan<int> indexes)
    {
        var (name, node) = (_scope, _outline);
        foreach (var index in indexes.IsEmpty ? [0] : indexes)
        {
            if (node.All("message").ElementAtOrDefault(index) is not { } message)
                return null;
            (name, node) = ($"{name}.{message.Name}", message);
        }

        return name;
    }

    /// <summary>Returns the indexes of a message of this file, whose name may lack the leading dot.</summary>
    public int[]? IndexesOf(string fullName)
    {
        fullName = fullName.StartsWith('.') ? fullName : $".{fullName}";
        if (!fullName.StartsWith($"{_scope}.", StringComparison.Ordinal))
            return null;
        var (indexes, node) = (new List<int>(), _outline);
        foreach (var part in fullName[(_scope.Length + 1)..].Split('.'))
        {
            (var index, node) = node.All("message").Index().FirstOrDefault(message => message.Item.Name == part);
            if (node is null)
                return null;
            indexes.Add(index);
        }

        return [.. indexes];
    }

    /// <summary>Returns the params of a field's <c>(confluent.field_meta)</c> option, in order.</summary>
    public IReadOnlyList<(string Key, string Value)> ParamsOf(FieldDescriptorProto field)
    {
        var entries = (_declarations.GetValueOrDefault(field)?.Options ?? [])
            .SelectMany(option => option.Name is "(confluent.field_meta)" or "(.confluent.field_meta)"
                ? option.Parts ?? [] : [option])
            .Where(part => part.Name is "params" or "(confluent.field_meta).params")
            .SelectMany(part => part.Text == "[" ? part.Parts! : [part]);
        return [.. entries.Select(entry => (Text(entry, "key"), Text(entry, "value")))];

        static string Text(ProtoOption entry, string name) =>
            entry.Parts?.Find(part => part.Name == name)?.Text is ['"', .. var text, '"'] ? Unescape(text) : "";
    }

    public override string? Validate(ReadOnlySpan<byte> payload, ReadOnlySpan<int> messageIndexes = default) =>
        (_values ??= new ProtobufValues(this, _outline, _scope)).Validate(payload, messageIndexes);

    internal override IEnumerable<Finding> Read(ParsedSchema writer, Effort effort, bool lenient) =>
        new ProtobufCompatibility((ProtobufSchema)writer, this, effort).Compare();

    /// <summary>Returns the fields of a message; null if the schema lacks the import that declares it.</summary>
    internal ProtoLayout? LayoutOf(string fullName) =>
        _messages.ContainsKey(fullName) ? _layouts.GetOrAdd(fullName, static (name, it) => it.Layout(name), this)
            : null;

    /// <summary>Returns a field's label as it is written; empty if it has none.</summary>
    internal string LabelOf(FieldDescriptorProto field) => _declarations.GetValueOrDefault(field)?.Label ?? "";

    /// <summary>Returns a message's name without its package, and whether another file declares it.</summary>
    internal (string Name, bool IsImported) OriginOf(string fullName) => _files.TryGetValue(fullName, out var file)
        ? (fullName[Scope(file).Length..], file != File) : (fullName, false);

    private static string Unescape(string text)
    {
        try
        {
            return Regex.Unescape(text);
        }
        catch (ArgumentException)
        {
            return text;
        }
    }

    private static string Scope(FileDescriptorProto file) => file.Package.Length == 0 ? "" : $".{file.Package}";

    private void Index(
        FileDescriptorProto file, string scope, List<DescriptorProto> messages, List<EnumDescriptorProto> enums,
        ProtoNode? outer)
    {
        foreach (var type in enums)
            _enums[$"{scope}.{type.Name}"] = type;
        var outlines = (outer?.All("message") ?? []).ToLookup(node => node.Name);

        // Clients index a descriptor's nested types with a record's indexes, which count only declared messages.
        var ordered = messages.OrderBy(message => !outlines.Contains(message.Name)).ToList();
        messages.Clear();
        messages.AddRange(ordered);
        foreach (var message in messages)
        {
            var outline = outlines[message.Name].FirstOrDefault();
            var declared = (outline?.All("oneof").Append(outline) ?? []).SelectMany(node => node.All("field"))
                .ToLookup(node => node.Name);
            foreach (var field in message.Fields.Where(field => declared.Contains(field.Name)))
                _declarations[field] = declared[field.Name].First();
            if (outline?.Options.Contains(new("map_entry", "true")) == true)
                (message.Options ??= new()).MapEntry = true;
            var name = $"{scope}.{message.Name}";
            (_messages[name], _files[name]) = (message, file);
            _extensions.AddRange(message.Extensions.Select(field => (name, field, file)));
            Index(file, name, message.NestedTypes, message.EnumTypes, outline);
        }
    }

    private ProtoLayout Layout(string name)
    {
        var message = _messages[name];
        var fields = message.Fields.Select(field => new ProtoMember(field, _files[name],
            isInMap: IsMapEntry(message) || IsMapEntry(_messages.GetValueOrDefault(field.TypeName))));
        var extensions = _extensions.Where(it => it.Field.Extendee == name).Select(it =>
            new ProtoMember(it.Field, it.File, isInMap: false) { Extension = $"{it.Scope}.{it.Field.Name}"[1..] });
        return new ProtoLayout(message, fields.Concat(extensions));

        static bool IsMapEntry(DescriptorProto? type) => type is { Options.MapEntry: true };
    }

    /// <summary>The library ignores case when it resolves a type's name, and so may choose another type.</summary>
    private void ResolveByCase()
    {
        foreach (var (name, message) in _messages)
        {
            foreach (var field in message.Fields.Where(field => field.TypeName.Length > 0))
            {
                if (_declarations.GetValueOrDefault(field)?.Types is not [var written]
                    || field.TypeName.EndsWith(written, StringComparison.Ordinal)
                    || Qualify(name, written) is not ['.', ..] exact)
                    continue;
                field.TypeName = exact;
                field.type = _enums.ContainsKey(exact) ? FieldDescriptorProto.Type.TypeEnum
                    : FieldDescriptorProto.Type.TypeMessage;
            }
        }
    }

    private string Qualify(string scope, string name)
    {
        for (var end = ProtoFiles.IsScalar(name) ? -1 : scope.Length; end >= 0;
             end = end == 0 ? -1 : scope.LastIndexOf('.', end - 1))
        {
            var fullName = $"{scope[..end]}.{name}";
            if (_messages.ContainsKey(fullName) || _enums.ContainsKey(fullName))
                return fullName;
        }

        return name;
    }
}
