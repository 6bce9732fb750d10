using System.Text.RegularExpressions;

namespace Millrace.Schemas.Tables;

/// <summary>Declares columns without defaults, expressions and checks, as their product prints them. Pure.</summary>
internal static partial class BareColumns
{
    /// <summary>A column with only its type, its character set and NOT NULL.</summary>
    public static ColumnDefinition Of(ColumnDefinition column) =>
        Declared(column, column.BaseType ?? column.Type, Charset().Match(column.Clause ?? "").Groups["own"].Value);

    /// <summary>The same for a column that holds hexadecimal digits in the place of its values.</summary>
    /// <param name="product">See <see cref="Migration.Product"/>.</param>
    public static ColumnDefinition OfDigits(ColumnDefinition column, string product, int length) =>
        product is "MySQL" or "MariaDB" // Both sides of a foreign key need one character set.
            ? Declared(column, $"varchar({length})", " CHARACTER SET ascii COLLATE ascii_bin")
            : Declared(column, $"character varying({length})", charset: "");

    private static ColumnDefinition Declared(ColumnDefinition column, string type, string charset)
    {
        var nullable = type.StartsWith("timestamp", StringComparison.Ordinal) ? " NULL DEFAULT NULL" : " DEFAULT NULL";
        return new ColumnDefinition(column.Id, column.Name, type)
        {
            NotNull = column.NotNull,
            IsInherited = column.IsInherited,
            Clause = column.Clause is null ? null : type + charset + (column.NotNull ? " NOT NULL" : nullable),
        };
    }

    [GeneratedRegex(@"\A\S+(?<own>( CHARACTER SET \w+)?( COLLATE \w+)?)")]
    private static partial Regex Charset();
}
