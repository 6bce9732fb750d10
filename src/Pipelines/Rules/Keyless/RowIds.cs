using System.Globalization;
using System.Text;
using Millrace.Connect.Copying;
using Millrace.Connect.Io;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Pipelines.Rules.Keyless;

/// <summary>
/// The key that a table without one gets in the target: a digest of a row's values, by which a later change finds the
/// row, and an id that tells equal rows apart. Owned by one task.
/// </summary>
internal sealed class RowIds(JournalTable names) : ITableLayout
{
    public const string Hash = "_row_hash", Id = "_row_id";

    private static readonly AddedColumn[] Added =
        [new(Hash, Schema.String, "text") { IsKey = true }, new(Id, Schema.String, "text") { IsKey = true }];

    private readonly ExtendedTable _keys = new(names, [], [], Added);
    private (Schema Row, ExtendedTable Table)? _last;

    public static bool AreNeeded(DescribedTable table) => table is { Row: not null, Creation: not null, Key.Count: 0 };

    public static bool TakeNameIn(Schema? row) =>
        (row?.Fields ?? []).Any(it => it.Name.ToLowerInvariant() is Hash or Id);

    /// <summary>Any change but a new column would change the stored digests.</summary>
    public static CopyReason? CopyReasonAfter(Migration migration) =>
        migration is { After: not null, IsDeparture: false } && migration.Changes.HasAny(~Alterations.Extensions)
            ? CheapestStep.ReasonFor(migration.Changes & ~Alterations.Extensions) : null;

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

    public DescribedTable Describe(DescribedTable source)
    {
        if (source is not { Row: { } row, Creation: { } creation, Key.Count: 0 })
            return source;
        var table = new RowIds(names).TableOf(row);
        return new(source.Table, table.Row, table.Key, creation with { After = table.Extend(creation.Table) });
    }

    public ExtendedTable TableOf(Schema row)
    {
        if (_last is not { } last || !ReferenceEquals(last.Row, row))
            _last = last = (row, new ExtendedTable(names, row.Fields ?? [], [], Added));
        return last.Table;
    }

    public ChangeEntry InsertOf(Struct row, string hash, string id) =>
        TableOf(row.Schema).UpsertOf([.. row.Values, Value.Of(hash), Value.Of(id)]);

    public ChangeEntry DeleteOf(string hash, string id) => _keys.TombstoneOf([Value.Of(hash), Value.Of(id)]);

    /// <summary>Numbers the rows of one read.</summary>
    public Func<TypedChange, ChangeEntry> NewLoader()
    {
        var (own, count) = (new RowIds(names), 0L);
        return read => read.After is { } row ? own.InsertOf(row, HashOf(row), $"{++count}")
            : throw new ArgumentException("A copy has read no row.", nameof(read));
    }

    /// <summary>The records that find the rows with some digests, and return their ids and these fields.</summary>
    public IEnumerable<SinkRecord> LookupsOf(IEnumerable<string> hashes, IReadOnlyList<Field> fields, string topic)
    {
        var table = new ExtendedTable(names, [.. _keys.Fields, .. fields], [Hash], []);
        return hashes.Select(hash => table.LookupOf([Value.Of(hash), .. new Value[fields.Count + 1]], topic));
    }
}
