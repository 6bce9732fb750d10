using Millrace.Connect.Jdbc.Config;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Data;
using Millrace.Schemas.Tables;
using Millrace.Schemas.Types;

namespace Millrace.Connect.Jdbc.Sql;

/// <summary>The one writer of tables and columns. Their definitions are in this product's own terms.</summary>
internal abstract partial class SqlDialect
{
    protected virtual string AddKeyword => "ADD COLUMN";

    /// <param name="table">It has only the key and the parts that belong into this statement.</param>
    /// <param name="isIndented">Whether each column and part gets a line of its own.</param>
    public string CreateTable(TableName name, TableDefinition table, bool isIndented = false)
    {
        var items = table.Columns.Select(Declare).ToList();
        if (table.Key.Count > 0)
            items.Add($"PRIMARY KEY ({string.Join(", ", table.Key.Select(Quote))})");
        items.AddRange(table.AllParts.Where(part => !part.IsTrait).Select(part => part.Sql));
        var list = isIndented ? $"\n  {string.Join(",\n  ", items)}\n" : string.Join(", ", items);
        return $"CREATE TABLE {Quote(name)} ({list}){OptionsOf(table)}";
    }

    /// <summary>The same for the table that holds the fields of records.</summary>
    public string CreateTable(TableName name, IReadOnlyList<(string Name, RecordField Field)> fields, ValueText text) =>
        CreateTable(name, DefinitionOf(name, fields, text));

    public TableDefinition DefinitionOf(
        TableName name, IReadOnlyList<(string Name, RecordField Field)> fields, ValueText text)
    {
        var columns = fields.Select(it => DefinitionOf(it.Name, it.Field, text));
        var key = fields.Where(it => it.Field.IsKey).Select(it => it.Name);
        return new TableDefinition(name.Schema ?? "", name.Name, [.. columns], [.. key]);
    }

    /// <summary>A column as CREATE TABLE and ALTER TABLE have it.</summary>
    public string Declare(ColumnDefinition column) => $"{Quote(column.Name)} " + (column.Clause
        ?? $"{column.Type}{(column.Collation is { } collation ? $" COLLATE {collation}" : "")}{RulesOf(column)}");

    /// <summary>The rows that exist get the column's default.</summary>
    public virtual string AddColumn(TableName table, ColumnDefinition column) =>
        $"ALTER TABLE {Quote(table)} {AddKeyword} {Declare(column)}";

    /// <summary>The same for the nullable column that holds a field of records.</summary>
    public string AddColumn(TableName table, string name, RecordField field, ValueText text) =>
        AddColumn(table, DefinitionOf(name, field, text) with { NotNull = false });

    public virtual string RenameTable(TableName table, string name) =>
        $"ALTER TABLE {Quote(table)} RENAME TO {Quote(name)}";

    public virtual string RenameColumn(TableName table, string column, string name) =>
        $"ALTER TABLE {Quote(table)} RENAME COLUMN {Quote(column)} TO {Quote(name)}";

    /// <summary>The statement after which rows need no value for a column; null if the product has none.</summary>
    public virtual string? DropNotNull(TableName table, Column column) =>
        $"ALTER TABLE {Quote(table)} ALTER COLUMN {Quote(column.Name)} DROP NOT NULL";

    /// <summary>What follows the columns of CREATE TABLE.</summary>
    protected virtual string OptionsOf(TableDefinition table) => "";

    /// <summary>What follows a column's type and collation. Without NULL, a server's settings would decide.</summary>
    protected virtual string RulesOf(ColumnDefinition column) =>
        (column.NotNull ? " NOT NULL" : " NULL") + (column.Default is { } value ? $" DEFAULT {value}" : "");

    private ColumnDefinition DefinitionOf(string name, RecordField field, ValueText text)
    {
        var column = new ColumnDefinition(0, name, TypeOf(field)) { NotNull = field.IsKey };

        // Even a new table may still get records without a field whose default is not known.
        return field.IsKey || field.HasStandInDefault ? column : column with
        {
            NotNull = field.Schema is { Optional: false, IsInferred: false },
            Default = DefaultOf(column, field.Schema, text),
        };
    }

    private string? DefaultOf(ColumnDefinition defined, Schema field, ValueText text)
    {
        if (field.Default is not { } json || field.Type is "struct" or "array" or "map")
            return null;
        var column = new Column(defined, defined.Type.Split('(', ' ')[0], Parse(defined.Type));
        try
        {
            return text.Of(field, Value.OfJson(json), column.Logical) is { } value
                && (value.Length > 0 || column.Kind == LogicalKind.String) ? $"({Constant(column, value)})" : null;
        }
        catch (FormatException)
        {
            return null; // the product has no such value, as MySQL has no infinite date
        }
    }
}
