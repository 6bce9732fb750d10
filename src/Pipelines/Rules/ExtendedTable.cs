using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Changes;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules;

/// <summary>A column that a rule gives a table in the target. It is never null.</summary>
/// <param name="Type">In standard SQL.</param>
internal sealed record AddedColumn(string Name, Schema Schema, string Type)
{
    /// <summary>Whether it follows the source's columns in the key.</summary>
    public bool IsKey { get; init; }

    /// <summary>Whether it precedes them, so that the rows with one value of it are one range of the key.</summary>
    public bool LeadsKey { get; init; }
}

/// <summary>
/// A table with a rule's further columns and longer key. It makes the definitions and changes by which any target
/// takes it for a table of the source. A row has the source's values, and then the added ones. Immutable.
/// </summary>
internal sealed class ExtendedTable
{
    /// <summary>Above the ids of a source's columns.</summary>
    private const int FirstAddedId = 100_000;

    private readonly IReadOnlyList<AddedColumn> _added;
    private readonly int[] _keyPlaces;
    private readonly Schema _key;
    private readonly DerivedRows _rows;

    public ExtendedTable(
        JournalTable names, IEnumerable<Field> fields, IEnumerable<string> key, IReadOnlyList<AddedColumn> added)
    {
        _added = added;
        Names = names;
        Fields = [.. fields, .. added.Select(column => new Field(column.Name, column.Schema))];
        Key =
        [
            .. added.Where(column => column.LeadsKey).Select(column => column.Name), .. key,
            .. added.Where(column => column.IsKey).Select(column => column.Name),
        ];
        Row = Schema.Struct($"{names.Topic}.Value", null, Fields).AsOptional();
        _keyPlaces = [.. Key.Select(Row.IndexOf)];
        _key = Schema.Struct($"{names.Topic}.Key", null, Array.ConvertAll(_keyPlaces, place => Fields[place]));
        _rows = new DerivedRows(names, _key, Row);
    }

    public JournalTable Names { get; }

    public IReadOnlyList<Field> Fields { get; }

    public IReadOnlyList<string> Key { get; }

    public Schema Row { get; }

    /// <inheritdoc cref="DerivedRows.Skipped"/>
    public ChangeEntry Skipped => _rows.Skipped;

    /// <summary>Whether a column of <see cref="Extend"/> is a rule's, whose type is in standard SQL.</summary>
    public static bool IsAdded(ColumnDefinition column) => column.Id >= FirstAddedId;

    /// <param name="table">It must have no part that makes the shorter key unique.</param>
    public TableDefinition Extend(TableDefinition table) => table with
    {
        Columns =
        [
            .. table.Columns,
            .. _added.Select((it, i) => new ColumnDefinition(FirstAddedId + i, it.Name, it.Type) { NotNull = true }),
        ],
        Key = Key,
    };

    /// <summary>A migration that leads to this table, in the place of the source's.</summary>
    public ChangeEntry EntryOf(Migration migration, TypedChange original) => _rows.EntryOf(migration, original.Offset);

    /// <summary>Inserts or replaces a whole row.</summary>
    public ChangeEntry UpsertOf(Value[] row) => _rows.EntryOf(ChangeOperation.Read, KeyOf(row), new Struct(Row, row));

    /// <summary>Leaves the row's unchanged values as the target has them.</summary>
    public ChangeEntry UpdateOf(Value[] row) => _rows.EntryOf(ChangeOperation.Update, KeyOf(row), new Struct(Row, row));

    public ChangeEntry DeleteOf(Value[] row) => _rows.EntryOf(ChangeOperation.Delete, KeyOf(row), new Struct(Row, row));

    /// <summary>Deletes a row of which only the key's values are known.</summary>
    public ChangeEntry TombstoneOf(Value[] row) => _rows.EntryOf(ChangeOperation.Delete, KeyOf(row), row: null);

    /// <inheritdoc cref="DerivedRows.LookupOf"/>
    public SinkRecord LookupOf(Value[] row, string topic) => _rows.LookupOf(KeyOf(row), new Struct(Row, row), topic);

    private Struct KeyOf(Value[] row)
    {
        var values = new Value[_keyPlaces.Length];
        for (var i = 0; i < values.Length; i++)
            values[i] = row[_keyPlaces[i]];
        return new Struct(_key, values);
    }
}
