using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Objects.Formats;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;
using static Millrace.Connect.Objects.Columns.ColumnTypes;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>A data or delete file of a table.</summary>
/// <param name="Content">0 for data, 1 for position deletes and 2 for equality deletes.</param>
internal sealed record ContentFile(int Content, string Path, int SpecId, Value Partition, long Rows, long Bytes)
{
    public string Format { get; init; } = "PARQUET";
}

/// <summary>Manifests and manifest lists of format version 2. A manifest is its row in the list.</summary>
internal static class Manifests
{
    /// <summary>The columns of a position delete file.</summary>
    public static readonly Column Positions =
        new("", ColumnTypes.Struct, Required(2147483546, "file_path", ColumnTypes.String),
            Required(2147483545, "pos", Long));

    private static readonly Column Listed = new("", ColumnTypes.Struct,
        Required(500, "manifest_path", ColumnTypes.String), Required(501, "manifest_length", Long),
        Required(502, "partition_spec_id", Int), Required(517, "content", Int), Required(515, "sequence_number", Long),
        Required(516, "min_sequence_number", Long), Required(503, "added_snapshot_id", Long),
        Required(504, "added_files_count", Int), Required(505, "existing_files_count", Int),
        Required(506, "deleted_files_count", Int), Required(512, "added_rows_count", Long),
        Required(513, "existing_rows_count", Long), Required(514, "deleted_rows_count", Long),
        Optional(507, "partitions", ColumnTypes.List, Required(508, "element", ColumnTypes.Struct,
            Required(509, "contains_null", ColumnTypes.Boolean), Optional(518, "contains_nan", ColumnTypes.Boolean),
            Optional(510, "lower_bound", Binary), Optional(511, "upper_bound", Binary))),
        Optional(519, "key_metadata", Binary));

    public static string PathOf(Value manifest) => manifest.At(0).Text!;

    public static async Task<List<Value>> ReadListAsync(
        Table table, TableFiles files, CancellationToken cancellation) =>
        table.Head is not { } head ? []
            : [.. AvroInput.Read(Listed, await files.GetAsync((string)head["manifest-list"]!, cancellation))
                .Select(WithDefaults)];

    /// <summary>The files of a manifest that have not been removed from the table.</summary>
    public static IEnumerable<ContentFile> Read(Value manifest, byte[] content) =>
        from entry in AvroInput.Read(Entry(new Column("partition", ColumnTypes.Struct)), content)
        where entry.At(0).AsInt64 != 2
        let file = entry.At(4)
        select new ContentFile(file.At(0).IsNull ? 0 : (int)file.At(0).AsInt64, file.At(1).Text!,
            (int)manifest.At(2).AsInt64, file.At(3), file.At(4).AsInt64, file.At(5).AsInt64)
        {
            Format = file.At(2).Text!.ToUpperInvariant(),
        };

    /// <summary>Writes the manifest of new files of one content and spec, and returns its row in the list.</summary>
    public static async Task<Value> WriteAsync(
        Table table, TableFiles files, long snapshot, IReadOnlyList<ContentFile> added, CancellationToken cancellation)
    {
        var (spec, kind, path) =
            (table.Spec(added[0].SpecId), added[0].Content, files.NewMetadataFile($"{Guid.NewGuid()}-m0.avro"));

        // Entries without sequence numbers inherit the manifest's.
        var content = AvroOutput.Write(Entry(spec.Tuple),
            added.Select(file => Row(Value.Of(1), Value.Of(snapshot), default, default, Row(Value.Of(kind),
                Value.Of(file.Path), Value.Of(file.Format), file.Partition, Value.Of(file.Rows),
                    Value.Of(file.Bytes)))),
            deflates: true, ("schema", table.Schema.ToJsonString()), ("schema-id", $"{table.SchemaId}"),
            ("partition-spec", spec.Json), ("partition-spec-id", $"{spec.Id}"), ("format-version", "2"),
            ("content", kind == 0 ? "data" : "deletes"));
        await files.PutAsync(path, content, cancellation);
        var sequence = table.LastSequenceNumber + 1;
        long[] numbers =
            [content.Length, spec.Id, kind, sequence, sequence, snapshot, added.Count, 0, 0, added.Sum(f => f.Rows), 0,
                0];
        return Row([Value.Of(path), .. numbers.Select(Value.Of)]);
    }

    public static byte[] WriteList(Table table, long snapshot, IEnumerable<Value> manifests) =>
        AvroOutput.Write(Listed, manifests, deflates: true, ("snapshot-id", $"{snapshot}"),
            ("parent-snapshot-id", $"{table.Head?["snapshot-id"] ?? "null"}"),
            ("sequence-number", $"{table.LastSequenceNumber + 1}"), ("format-version", "2"));

    /// <summary>A list from before an upgrade from version 1 lacks the content and the sequence numbers.</summary>
    private static Value WithDefaults(Value manifest) => Row([.. Listed.Children.Select((column, i) =>
        !manifest.At(i).IsNull || !column.IsRequired ? manifest.At(i) : column.Id is 515 or 516 or 517 ? Value.Of(0)
            : throw new ConnectorException($"a manifest list lacks {column.Name}", "rewrite the table's manifests"))]);

    private static Column Entry(Column partition) => new("", ColumnTypes.Struct,
        Required(0, "status", Int), Optional(1, "snapshot_id", Long), Optional(3, "sequence_number", Long),
        Optional(4, "file_sequence_number", Long),
        Required(2, "data_file", ColumnTypes.Struct,
            Required(134, "content", Int), Required(100, "file_path", ColumnTypes.String),
            Required(101, "file_format", ColumnTypes.String), partition with { Id = 102, IsRequired = true },
            Required(103, "record_count", Long), Required(104, "file_size_in_bytes", Long)));

    private static Value Row(params Value[] cells) => Value.OfItems(cells);

    private static Column Optional(int id, string name, DataType type, params Column[] children) =>
        new(name, type, children) { Id = id };

    private static Column Required(int id, string name, DataType type, params Column[] children) =>
        new(name, type, children) { Id = id, IsRequired = true };
}
