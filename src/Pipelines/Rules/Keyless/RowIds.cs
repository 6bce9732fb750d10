using System.Globalization;
using System.Text;
using Millrace.Connect.Copying;
using Millrace.Connect.Io;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Data;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Keyless;

/// <summary>
/// The key that a table without one gets in the target: a digest of a row's values, by which a later change finds the
/// row, and an id that tells equal rows apart. Owned by one task.
/// </summary>
internal sealed class RowIds(JournalTable names)
{
    public const string Hash = "_row_hash", Id = "_row_id";

    private static readonly AddedColumn[] Added =
        [new(Hash, Schema.String, "text") { IsKey = true }, new(Id, Schema.String, "text") { IsKey = true }];

    private readonly StoreEvents _events = new();
    private readonly ExtendedTable _keys = new(names, [], [], Added);
    private (Schema Row, ExtendedTable Table)? _last;
    private long _copied;

    public static bool AreNeeded(DescribedTable table) => table is { Row: not null, Creation: not null, Key.Count: 0 };

    public static bool TakeNameIn(Schema? row) =>
        (row?.Fields ?? []).Any(it => it.Name.ToLowerInvariant() is Hash or Id);

    /// <summary>Nulls and the order of columns do not count, so a new column changes no stored digest.</summary>
    public static string HashOf(Struct row)
    {
        var text = new StringBuilder();
        var cells = (row.Schema.Fields ?? []).Zip(row.Values).Where(it => !it.Second.IsNull);
        foreach (var (column, value) in cells.OrderBy(it => it.First.Name, StringComparer.Ordinal))
        {
            var printed = value.Verbatim ?? column.Schema.Logical.Text(value) ?? "";
            text.Append(column.Name).Append('\0').Append(printed.Length).Append(':').Append(printed);
        }
        return DigestStore.DigestOf(text.ToString()).ToString("x32", CultureInfo.InvariantCulture);
    }

    public static DescribedTable Describe(DescribedTable source)
    {
        if (source is not { Row: { } row, Creation: { } creation, Key.Count: 0 })
            return source;
        var table = new RowIds(source.Table.Names).TableOf(row);
        return new(source.Table, table.Row, table.Key, creation with { After = table.Extend(creation.Table) });
    }

    public ExtendedTable TableOf(Schema row)
    {
        if (_last is not { } last || !ReferenceEquals(last.Row, row))
            _last = last = (row, new ExtendedTable(names, row.Fields ?? [], [], Added));
        return last.Table;
    }

    public ChangeEntry InsertOf(Struct row, string hash, string id) =>
        _events.UpsertOf(TableOf(row.Schema), [.. row.Values, Value.Of(hash), Value.Of(id)]);

    public ChangeEntry DeleteOf(string hash, string id) => _events.DeleteOf(_keys, [Value.Of(hash), Value.Of(id)]);

    /// <summary>Numbers the rows of one read.</summary>
    public ChangeEntry Copied(ChangeEntry entry) =>
        _events.Read(entry).Row is { } row ? InsertOf(row, HashOf(row), $"{++_copied}") : entry;

    /// <summary>The records that find the rows with some digests, and return their ids and these fields.</summary>
    public IEnumerable<SinkRecord> LookupsOf(IEnumerable<string> hashes, IReadOnlyList<Field> fields, string topic)
    {
        var table = new ExtendedTable(names, [.. _keys.Fields, .. fields], [Hash], []);
        return hashes.Select(hash => table.RecordOf([Value.Of(hash), .. new Value[fields.Count + 1]], topic));
    }
}
