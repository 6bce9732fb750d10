using Millrace.Streams.Values;

namespace Millrace.Streams.Expressions;

/// <summary>jsonb_to_record and jsonb_to_recordset, which read the members of objects as columns.</summary>
public static partial class Functions
{
    /// <summary>The array of the function's rows. If there are several columns, each row is a struct of them.</summary>
    internal static Expr Records(string name, Expr[] args, IReadOnlyList<SqlField> columns)
    {
        if (args is not [{ Type.Kind: TypeKind.Json or TypeKind.Unknown } argument])
            throw new SqlException(SqlState.UndefinedFunction, $"function {name} takes one argument of type jsonb");
        var json = argument.Cast(SqlType.Json);
        var record = name.Contains("populate", StringComparison.Ordinal) ? SqlType.RowOf(columns)
            : SqlType.StructOf(columns);
        var type = SqlType.ArrayOf(columns is [var only] ? only.Type : record);
        var types = columns.Select(column => InZone(column.Type)).ToArray();
        var normalizers = columns
            .Select(column => Rewrites(SqlType.Text, column.Type) ? Normalizer(SqlType.Text, column.Type) : null)
            .ToArray();
        var keys = columns.Select(column => Datum.Of(column.Name)).ToArray();
        Func<Datum, Datum> asText = argument.Type.IsWrittenJson ? NotedText : Jsonb.AsText;
        return name.EndsWith("set", StringComparison.Ordinal)
            ? Expr.Call(name, type, [json], Strict(Rows))
            : Expr.Call(name, type, [json], all => row => Datum.Of([RowOf(all[0](row))]));

        Datum Rows(Datum array) => Jsonb.IsArray(array)
            ? Datum.Of([.. Jsonb.Elements(array).Select(RowOf)]) : throw Invalid($"{name} needs an array");

        Datum RowOf(Datum value)
        {
            if (value.IsNull)
                return default;
            if (!Jsonb.IsObject(value))
                throw Invalid($"{name} needs an object for a row, not a value of type {Jsonb.TypeOf(value)}");
            var fields = new Datum[keys.Length];
            for (var i = 0; i < fields.Length; i++)
            {
                var read = ColumnOf(Member(value, keys[i]), types[i], asText);
                fields[i] = read.IsNull ? read : normalizers[i]?.Invoke(read) ?? read;
            }
            return fields is [var field] ? field : Datum.Of(fields);
        }
    }

    /// <summary>Unlike a cast of jsonb, it reads a value's text as a constant of the type is read.</summary>
    private static Datum ColumnOf(Datum json, SqlType type, Func<Datum, Datum> asText) => type.Kind switch
    {
        _ when json.IsNull || Jsonb.IsNull(json) => default,
        TypeKind.Json => json,
        TypeKind.Array when Jsonb.IsArray(json) =>
            Datum.Of([.. Jsonb.Elements(json).Select(element => ColumnOf(element, type.Element!, asText))]),
        _ => SqlText.Parse(asText(json).Bytes, type),
    };
}
