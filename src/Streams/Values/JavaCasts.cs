namespace Millrace.Streams.Values;

/// <summary>
/// ksqlDB's conversions where they are not those of <see cref="Casts"/>: a fraction is cut off, a number that is too
/// large wraps or saturates, and the fields of structs match by name.
/// </summary>
internal static class JavaCasts
{
    /// <summary>The function passes NULL on.</summary>
    /// <exception cref="SqlException">There is no such conversion.</exception>
    public static Func<Datum, Datum> Of(SqlType from, SqlType to)
    {
        var convert = Find(from, to)
            ?? throw new SqlException(SqlState.CannotCoerce, $"cannot cast type {from} to {to}");
        return value => value.IsNull ? value : convert(value);
    }

    private static Func<Datum, Datum>? Find(SqlType from, SqlType to) => (from.Kind, to.Kind) switch
    {
        (_, TypeKind.Text) => value => Datum.Of(JavaText.Of(value, from)),
        (TypeKind.BigInt, TypeKind.Integer) => value => Datum.Of(int.CreateTruncating(value.Long)),
        (TypeKind.Double, TypeKind.Integer) => value => Datum.Of(int.CreateSaturating(value.Double)),
        (TypeKind.Double, TypeKind.BigInt) => value => Datum.Of(long.CreateSaturating(value.Double)),
        (TypeKind.Numeric, TypeKind.Integer) => value =>
            Datum.Of(int.CreateTruncating(value.Numeric.Truncate(0).Unscaled)),
        (TypeKind.Numeric, TypeKind.BigInt) => value =>
            Datum.Of(long.CreateTruncating(value.Numeric.Truncate(0).Unscaled)),
        (TypeKind.Array, TypeKind.Array) when Of(from.Element!, to.Element!) is var each =>
            value => Datum.Of([.. value.Items.Select(each)]),
        (TypeKind.Map, TypeKind.Map) when Of(from.Element!, to.Element!) is var each =>
            value => Datum.Of([.. value.Items.Select((item, index) => index % 2 == 0 ? item : each(item))]),
        (TypeKind.Struct, TypeKind.Struct) when to.Fields.Select(it => FieldOf(from, it)).ToList() is var fields =>
            value => Datum.Of([.. fields.Select(field => field(value))]),
        _ => Casts.Find(from, to),
    };

    private static Func<Datum, Datum> FieldOf(SqlType from, SqlField to)
    {
        var index = from.Fields.ToList().FindIndex(field => field.Name == to.Name);
        if (index < 0)
            return _ => default;
        var convert = Of(from.Fields[index].Type, to.Type);
        return value => convert(value.Items[index]);
    }
}
