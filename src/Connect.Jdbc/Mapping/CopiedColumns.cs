using Millrace.Connect.Jdbc.Sql;
using Millrace.Connect.Jdbc.Values;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.Mapping;

/// <summary>Says which columns a table has in PostgreSQL, MySQL or MariaDB, and with which types.</summary>
internal static class CopiedColumns
{
    /// <summary>Within one product no type is mapped. Another cannot compute a column that the events lack.</summary>
    public static List<(ColumnDefinition Source, MappedType? Mapped)> Of(Migration creation, SqlDialect target) =>
    [
        .. from column in creation.Table.Columns
           where creation.Product == target.Product || column.Generated is null
           select (column, TypeOf(creation.Product, creation.Table, column, target)),
    ];

    /// <summary>A cast applies if it is possible. The columns of a key share the length of an index evenly.</summary>
    public static MappedType? TypeOf(string product, TableDefinition table, ColumnDefinition column, SqlDialect target)
    {
        if (column.Cast?.Type is { } given && Conversions.Normalized(given, target) is var type
            && new Conversions(product, table, target).OriginOf(column, target.Parse(type)).Conversion
                != Conversion.Impossible)
            return new MappedType(type);
        var keys = table.AllParts.Where(part => part.IsPlain && part.RefusesRows)
            .Select(part => part.Columns ?? []).Append([.. table.KeyIds]);
        var shares = keys.Where(key => key.Contains(column.Id)).Max(key => (int?)key.Count);
        return TypeMapping.Of(product, column.BaseType ?? column.Type, target, TypeMapping.MaxKeyLength / shares);
    }
}
