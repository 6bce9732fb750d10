using Millrace.Connect.Data;

namespace Millrace.Connect.Transforms;

/// <summary>Kafka Connect's ReplaceField: leaves out and renames fields of the key or value.</summary>
internal sealed class ReplaceField : ITransform
{
    private readonly SchemaCache _schemas = new();
    private readonly IReadOnlyList<string> _exclude;
    private readonly IReadOnlyList<string> _include;
    private readonly Dictionary<string, string> _renames;
    private readonly bool _inKey;

    public ReplaceField(TransformOptions options)
    {
        _inKey = RecordPart.IsKey(options);
        _exclude = options.List("exclude");
        _include = options.List("include");
        options.Flag("replace.null.with.default", true);
        var renames = options.List("renames").Select(pair => pair.Split(':')).ToList();
        if (renames.Exists(pair => pair.Length != 2) || renames.DistinctBy(pair => pair[0]).Count() < renames.Count)
            throw options.Wrong("renames", "must look like old:new,old2:new2");
        _renames = renames.ToDictionary(pair => pair[0], pair => pair[1], StringComparer.Ordinal);
    }

    public ConnectRecord Apply(ConnectRecord record)
    {
        if ((_inKey ? record.Key : record.Value).Struct is not { } row)
            return record;
        var schema = _schemas.Get(row.Schema, "", s => s with
        {
            Fields = [.. s.Fields!.Where(Stays)
                .Select(f => f with { Name = _renames.GetValueOrDefault(f.Name, f.Name) })],
        });
        var values = row.Values.Where((_, i) => Stays(row.Schema.Fields![i]));
        var replaced = Value.Of(new Struct(schema, [.. values]));
        return _inKey ? record with { KeySchema = schema, Key = replaced }
            : record with { ValueSchema = schema, Value = replaced };
    }

    public ConnectRecord Locate(ConnectRecord row) => _inKey ? Apply(row) with { } : row;

    private bool Stays(Field field) =>
        !_exclude.Contains(field.Name) && (_include.Count == 0 || _include.Contains(field.Name));
}
