using Millrace.Schemas.Data;

namespace Millrace.Schemas.Converters;

/// <summary>Compares the fields of two Connect schemas by name, and makes required fields optional.</summary>
internal static class SchemaChanges
{
    /// <summary>Describes each field that differs, once for a struct that occurs several times.</summary>
    public static IEnumerable<string> Between(Schema old, Schema now) =>
        Pairs(old, now).SelectMany(pair => pair.Now.Fields!.Select(field => Change(Find(pair.Old, field.Name), field))
            .Concat(pair.Old.Fields!.Where(field => Find(pair.Now, field.Name) is null)
                .Select(field => $"\"{field.Name}\" was removed"))).OfType<string>().Distinct();

    /// <summary>The names of the fields that the registered schema lacks.</summary>
    public static IEnumerable<string> Missing(Schema registered, Schema now) => Pairs(registered, now)
        .SelectMany(pair => pair.Now.Fields!.Select(f => f.Name).Where(name => Find(pair.Old, name) is null))
            .Distinct();

    /// <summary>Whether a struct would be written without any of its fields.</summary>
    public static bool SharesNoField(Schema registered, Schema now) => Pairs(registered, now).Any(pair =>
        pair.Now.Fields!.Count > 0 && (pair.Old.Fields!.Count > 0 || ReferenceEquals(pair.Now, now))
        && !pair.Old.Fields!.Any(field => Has(pair.Now, field.Name)));

    /// <summary>Whether a struct has a field that <see cref="Coercion"/> would write to one of this name.</summary>
    public static bool Has(Schema owner, string name) => owner.Fields?.Any(field => field.Name == name
        || field.Name.Equals(name.Replace("_", "", StringComparison.Ordinal), StringComparison.OrdinalIgnoreCase))
        == true;

    /// <summary>The required fields that are optional in the older schema, each with its struct's name.</summary>
    public static IEnumerable<(string? Struct, string Field)> OptionalIn(Schema old, Schema now) =>
        from pair in Pairs(old, now)
        from field in pair.Now.Fields!
        where !field.Schema.Optional && Find(pair.Old, field.Name) is { Optional: true }
        select (pair.Now.Name, field.Name);

    /// <summary>The required fields without a default that are null in a value.</summary>
    public static IEnumerable<(string? Struct, string Field)> NullIn(Value value) => value.Struct is not { } row ? []
        : row.Schema.Fields!.SelectMany((field, i) =>
            row.Values[i].IsNull && field.Schema is { Optional: false, Default: null }
                ? [(row.Schema.Name, field.Name)] : NullIn(row.Values[i]));

    public static Schema WithOptional(Schema schema, IReadOnlySet<(string? Struct, string Field)> fields) =>
        fields.Count == 0 ? schema : schema with
        {
            Fields = schema.Fields?.Select(field => new Field(field.Name, WithOptional(field.Schema, fields) with
            {
                Optional = field.Schema.Optional || fields.Contains((schema.Name, field.Name)),
            })).ToList(),
            Items = schema.Items is null ? null : WithOptional(schema.Items, fields),
            Values = schema.Values is null ? null : WithOptional(schema.Values, fields),
        };

    private static string? Change(Schema? old, Field now) => (old, now.Schema) switch
    {
        (null, { Optional: false, Default: null }) => $"\"{now.Name}\" was added as required and without a default",
        (null, _) => $"\"{now.Name}\" was added",
        var (was, its) when TypeOf(was) != TypeOf(its) => $"\"{now.Name}\" changed from {TypeOf(was)} to {TypeOf(its)}",
        ({ Optional: false }, { Optional: true }) => $"\"{now.Name}\" became optional",
        _ => null,
    };

    private static string TypeOf(Schema schema) => LogicalTypes.IsDecimal(schema) ? "decimal"
        : (schema.Items ?? schema.Values) is { } inner ? $"{schema.Type} of {TypeOf(inner)}" : schema.Type;

    private static Schema? Find(Schema owner, string name) => owner.Fields!.FirstOrDefault(field => field.Name == name
        || SchemaNames.Scrubbed(field.Name) == SchemaNames.Scrubbed(name))?.Schema;

    /// <summary>The structs that stand at the same place in both schemas.</summary>
    private static IEnumerable<(Schema Old, Schema Now)> Pairs(Schema? old, Schema? now) =>
        old is null || now is null ? []
        : old.Fields is null || now.Fields is null ? Pairs(old.Items ?? old.Values, now.Items ?? now.Values)
        : now.Fields.SelectMany(field => Pairs(Find(old, field.Name), field.Schema)).Prepend((old, now));
}
