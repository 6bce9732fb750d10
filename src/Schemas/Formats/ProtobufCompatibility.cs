using Google.Protobuf.Reflection;
using Field = Google.Protobuf.Reflection.FieldDescriptorProto;
using Kind = Google.Protobuf.Reflection.FieldDescriptorProto.Type;

namespace Millrace.Schemas.Formats;

/// <summary>Compares messages by name and their fields by number, with Confluent's verdicts.</summary>
internal sealed class ProtobufCompatibility(ProtobufSchema writer, ProtobufSchema reader, Effort effort)
{
    private static readonly Dictionary<string, string> Descriptions = new()
    {
        ["PACKAGE_CHANGED"] = "The package at '{0}' in the {1} schema does not match the package in the {2} schema",
        ["MESSAGE_REMOVED"] = "The {1} schema is missing a MESSAGE type at path '{0}' in the {2} schema",
        ["FIELD_KIND_CHANGED"] = "The type of a field at path '{0}' in the {1} schema does not match the {2} schema",
        ["FIELD_SCALAR_KIND_CHANGED"] =
            "The kind of a SCALAR field at path '{0}' in the {1} schema does not match its kind in the {2} schema",
        ["FIELD_NAMED_TYPE_CHANGED"] =
            "The type of a MESSAGE field at path '{0}' in the {1} schema does not match its type in the {2} schema",
        ["FIELD_NUMERIC_LABEL_CHANGED"] =
            "The label for a NUMERIC field at path '{0}' in the {1} schema does not match its label in the {2} schema",
        ["REQUIRED_FIELD_ADDED"] = "A required field  at path '{0}' in the {1} schema is missing in the {2} schema",
        ["REQUIRED_FIELD_REMOVED"] = "The {1} schema is missing a required field at path: '{0}' in the {2} schema",
        ["ONEOF_FIELD_REMOVED"] = "The {1} schema is missing a oneof field at path '{0}' in the {2} schema",
        ["MULTIPLE_FIELDS_MOVED_TO_ONEOF"] =
            "Multiple fields in the oneof at path '{0}' in the {1} schema are outside a oneof in the {2} schema",
        ["FIELD_MOVED_TO_EXISTING_ONEOF"] =
            "A field in the oneof at path '{0}' in the {1} schema is outside an existing oneof in the {2} schema",
    };

    private readonly List<Finding> _found = [];
    private readonly HashSet<(string, string)> _imported = [];

    public List<Finding> Compare()
    {
        if (writer.File.Package != reader.File.Package)
            Add("PACKAGE_CHANGED", new("#/", ""));
        Messages(writer.File.MessageTypes, reader.File.MessageTypes, new("#", ""));
        return _found;
    }

    /// <summary>Returns the class of types that read each other's values.</summary>
    private static Kind Class(Field field) => field.type switch
    {
        Kind.TypeInt64 or Kind.TypeUint32 or Kind.TypeUint64 or Kind.TypeBool or Kind.TypeEnum => Kind.TypeInt32,
        Kind.TypeSint64 => Kind.TypeSint32,
        Kind.TypeBytes => Kind.TypeString,
        Kind.TypeSfixed32 => Kind.TypeFixed32,
        Kind.TypeSfixed64 => Kind.TypeFixed64,
        var other => other,
    };

    private static bool IsRequired(Field field) => field.label == Field.Label.LabelRequired
        || field.Options?.Features?.field_presence == FeatureSet.FieldPresence.LegacyRequired;

    private static DescriptorProto? MapEntry(ProtobufSchema schema, Field field) =>
        schema.Messages.GetValueOrDefault(field.TypeName) is { Options.MapEntry: true, Fields.Count: 2 } entry
            ? entry : null;

    private static Dictionary<string, DescriptorProto> Declared(List<DescriptorProto> messages) => messages
        .Where(message => message.Options?.MapEntry != true).DistinctBy(message => message.Name)
        .ToDictionary(message => message.Name);

    private void Messages(List<DescriptorProto> written, List<DescriptorProto> read, Place place)
    {
        var (old, now) = (Declared(written), Declared(read));
        foreach (var name in JavaOrder.Of(old.Keys.Concat(now.Keys)).Where(old.ContainsKey))
        {
            if (now.TryGetValue(name, out var message))
                Message(new(old[name]), new(message), place.In(name, name));
            else
                Add("MESSAGE_REMOVED", place.In(name, name));
        }
    }

    private void Message(Members old, Members now, Place place)
    {
        effort.Enter();
        effort.Spend(old.Fields.Count + now.Fields.Count);
        foreach (var oneof in now.Oneofs)
        {
            var known = oneof.Select(field => old.Fields.GetValueOrDefault(field.Number)).OfType<Field>().ToList();
            var moved = known.Count(field => old.OneofOf(field) is null);
            if (moved > 1 || known.DistinctBy(old.OneofOf).Count() > 1)
            {
                Add(moved > 1 ? "MULTIPLE_FIELDS_MOVED_TO_ONEOF" : "FIELD_MOVED_TO_EXISTING_ONEOF",
                    place.In(oneof.Key, oneof.Key));
            }
        }

        foreach (var name in JavaOrder.Of(old.Oneofs.Concat(now.Oneofs).Select(oneof => oneof.Key)))
            Oneof(name, old, now, place.In(name, ""));
        foreach (var number in JavaOrder.Of(old.Fields.Keys.Concat(now.Fields.Keys)))
        {
            var (was, field) = (old.Fields.GetValueOrDefault(number), now.Fields.GetValueOrDefault(number));
            var here = place.In($"{number}", (field ?? was)!.Name);
            if (was is not null && field is not null)
            {
                if (now.OneofOf(field) is null)
                    Fields(was, field, here);
            }
            else if (IsRequired((field ?? was)!))
            {
                Add(field is null ? "REQUIRED_FIELD_REMOVED" : "REQUIRED_FIELD_ADDED", here);
            }
        }

        Messages(old.Nested, now.Nested, place);
        effort.Leave();
    }

    private void Oneof(string name, Members old, Members now, Place place)
    {
        var remains = now.Oneofs.Contains(name) || old.Oneofs[name].Any(field => now.Fields.ContainsKey(field.Number));
        foreach (var number in JavaOrder.Of(old.Oneofs[name].Concat(now.Oneofs[name]).Select(field => field.Number)))
        {
            var (was, field) = (old.Fields.GetValueOrDefault(number), now.Fields.GetValueOrDefault(number));
            if (was is not null && field is not null && now.OneofOf(field) == name)
                Fields(was, field, place.In($"{number}", field.Name));
            else if (field is null && remains)
                Add("ONEOF_FIELD_REMOVED", place.In($"{number}", was!.Name));
        }
    }

    private void Fields(Field was, Field field, Place place)
    {
        var (oldEntry, entry) = (MapEntry(writer, was), MapEntry(reader, field));
        if ((was.type == Kind.TypeMessage) != (field.type == Kind.TypeMessage) || oldEntry is null != entry is null)
        {
            Add("FIELD_KIND_CHANGED", place);
        }
        else if (oldEntry is not null && entry is not null)
        {
            effort.Enter();
            Fields(oldEntry.Fields[0], entry.Fields[0], place);
            Fields(oldEntry.Fields[1], entry.Fields[1], place);
            effort.Leave();
        }
        else if (field.type == Kind.TypeMessage)
        {
            Named(was.TypeName, field.TypeName, place);
        }
        else if (Class(was) != Class(field))
        {
            Add("FIELD_SCALAR_KIND_CHANGED", place);
        }
        else if (Class(field) != Kind.TypeString && (writer.LabelOf(was), reader.LabelOf(field))
            is ([_, ..] oldLabel, [_, ..] label) && oldLabel != label)
        {
            Add("FIELD_NUMERIC_LABEL_CHANGED", place);
        }
    }

    /// <summary>Compares the names of message types, and the contents of those that come from a reference.</summary>
    private void Named(string was, string name, Place place)
    {
        var (oldOrigin, origin) = (writer.OriginOf(was), reader.OriginOf(name));
        if (oldOrigin.Name != origin.Name)
        {
            Add("FIELD_NAMED_TYPE_CHANGED", place);
        }
        else if ((oldOrigin.IsImported || origin.IsImported) && writer.Messages.TryGetValue(was, out var old)
            && reader.Messages.TryGetValue(name, out var now) && _imported.Add((was, name)))
        {
            var before = _found.Count;
            Message(new(old), new(now), place);
            if (_found.Count == before)
                return;
            var field = _found[before].Field;
            _found.RemoveRange(before, _found.Count - before);
            Add("FIELD_NAMED_TYPE_CHANGED", place with { Field = field });
        }
    }

    private void Add(string rule, Place place)
    {
        if (_found.Count < SchemaLimits.MaxFindings)
            _found.Add(Finding.Of(rule, place, Descriptions[rule]));
    }

    /// <summary>A message without its groups, which Confluent does not compare.</summary>
    private sealed class Members
    {
        private readonly DescriptorProto _message;

        public Members(DescriptorProto message)
        {
            _message = message;
            var fields = message.Fields.ToLookup(field => field.type == Kind.TypeGroup);
            var groups = fields[true].Select(group => group.TypeName.Split('.')[^1]).ToHashSet();
            Fields = fields[false].DistinctBy(field => field.Number).ToDictionary(field => field.Number);
            Oneofs = Fields.Values.Where(field => OneofOf(field) is not null).ToLookup(field => OneofOf(field)!);
            Nested = message.NestedTypes.FindAll(nested => !groups.Contains(nested.Name));
        }

        public Dictionary<int, Field> Fields { get; }

        public ILookup<string, Field> Oneofs { get; }

        public List<DescriptorProto> Nested { get; }

        public string? OneofOf(Field field) => field.ShouldSerializeOneofIndex() && !field.Proto3Optional
            ? _message.OneofDecls[field.OneofIndex].Name : null;
    }
}
