using Millrace.Connect.MySql.Types;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.MySql.Streaming;

/// <summary>
/// Finds the changes of a column that a strict session refuses unless each value stays as it is. Each new type also
/// holds all old values in events, and so in a target. Pure.
/// </summary>
internal static class StrictConversions
{
    /// <summary>Types of one kind, from the smallest to the largest.</summary>
    private static readonly string[][] Sizes =
    [
        ["tinyint", "smallint", "mediumint", "int", "bigint"],
        ["tinytext", "text", "mediumtext", "longtext"],
        ["tinyblob", "blob", "mediumblob", "longblob"],
    ];

    public static bool KeepValues(DeclaredColumn old, DeclaredColumn now, bool isKey)
    {
        var keepsCharacters = old.Charset == now.Charset
            || (old.Charset, now.Charset) is ("ascii" or "latin1" or "utf8mb3", "utf8mb4");
        return keepsCharacters && (old.AutoIncrement || !now.AutoIncrement) && KeepsType(old, now, isKey);
    }

    private static bool KeepsType(DeclaredColumn old, DeclaredColumn now, bool isKey)
    {
        var (before, after) = (DdlMigrations.TypeOf(old), DdlMigrations.TypeOf(now));
        var isAsLarge = Array.Exists(
            Sizes, kind => kind.Contains(old.Type) && Array.IndexOf(kind, now.Type) >= Array.IndexOf(kind, old.Type));
        return ColumnTypes.KeepsValues(before, after) || (old.Type, now.Type) switch
        {
            // The server converts an enum's values by their labels.
            ("enum", "enum") => !old.Labels.Except(now.Labels).Any(),
            ("decimal", "decimal") or ("datetime", "datetime") => ColumnTypes.FitsInto(before, after, isKey),
            _ => isAsLarge && (now.Unsigned || !old.Unsigned),
        };
    }
}
