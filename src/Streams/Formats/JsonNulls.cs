using System.Text.Json;
using Millrace.Schemas.Json;
using Millrace.Streams.Planning;
using Millrace.Streams.Values;

namespace Millrace.Streams.Formats;

/// <summary>
/// In a JSON record, the jsonb value null looks like NULL. So a record lists the former in its last field, each by its
/// column and its positions in arrays, maps and structs: <c>"_json_nulls":[["a"],["list",2]]</c>.
/// </summary>
internal static class JsonNulls
{
    /// <summary>Appends the field to an open object, if the row has such a value.</summary>
    public static void Write(IReadOnlyList<Column> columns, int[] withJson, Datum[] row, JsonOutput output)
    {
        var count = 0;
        foreach (var index in withJson)
        {
            foreach (var path in PathsIn(row[index], columns[index].Type))
            {
                output.Raw(count++ == 0 ? $",\"{Relation.JsonNullsField}\":[[" : ",[");
                output.String(columns[index].Name);
                output.Raw($"{path}]");
            }
        }
        if (count > 0)
            output.Raw((byte)']');
    }

    /// <summary>Restores the values that the field lists, in the columns that have been read.</summary>
    public static void Read(JsonElement paths, (int Index, Column Column)[] columns, Datum[] row)
    {
        foreach (var path in paths.EnumerateArray().Where(path => path.GetArrayLength() > 0))
        {
            var (index, column) = Array.Find(columns, it => path[0].ValueEquals(it.Column.Name));
            if (column is not null)
                Restore(ref row[index], column.Type, [.. path.EnumerateArray().Skip(1).Select(it => it.GetInt32())]);
        }
    }

    private static void Restore(ref Datum value, SqlType type, ReadOnlySpan<int> path)
    {
        if (path.IsEmpty && value.IsNull && type.Kind == TypeKind.Json)
            value = Datum.Of("null"u8);
        else if (path is [>= 0 and var item, .. var rest] && type.Kind >= TypeKind.Array && !value.IsNull
            && item < value.Items.Length)
            Restore(ref value.Items[item], type.Element ?? type.Fields[item].Type, rest);
    }

    private static IEnumerable<string> PathsIn(Datum value, SqlType type)
    {
        if (value.IsNull || !type.HasJson)
            return [];
        if (type.Kind == TypeKind.Json)
            return value.Bytes.SequenceEqual("null"u8) ? [""] : [];

        // A map's items are its keys and values in turn.
        return value.Items.Index().Where(it => type.Kind != TypeKind.Map || it.Index % 2 == 1).SelectMany(
            it => PathsIn(it.Item, type.Element ?? type.Fields[it.Index].Type), (it, rest) => $",{it.Index}{rest}");
    }
}
