using Millrace.Connect.Objects.Columns;
using Millrace.Connect.Sinks;
using Millrace.Schemas.Converters;
using Millrace.Schemas.Data;

namespace Millrace.Connect.Objects.Iceberg;

/// <summary>A table's id columns, and their cells in a record.</summary>
internal sealed class RowKeys
{
    private readonly Cells _converter;
    private readonly bool _isConfigured;

    /// <summary>The names that a record may have for each id column, by the column's id.</summary>
    private readonly Dictionary<int, string[]> _fieldNames;
    private Schema? _fittingKey;

    /// <summary>Chooses the configured columns, else the table's identifier fields, else those of a record's key.
    /// </summary>
    public RowKeys(Table table, IReadOnlyList<string> configured, SinkRecord record, Cells converter)
    {
        _converter = converter;
        _isConfigured = configured.Count > 0;
        var ids = _isConfigured ? [] : table.IdentifierIds.ToList();
        var names = _isConfigured ? configured
            : ids.Count > 0 ? ids.Select(id => table.Root.All.First(column => column.Id == id).Name)
            : KeyFields.ColumnsOf(record, table.Root);
        var isOfKey = !_isConfigured && ids.Count == 0;
        var places = names.Select(name => isOfKey ? table.Root.IndexOfField(name) : table.Root.IndexOf(name)).ToList();
        Column[] columns = [.. table.Root.Children.Where((c, i) => places.Contains(i) && c.Children.Length == 0
            && (ids.Count == 0 || ids.Contains(c.Id))).Select(c => c with { IsRequired = true })];
        Columns = columns.Length > 0 && columns.Length == places.Count ? table.Root with { Children = columns }
            : throw new ConnectorException($"an upsert needs id columns at the top level of table {table.Name}",
                "set iceberg.tables.default-id-columns to columns of the table");
        _fieldNames = columns.ToDictionary(column => column.Id, FieldNamesOf);
    }

    /// <summary>A struct of the id columns.</summary>
    public Column Columns { get; }

    /// <exception cref="FieldException">The record lacks an id column, or its key stands for another row.</exception>
    /// <exception cref="ConnectorException">The record's key has other fields than the id columns.</exception>
    public Value CellsOf(SinkRecord record)
    {
        if (!_isConfigured && record.Key.Struct is { } key && !ReferenceEquals(key.Schema, _fittingKey))
            RequireSameFields(key.Schema, record);
        return Value.OfItems([.. Columns.Children.Select(column => CellOf(column, record))]);
    }

    private static bool HasValue((Schema Schema, Value Value)? field) =>
        field is { Value: { IsNull: false, IsUnchanged: false } };

    /// <summary>An update lacks an unchanged large key in its row, but not in its key.</summary>
    private Value CellOf(Column column, SinkRecord record)
    {
        var inRow = Find(record.Row, column);
        var inKey = FindInKey(record, column);
        var found = HasValue(inRow) ? inRow : HasValue(inKey) ? inKey : Find(record.Before, column);
        if (!HasValue(found))
        {
            var isWholeKey = Columns.Children.Length == 1 && record is { Row: null, Key.Struct: null };
            return _converter.Of(column, record.KeySchema, isWholeKey ? record.Key : default);
        }
        var cell = _converter.Of(column, found!.Value.Schema, found.Value.Value);
        if (HasValue(inKey) && !inKey!.Value.Value.Equals(found.Value.Value) && IsOtherCell(column, inKey.Value, cell))
            throw new FieldException(column.Name, "the key and the row have different values for this id column, so "
                + "a delete would remove another row. Set iceberg.tables.default-id-columns to the "
                + "key's columns, which is _id for MongoDB");
        return cell;
    }

    /// <summary>A key that the column cannot hold removes no row, because its delete is refused.</summary>
    private bool IsOtherCell(Column column, (Schema Schema, Value Value) key, Value cell)
    {
        try
        {
            return !_converter.Of(column, key.Schema, key.Value).Equals(cell);
        }
        catch (FieldException)
        {
            return false;
        }
    }

    /// <summary>
    /// Debezium's key is the source's primary key. Any other may be unrelated, unless it has the id columns and more.
    /// </summary>
    private void RequireSameFields(Schema key, SinkRecord record)
    {
        var shared = Columns.Children.Count(column => FindInKey(record, column) is not null);
        var hasAll = shared == Columns.Children.Length;
        var isPrimary = key.Name?.EndsWith(".Key", StringComparison.Ordinal) == true;
        if (hasAll ? key.Fields!.Count > shared : isPrimary)
            throw new ConnectorException(
                $"the key of {record.Id} has the fields {string.Join(", ", key.Fields!.Select(field => field.Name))}, "
                    + $"but its table's id columns are {string.Join(", ", Columns.Children.Select(c => c.Name))}",
                "if the primary key has changed, change the table's identifier fields; "
                + "or set iceberg.tables.default-id-columns");
        _fittingKey = key;
    }

    private string[] FieldNamesOf(Column column) =>
    [
        .. (Columns.MappedIds?.Keys ?? []).Prepend(column.Name)
            .Where(name => Columns.IndexOfField(name) == Columns.IndexOf(column.Name)),
    ];

    private (Schema Schema, Value Value)? FindInKey(SinkRecord record, Column column)
    {
        foreach (var name in _fieldNames[column.Id])
        {
            if (KeyFields.Find(record, name) is var field && HasValue(field))
                return field;
        }
        return Find(record.Key.Struct, column);
    }

    private (Schema Schema, Value Value)? Find(Struct? owner, Column column)
    {
        (Schema Schema, Value Value)? found = null;
        foreach (var name in _fieldNames[column.Id])
        {
            if (!HasValue(found))
                found = owner.Find(name) ?? found;
        }
        if (found is not null || !Columns.IgnoresCase)
            return found;
        return owner?.Schema.Fields!.FirstOrDefault(f => Columns.IndexOfField(f.Name) == Columns.IndexOf(column.Name))
            is { } field ? owner.Find(field.Name) : null;
    }
}
