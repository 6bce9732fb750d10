using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Schemas.Changes;

/// <summary>
/// PostgreSQL sends only the replica identity of a deleted row. The event has null, the default or zero in the other
/// columns, and a key that is made of such a filler would find another row.
/// </summary>
public static class FillerKeys
{
    public const string Problem =
        "the delete has only the replica identity of its row, so this field of its new key is unknown";

    /// <summary>The fields of which a connector's ValueToKey transforms make keys.</summary>
    public static string[] FieldsOf(IReadOnlyDictionary<string, string> properties) =>
    [
        .. properties.GetValueOrDefault("transforms", "").Split(',', StringSplitOptions.TrimEntries)
            .Where(name => properties.GetValueOrDefault($"transforms.{name}.type", "").Trim()
                .EndsWith("ValueToKey", StringComparison.Ordinal))
            .SelectMany(name => properties.GetValueOrDefault($"transforms.{name}.fields", "")
                .Split(',', StringSplitOptions.TrimEntries)),
    ];

    /// <summary>Checks a record before its transforms, which replace its key.</summary>
    public static string? Find(Value key, Value value, string[] fields) =>
        fields.Length > 0 && ChangeReader.Read(value) is { Operation: ChangeOperation.Delete } delete
            ? Find(delete.Row ?? delete.Before, key, delete.Source, fields) : null;

    /// <summary>Returns one of the fields if it is outside the key, and all fields there look like fillers.</summary>
    public static string? Find(Struct? deleted, Value key, Struct? source, IEnumerable<string> fields)
    {
        if (deleted is null || key.IsNull || source?["connector"].Text is not (null or "postgresql"))
            return null;

        // Fields that begin with two underscores are metadata that a transform has added.
        var others = deleted.Schema.Fields!.Zip(deleted.Values)
            .Where(field => !field.First.Name.StartsWith("__", StringComparison.Ordinal)
                && (key.Struct is { } named ? named.Schema.IndexOf(field.First.Name) < 0 : field.Second != key))
            .ToList();
        return others.TrueForAll(field => IsFiller(field.First.Schema, field.Second))
            ? fields.Intersect(others.Select(field => field.First.Name)).FirstOrDefault() : null;
    }

    private static bool IsFiller(Schema? schema, Value value) => value.IsNull || value.IsUnchanged
        || (schema?.Default is { } json && Value.OfJson(json).Text == value.Text) || value.Kind switch
        {
            DataKind.Boolean => value == Value.Of(false),
            DataKind.Integer or DataKind.Number => value.AsDouble == 0,
            DataKind.Bytes => !value.AsBytes.Span.ContainsAnyExcept((byte)0),
            DataKind.String => IsZero(value),
            DataKind.Array => value.Items.Count == 0,
            DataKind.Map => value.Entries.Count == 0,
            _ => value.Struct?.Values.All(member => IsFiller(null, member)) == true,
        };

    private static bool IsZero(Value text) => text.Text is "" or "0" or "AA==" or "{}" or "P0Y0M0DT0H0M0S"
        || (Guid.TryParse(text.Text, out var id) && id == Guid.Empty)
        || (Temporal.TryParse(text.Utf8.Span, out var time) && time is { Seconds: 0, Nanos: 0 });
}
