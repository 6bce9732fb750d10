using System.Globalization;
using System.Text.RegularExpressions;

namespace Millrace.Schemas.Tables;

/// <summary>Compares types as the catalogs of PostgreSQL and MySQL print them.</summary>
internal static partial class ColumnTypes
{
    /// <summary>Holds each of MySQL's signed and unsigned integers.</summary>
    private const string AnyInteger = "decimal(20,0)";

    private static readonly string[] Integers = ["tinyint", "smallint", "mediumint", "int", "integer", "bigint"];
    private static readonly string[] Texts = ["varchar", "character varying", "text", "mediumtext", "longtext"];

    /// <summary>Whether a column that changes its type without an expression keeps every value, or refuses the change.
    /// False if that is not certain.</summary>
    public static bool KeepsValues(string before, string after)
    {
        if (before == after)
            return true;
        if (before.StartsWith("enum(", StringComparison.Ordinal) || before.StartsWith("set(", StringComparison.Ordinal))
            return after.StartsWith(before[..^1] + ",", StringComparison.Ordinal);
        var (old, now) = (Parts(before), Parts(after));
        if (Integers.Contains(old.Name) && Integers.Contains(now.Name))
        {
            var growth = Array.IndexOf(Integers, now.Name) - Array.IndexOf(Integers, old.Name);
            return old.Suffix == now.Suffix ? growth >= 0 : growth > 0 && now.Suffix.Length == 0;
        }
        var isLonger = now.Size is null || now.Size >= old.Size;
        if (Texts.Contains(old.Name) && Texts.Contains(now.Name))
            return isLonger && Array.IndexOf(Texts, now.Name) >= Array.IndexOf(Texts, old.Name);
        return old.Name == now.Name && old.Suffix == now.Suffix && isLonger && old.Scale == now.Scale
            && old.Name is "numeric" or "decimal" or "varbinary" or "char" or "character";
    }

    /// <summary>
    /// Like <see cref="KeepsValues"/>, but it also allows more digits after the point, except in a key: events spell
    /// the same value otherwise then.
    /// </summary>
    public static bool FitsInto(string before, string after, bool isKey)
    {
        if (KeepsValues(before, after))
            return true;
        if (isKey)
            return false;
        if (TimeOf(before) is { } early && TimeOf(after) is { } late)
            return early.Kind == late.Kind && late.Digits >= early.Digits;
        var (old, now) = (Parts(before), Parts(after));
        var hasAllDigits = after == "numeric"
            || (now.Scale >= old.Scale && now.Size - now.Scale >= old.Size - old.Scale);
        return old.Name == now.Name && old.Suffix == now.Suffix && hasAllDigits && old.Name is "numeric" or "decimal";
    }

    /// <summary>
    /// A type that holds the values of a column's earlier type and of its later one, and that events spell like the
    /// later one. Null if there is none.
    /// </summary>
    public static string? Holding(string before, string after, bool isKey)
    {
        if (FitsInto(before, after, isKey))
            return after;
        if (before.StartsWith("enum(", StringComparison.Ordinal) && after.StartsWith("enum(", StringComparison.Ordinal))
            return $"enum({string.Join(',', Label().Matches(before + after).Select(it => it.Value).Distinct())})";
        var signed = Parts(after) switch
        {
            ("tinyint", _, _, " unsigned") => "smallint",
            ("smallint" or "mediumint", _, _, " unsigned") => "int",
            ("int", _, _, " unsigned") => "bigint",
            ("bigint", _, _, " unsigned") => AnyInteger,
            _ => null,
        };
        return signed is not null && (KeepsValues(before, signed) || (signed == AnyInteger && IsInteger(before)))
            ? signed : null;
    }

    public static bool IsInteger(string type) => Integers.Contains(Parts(type).Name);

    public static bool IsText(string type) =>
        Parts(type).Name is var name && (Texts.Contains(name) || name is "char" or "character" or "tinytext");

    /// <summary>Only PostgreSQL names the zone. Its times have six digits by default, and MySQL's have none.</summary>
    private static (string Kind, int Digits)? TimeOf(string type)
    {
        if (Time().Match(type) is not { Success: true, Groups: var parts })
            return null;
        var usual = parts["zone"].Success ? 6 : 0;
        return (parts["name"].Value + parts["zone"].Value, parts["digits"].Value is [var digit] ? digit - '0' : usual);
    }

    private static (string Name, int? Size, int? Scale, string Suffix) Parts(string type)
    {
        var parts = Declaration().Match(type).Groups;
        return (parts["name"].Value, Number(parts["size"]), Number(parts["scale"]), parts["suffix"].Value);

        static int? Number(Group digits) =>
            int.TryParse(digits.ValueSpan, CultureInfo.InvariantCulture, out var number) ? number : null;
    }

    [GeneratedRegex(@"\A(?<name>[a-z]+( varying)?)(\((?<size>\d+)(,(?<scale>\d+))?\))?(?<suffix> unsigned)?\z")]
    private static partial Regex Declaration();

    [GeneratedRegex(@"'([^'\\]|\\.|'')*'")]
    private static partial Regex Label();

    [GeneratedRegex(@"\A(?<name>timestamp|datetime|time)(\((?<digits>[0-9])\))?(?<zone> with(out)? time zone)?\z")]
    private static partial Regex Time();
}
