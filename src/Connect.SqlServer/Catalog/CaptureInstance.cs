using System.Globalization;
using Millrace.Connect.Cdc.Model;
using Millrace.Connect.SqlServer.Driver;

namespace Millrace.Connect.SqlServer.Catalog;

/// <summary>A change table with the columns that it captures. A table has up to two while its schema changes.</summary>
/// <param name="Id">The change table's object ID.</param>
/// <param name="Name">The capture instance.</param>
/// <param name="Table">The source table, with the instance's columns.</param>
/// <param name="Start">The change table is complete from this LSN on. The cleanup job raises it.</param>
/// <param name="Columns">The captured columns, without computed ones, for which the change table has only NULL.</param>
internal sealed record CaptureInstance(
    string Id, string Name, SourceTable Table, Lsn Start, IReadOnlyList<CapturedColumn> Columns)
{
    public string ChangeTable => TSql.Name("cdc", Name + "_CT");

    /// <summary>Where the table's next instance takes over; null for the newest.</summary>
    public Lsn? End { get; init; }

    /// <summary>Whether the table is partitioned and allows ALTER TABLE SWITCH, which CDC does not capture.</summary>
    public bool CanSwitchPartitions { get; init; }

    /// <summary>The source table's object ID.</summary>
    public string TableId { get; init; } = "";

    /// <summary>Whether an index has the rows in the order of the key, so that a range of keys needs no sort.</summary>
    public bool HasKeyOrder { get; init; }

    /// <summary>Whether an enabled security policy filters the table's rows. The change table has all of them.
    /// </summary>
    public bool HasRowPolicy { get; init; }

    /// <summary>The columns for which the user's queries of the table return a dynamic data mask.</summary>
    public IReadOnlyList<string> Masked { get; init; } = [];
}

/// <summary>A column of a change table.</summary>
/// <param name="Name">Its name when the capture instance was created.</param>
/// <param name="Type">The system type, in lower case.</param>
/// <param name="Ordinal">Its bit in __$update_mask, from 1.</param>
internal sealed record CapturedColumn(string Name, string Type, int Ordinal)
{
    /// <summary>Its name in the source table now; null if it was dropped there.</summary>
    public string? SourceName { get; init; }

    /// <summary>Its ID in the source table, which no rename changes and no later column gets.</summary>
    public int Id { get; init; }

    /// <summary>The length in bytes; -1 for max.</summary>
    public int Bytes { get; init; }

    public int Precision { get; init; }

    public int Scale { get; init; }

    public bool NotNull { get; init; }

    /// <summary>The default as the catalog prints it.</summary>
    public string? Default { get; init; }

    public string? Collation { get; init; }

    /// <summary>That of its collation.</summary>
    public string? CodePage { get; init; }

    /// <summary>The length in characters or bytes; null for a type without one, and for max.</summary>
    public int? Length => Bytes < 0 ? null : Type switch
    {
        "char" or "varchar" or "binary" or "varbinary" => Bytes,
        "nchar" or "nvarchar" => Bytes / 2,
        _ => null,
    };

    /// <summary>Whether the old row of a change never has the value.</summary>
    public bool IsLegacyLob => Type is "text" or "ntext" or "image";

    /// <summary>Whether the old row of an update may have NULL in place of a value that did not change.</summary>
    public bool IsLob => IsLegacyLob || Bytes < 0;

    /// <summary>The expression that selects the column under a name. The driver cannot read the CLR types.</summary>
    public string Selected(string name) => Type switch
    {
        "geometry" or "geography" or "hierarchyid" or "assembly" => $"CAST({TSql.Name(name)} AS varbinary(max))",
        "sql_variant" => VariantText(TSql.Name(name)),
        _ => TSql.Name(name),
    };

    /// <summary>
    /// A value of <see cref="ResultText"/> as a literal of the column's own type and collation. In another type it
    /// could compare differently from how the column sorts.
    /// </summary>
    public string Literal(string text) => Type switch
    {
        "binary" or "varbinary" or "timestamp" => TSql.Binary(text),
        "hierarchyid" => $"CAST({TSql.Binary(text)} AS hierarchyid)",
        "char" or "varchar" when Collation?.All(c => char.IsAsciiLetterOrDigit(c) || c == '_') == true =>
            $"CAST(({TSql.Text(text)}) COLLATE {Collation} AS varchar(8000))",
        "char" or "varchar" or "nchar" or "nvarchar" => $"({TSql.Text(text)})",
        "date" or "datetime" or "smalldatetime" => $"CAST(CAST({TSql.Text(text)} AS datetime2) AS {Type})",
        "decimal" or "numeric" =>
            string.Create(CultureInfo.InvariantCulture, $"CAST({TSql.Text(text)} AS decimal({Precision}, {Scale}))"),
        _ => $"CAST({TSql.Text(text)} AS {TSql.Name(Type)})",
    };

    /// <summary>
    /// A plain cast keeps six digits of a float, two decimals of money, the minutes of a datetime and 4,000 characters,
    /// and takes bytes for text.
    /// </summary>
    private static string VariantText(string column)
    {
        var type = $"CAST(SQL_VARIANT_PROPERTY({column}, 'BaseType') AS nvarchar(128))";
        return $"CASE WHEN {type} IN ('float', 'real') THEN {Text("float", 3)} "
            + $"WHEN {type} IN ('money', 'smallmoney') THEN {Text("money", 2)} "
            + $"WHEN {type} IN ('datetime', 'smalldatetime') THEN {Text("datetime", 121)} "
            + $"WHEN {type} IN ('binary', 'varbinary') THEN {Text("varbinary(8000)", 1)} "
            + $"WHEN {type} IN ('char', 'varchar') AND DATALENGTH({column}) > 4000 THEN {Text("varchar(8000)", 0)} "
            + $"ELSE CAST({column} AS nvarchar(4000)) END";

        string Text(string baseType, int style) => $"CONVERT(nvarchar(max), CAST({column} AS {baseType}), {style})";
    }
}
