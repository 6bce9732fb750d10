using System.Text.RegularExpressions;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Transforms;

/// <summary>Debezium's CollectionNameTransformation: restyles the topic's name, which names a sink's table.</summary>
internal sealed class CollectionNameTransformation(TransformOptions options) : ITransform
{
    private readonly NameStyle _style = new(options, "collection");

    public ConnectRecord Apply(ConnectRecord record) => record with { Topic = _style.Apply(record.Topic) };

    public ConnectRecord Locate(ConnectRecord row) => Apply(row);
}

/// <summary>Debezium's FieldNameTransformation: restyles the names of the key's and the row's fields.</summary>
/// <remarks>Unlike Debezium's, it also changes the key of a tombstone, which would otherwise miss its row.</remarks>
internal sealed class FieldNameTransformation(TransformOptions options) : ITransform
{
    private readonly NameStyle _style = new(options, "column");
    private readonly SchemaCache _schemas = new();

    public ConnectRecord Apply(ConnectRecord record)
    {
        record = Locate(record);
        if (record is not { ValueSchema: not null, Value.Struct: { } value } || EventNames.IsOfConnector(value.Schema))
            return record;
        var renamed = record.Envelope is null ? Renamed(record, value) : WithRenamedRows(record, value);
        return record with { ValueSchema = renamed.Schema, Value = Value.Of(renamed) };
    }

    public ConnectRecord Locate(ConnectRecord row) =>
        row is { KeySchema: not null, Key.Struct: { } key } && Renamed(row, key) is var renamed
            ? row with { KeySchema = renamed.Schema, Key = Value.Of(renamed) } : row;

    private static bool IsRow(Field field) => field is { Name: "before" or "after", Schema.Fields: not null };

    private Struct WithRenamedRows(ConnectRecord record, Struct envelope) => new(
        _schemas.Get(envelope.Schema, "envelope", schema => schema with
        {
            Fields = [.. schema.Fields!.Select(it => IsRow(it) ? it with { Schema = Renamed(record, it.Schema) } : it)],
        }),
        [
            .. envelope.Schema.Fields!.Zip(envelope.Values, (field, value) =>
                IsRow(field) && value.Struct is { } row ? Value.Of(Renamed(record, row)) : value),
        ]);

    private Struct Renamed(ConnectRecord record, Struct row) => new(Renamed(record, row.Schema), [.. row.Values]);

    private Schema Renamed(ConnectRecord record, Schema row) => _schemas.Get(row, "", schema =>
    {
        Field[] fields = [.. schema.Fields!.Select(field => field with { Name = _style.Apply(field.Name) })];
        return fields.CountBy(field => field.Name).FirstOrDefault(count => count.Value > 1).Key is { } twice
            ? throw options.Failure(record, $"it would have two fields named {twice}", "choose another style")
            : schema with { Fields = fields };
    });
}

/// <summary>The properties KIND.naming.style, .prefix and .suffix of Debezium's transforms.</summary>
internal sealed partial class NameStyle(TransformOptions options, string kind)
{
    private readonly string _prefix = options.Text($"{kind}.naming.prefix", "");
    private readonly string _suffix = options.Text($"{kind}.naming.suffix", "");
    private readonly string _style = options.Choice(
        $"{kind}.naming.style", "default", "default", "snake_case", "camel_case", "upper_case", "lower_case");

    public string Apply(string name) => _prefix + _style switch
    {
        "snake_case" => WordBoundary().Replace(name.Replace('.', '_'), pair => pair.Value.Insert(1, "_"))
            .ToLowerInvariant(),
        "camel_case" => string.Concat(name.ToLowerInvariant().Split('.', '_')
            .Select((word, at) => at == 0 || word.Length == 0 ? word : char.ToUpperInvariant(word[0]) + word[1..])),
        "upper_case" => name.ToUpperInvariant(),
        "lower_case" => name.ToLowerInvariant(),
        _ => name,
    } + _suffix;

    /// <summary>A match consumes both characters, as in Debezium, so a1b becomes a_1b.</summary>
    [GeneratedRegex("[a-z][A-Z0-9]|[A-Z][0-9]|[0-9][a-zA-Z]")]
    private static partial Regex WordBoundary();
}
