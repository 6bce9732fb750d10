using System.Text;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms.Kafka;

/// <summary>Kafka Connect's ExtractField: one field takes the place of the whole key or value.</summary>
internal sealed class ExtractField(TransformOptions options) : PartTransform(options)
{
    private readonly List<string> _path = PathOf(options);

    protected override (Schema?, Value) Change(ConnectRecord record, Schema? schema, Value value)
    {
        foreach (var name in _path)
        {
            if (value.IsUnchanged)
                break;
            var row = value.IsNull ? null : StructOf(record, value);
            if ((row?.Schema ?? schema) is not { } owner)
                break;
            var index = owner.IndexOf(name);
            if (index < 0 && (IsKey ? record.KeySchema : record.ValueSchema) is not null)
                throw Failure(record, $"it has no field {name}",
                    "correct the field property; a path such as after.id needs field.syntax.version=V2");
            schema = index < 0 ? null : owner.Fields![index].Schema;
            // Kafka fails on a required field of a struct that is null, such as after.id of a delete.
            schema = row is null ? schema?.AsOptional() : schema;
            value = index < 0 || row is null ? default : Read(row, index);
        }
        return (schema, value);
    }

    /// <summary>In V2 dots separate names, and backticks enclose a name that contains dots (KIP-821).</summary>
    private static List<string> PathOf(TransformOptions options)
    {
        var text = options.Required("field");
        if (options.Choice("field.syntax.version", "V1", "V1", "V2") == "V1")
            return [text];
        var path = new List<string>();
        for (var at = 0; at < text.Length; at++)
        {
            var isQuoted = text[at] == '`';
            var name = new StringBuilder();
            for (at += isQuoted ? 1 : 0; at < text.Length && (isQuoted || text[at] != '.'); at++)
            {
                var endsName = isQuoted && text[at] == '`' && (at + 1 == text.Length || text[at + 1] == '.');
                var startsName = isQuoted && text.AsSpan(0, at + 1).EndsWith(".\\`");
                if (text[at - (at > 0 ? 1 : 0)] == '\\' && (endsName || startsName))
                    name[^1] = '`';
                else if (endsName)
                    isQuoted = false;
                else
                    name.Append(text[at]);
            }
            if (isQuoted)
                options.Refuse("field", "has a backtick that is not closed");
            path.Add(name.ToString());
        }
        return path;
    }
}
