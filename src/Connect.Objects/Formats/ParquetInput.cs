using System.Numerics;
using Millrace.Connect.Objects.Columns;
using Millrace.Schemas.Types;
using Parquet;
using Parquet.Schema;
using DataKind = Millrace.Schemas.Data.DataKind;
using Value = Millrace.Schemas.Data.Value;

namespace Millrace.Connect.Objects.Formats;

/// <summary>Reads columns of an Iceberg table's Parquet file as rows of cells. Fields are matched by id.</summary>
internal sealed class ParquetInput
{
    private readonly Dictionary<Field, Cursor[]> _leaves = new(ReferenceEqualityComparer.Instance);

    /// <summary>Passes each row to the callback, with its position in the file.</summary>
    public static async Task ReadAsync(
        Column root, byte[] file, Action<int, Value> take, CancellationToken cancellation)
    {
        using var stream = new MemoryStream(file);
        await using var reader = await ParquetReader.CreateAsync(stream, cancellationToken: cancellation);

        // Without logical types the library returns the physical values, which is what cells are.
        foreach (var element in reader.Metadata!.Schema.Where(element => element.Type is not null))
            (element.LogicalType, element.ConvertedType) = (null, null);
        if (reader.Metadata.Schema.All(element => element.FieldId is null))
            throw new ConnectorException("a data file of the table has no field ids", "compact the table");
        var fields = reader.Schema.Fields.Where(field => IndexOf(root, field) >= 0).ToList();
        var position = 0;
        foreach (var group in reader.RowGroups)
        {
            var input = new ParquetInput();
            foreach (var field in fields)
                await input.LoadAsync(group, field, cancellation);
            for (var i = 0; i < group.RowCount; i++)
                take(position++, input.ReadStruct(root, fields));
        }
    }

    private static int IndexOf(Column? parent, Field field) =>
        Array.FindIndex(parent?.Children ?? [], child => child.Id == field.SchemaElement?.FieldId);

    private static IReadOnlyList<Field> ChildrenOf(Field field) => field switch
    {
        StructField record => record.Fields,
        ListField list => [list.Item],
        MapField map => [map.Key, map.Value],
        _ => [],
    };

    private async Task LoadAsync(ParquetRowGroupReader group, Field field, CancellationToken cancellation)
    {
        foreach (var child in ChildrenOf(field))
            await LoadAsync(group, child, cancellation);
        _leaves[field] = field is not DataField leaf ? [.. ChildrenOf(field).SelectMany(child => _leaves[child])] :
        [
            await (leaf.SchemaElement!.Type switch
            {
                Parquet.Meta.Type.BOOLEAN => Load<bool>(Value.Of),
                Parquet.Meta.Type.INT32 => Load<int>(number => Value.Of(number)),
                Parquet.Meta.Type.INT64 => Load<long>(Value.Of),
                Parquet.Meta.Type.FLOAT => Load<float>(Value.OfFloat),
                Parquet.Meta.Type.DOUBLE => Load<double>(Value.OfDouble),
                _ => Load<ReadOnlyMemory<byte>>(Value.OfBytes),
            }),
        ];

        async Task<Cursor> Load<T>(Func<T, Value> convert) where T : struct
        {
            var count = group.GetMetadata((DataField)field)!.MetaData!.NumValues;
            var (values, definitions, repetitions) = (new T[count], new int[count], new int[count]);
            await group.ReadRawAsync<T>((DataField)field, values, Levels(definitions, field.MaxDefinitionLevel),
                Levels(repetitions, field.MaxRepetitionLevel), cancellation);
            return new Cursor(index => convert(values[index]), definitions, repetitions, field.MaxDefinitionLevel);
        }

        static Memory<int>? Levels(int[] levels, int max) => max > 0 ? new Memory<int>(levels) : default(Memory<int>?);
    }

    private Value ReadStruct(Column? column, IReadOnlyList<Field> fields)
    {
        var cells = new Value[column?.Children.Length ?? 0];
        foreach (var field in fields)
        {
            var at = IndexOf(column, field);
            var cell = Read(at < 0 ? null : column!.Children[at], field);
            if (at >= 0)
                cells[at] = cell;
        }
        return Value.OfItems(cells);
    }

    /// <param name="column">Null for a field that the table no longer has.</param>
    private Value Read(Column? column, Field field)
    {
        var leaves = _leaves[field];
        if (field.MaxDefinitionLevel - leaves[0].Definition is var missing and > 0)
        {
            foreach (var leaf in leaves)
                leaf.Next();
            return missing == 1 && field is ListField or MapField ? Value.OfItems([]) : default;
        }
        if (field is StructField record)
            return ReadStruct(column, record.Fields);
        if (field is DataField)
        {
            var cell = leaves[0].Next();
            if (column?.Type.Bits == 64 && field.SchemaElement!.Type == Parquet.Meta.Type.FLOAT && !cell.IsNull)
                return Value.OfDouble((float)cell.AsDouble); // the column was widened after the file was written
            if (cell.Kind == DataKind.Integer && column is { IsWideDecimal: true })
                return Cells.OfUnscaled(column, cell.AsInt64); // the precision was raised after the file was written
            return cell.Kind != DataKind.Bytes ? cell : column?.Kind switch
            {
                LogicalKind.String => Value.OfUtf8(cell.AsBytes),
                LogicalKind.Decimal => Cells.OfUnscaled(column, new BigInteger(cell.AsBytes.Span, isBigEndian: true)),
                _ => cell,
            };
        }
        var items = new List<Value>();
        do
            items.Add(field is ListField list ? Read(column?.Children[0], list.Item)
                : ReadStruct(column, ChildrenOf(field)));
        while (leaves[0].Repetition == field.MaxRepetitionLevel);
        return Value.OfItems([.. items]);
    }

    /// <summary>A position in one leaf column. Only defined entries have a value.</summary>
    private sealed class Cursor(Func<int, Value> valueAt, int[] definitions, int[] repetitions, int defined)
    {
        private int _entry;
        private int _value;

        public int Definition => definitions[_entry];

        public int Repetition => _entry < repetitions.Length ? repetitions[_entry] : 0;

        public Value Next() => definitions[_entry++] == defined ? valueAt(_value++) : default;
    }
}
