using System.IO.Compression;
using System.Reflection;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Types;
using Parquet;
using Parquet.Meta;
using Parquet.Schema;
using Value = Millrace.Schemas.Data.Value;

namespace Millrace.Connect.Objects.Formats;

/// <summary>
/// Writes rows of cells as a Parquet file of one row group. The library gets physical types only, and the logical types
/// and field ids are then set in its footer: it has no ids for nested fields, and its dates and decimals are .NET's,
/// whose ranges are smaller than Parquet's.
/// </summary>
internal static class ParquetOutput
{
    public static async Task<byte[]> WriteAsync(
        Column root, IReadOnlyList<Value> rows, CompressionMethod codec, CancellationToken cancellation)
    {
        var schema = new ParquetSchema(root.Children.Select(FieldOf));
        var options = new ParquetOptions { CompressionMethod = codec, CompressionLevel = CompressionLevel.Fastest };
        using var file = new MemoryStream();
        await using (var writer = await ParquetWriter.CreateAsync(
            schema, file, options, cancellationToken: cancellation))
        {
            using (var group = writer.CreateRowGroup())
            {
                var fields = new Queue<DataField>(schema.GetDataFields());
                foreach (var path in PathsOf(root))
                    await new Leaf(path, fields.Dequeue(), rows).WriteAsync(group, cancellation);
            }
            var footer = (FileMetaData)Private(Private(writer, "_footer"), "_fileMeta");
            var elements = new Queue<SchemaElement>(footer.Schema.Skip(1));
            foreach (var column in root.Children)
                Annotate(column, elements);

            // A NaN spoils the bounds of a floating-point column, and a GUID's order is not a decimal's.
            foreach (var chunk in footer.RowGroups[0].Columns.Select(chunk => chunk.MetaData!))
            {
                if (chunk.Type is not (Parquet.Meta.Type.INT32 or Parquet.Meta.Type.INT64))
                    chunk.Statistics = null;
            }
        }
        return file.ToArray();

        static object Private(object owner, string field) =>
            owner.GetType().GetField(field, BindingFlags.Instance | BindingFlags.NonPublic)!.GetValue(owner)!;
    }

    private static Field FieldOf(Column column) => column.Kind switch
    {
        LogicalKind.Struct => new StructField(column.Name, [.. column.Children.Select(FieldOf)]),
        LogicalKind.Array => new ListField(column.Name, FieldOf(column.Children[0])),
        LogicalKind.Map => new MapField(column.Name, FieldOf(column.Children[0]), FieldOf(column.Children[1])),
        _ => new DataField(column.Name, column.Kind switch
        {
            LogicalKind.Boolean => typeof(bool),
            LogicalKind.Float => column.Type.Bits == 32 ? typeof(float) : typeof(double),
            LogicalKind.Uuid => typeof(Guid),
            LogicalKind.Decimal => column.IsWideDecimal ? typeof(Guid)
                : column.Type.Precision > 9 ? typeof(long) : typeof(int),
            LogicalKind.Integer => column.Type.Bits == 32 ? typeof(int) : typeof(long),
            LogicalKind.Date => typeof(int),
            LogicalKind.Time or LogicalKind.Timestamp or LogicalKind.ZonedTimestamp => typeof(long),
            _ => typeof(byte[]),
        }, isNullable: !column.IsRequired, isArray: false),
    };

    /// <summary>The way to each leaf: every column below the parent, with its index among its siblings.</summary>
    private static IEnumerable<(int Index, Column Column)[]> PathsOf(Column parent) =>
        parent.Children.Length == 0 ? [[]] : parent.Children.SelectMany(
            (child, index) => PathsOf(child).Select(rest => rest.Prepend((index, child)).ToArray()));

    private static void Annotate(Column column, Queue<SchemaElement> elements)
    {
        var element = elements.Dequeue();
        element.FieldId = column.HasId ? column.Id : null;
        if (column.Kind is LogicalKind.Array or LogicalKind.Map)
            elements.Dequeue(); // the repeated group
        foreach (var child in column.Children)
            Annotate(child, elements);
        var precision = column.Type.Precision ?? 0;
        var scale = column.Type.Scale ?? 0;
        var micros = new TimeUnit { MICROS = new() };
        (element.LogicalType, element.ConvertedType) = column.Kind switch
        {
            LogicalKind.String => (new LogicalType { STRING = new() }, ConvertedType.UTF8),
            LogicalKind.Date => (new LogicalType { DATE = new() }, ConvertedType.DATE),
            LogicalKind.Time => (new LogicalType { TIME = new() { Unit = micros } }, null),
            LogicalKind.Timestamp => (new LogicalType { TIMESTAMP = new() { Unit = micros } }, null),
            LogicalKind.ZonedTimestamp => (
                new LogicalType { TIMESTAMP = new() { Unit = micros, IsAdjustedToUTC = true } },
                ConvertedType.TIMESTAMP_MICROS),
            LogicalKind.Decimal => (
                new LogicalType { DECIMAL = new() { Precision = precision, Scale = scale } },
                ConvertedType.DECIMAL),
            _ => (element.LogicalType, element.ConvertedType),
        };
        if (column.Kind == LogicalKind.Decimal)
            (element.Precision, element.Scale) = (precision, scale);
    }

    /// <summary>The values and levels of one leaf column. The library makes every group optional.</summary>
    private sealed class Leaf((int Index, Column Column)[] path, DataField field, IReadOnlyList<Value> rows)
    {
        private readonly List<Value> _values = new(rows.Count);
        private readonly List<int> _definitions = new(rows.Count);
        private readonly List<int> _repetitions = new(rows.Count);

        public Task WriteAsync(ParquetRowGroupWriter group, CancellationToken cancellation)
        {
            foreach (var row in rows)
                Add(0, row.At(path[0].Index), 0, 0, 0);
            var type = field.ClrType;
            return type == typeof(bool) ? Write(cell => cell.AsBoolean)
                : type == typeof(int) ? Write(cell => (int)cell.AsInt64)
                : type == typeof(long) ? Write(cell => cell.AsInt64)
                : type == typeof(float) ? Write(cell => (float)cell.AsDouble)
                : type == typeof(double) ? Write(cell => cell.AsDouble)
                : type == typeof(Guid) ? Write(cell => new Guid(cell.AsBytes.Span, bigEndian: true))
                : path[^1].Column.Kind == LogicalKind.Bytes ? Write(cell => cell.AsBytes) : Write(cell => cell.Utf8);

            Task Write<T>(Func<Value, T> convert) where T : struct => group.WriteAllPartsAsync<T>(
                field, _values.Select(convert).ToArray(), Levels(_definitions, field.MaxDefinitionLevel),
                Levels(_repetitions, field.MaxRepetitionLevel), cancellation);

            static ReadOnlyMemory<int>? Levels(List<int> levels, int max) =>
                max > 0 ? new ReadOnlyMemory<int>([.. levels]) : default(ReadOnlyMemory<int>?);
        }

        /// <param name="lists">The number of lists and maps above the cell.</param>
        private void Add(int depth, Value cell, int definition, int repetition, int lists)
        {
            var column = path[depth].Column;
            if (cell.IsNull)
            {
                End(definition, repetition);
            }
            else if (column.Children.Length == 0)
            {
                _values.Add(cell);
                End(field.MaxDefinitionLevel, repetition);
            }
            else if (column.Kind == LogicalKind.Struct)
            {
                Add(depth + 1, cell.At(path[depth + 1].Index), definition + 1, repetition, lists);
            }
            else
            {
                if (cell.Items.Count == 0)
                    End(definition + 1, repetition);
                for (var i = 0; i < cell.Items.Count; i++)
                {
                    var item = column.Kind == LogicalKind.Map ? cell.Items[i].At(path[depth + 1].Index) : cell.Items[i];
                    Add(depth + 1, item, definition + 2, i == 0 ? repetition : lists + 1, lists + 1);
                }
            }
        }

        private void End(int definition, int repetition)
        {
            _definitions.Add(definition);
            _repetitions.Add(repetition);
        }
    }
}
