using System.Text.RegularExpressions;
using Millrace.Integration.Pairs.Rules;
using Millrace.Integration.Pairs.Shop;

namespace Millrace.Integration.Pairs.Judging;

/// <summary>Searches a text for the values that hidden columns have ever had. Pure.</summary>
internal static partial class HiddenValues
{
    /// <summary>Returns a value that a mask or an exclusion keeps out of every topic, or null.</summary>
    public static string? FindInTopic(RuleSet rules, string text) =>
        Find(rules, table => table.Masked.Concat(table.Excluded), text);

    /// <summary>Returns a value that any rule keeps out of the target, or null.</summary>
    public static string? FindInTarget(RuleSet rules, string text) => Find(
        rules, it => it.Table.Fields.Except(it.Copied).Concat(it.Masked).Concat(it.Pseudonyms.Keys), text);

    /// <summary>Whether the same search finds a value that no rule hides, which proves that it can find one.</summary>
    public static bool FindsClearValue(RuleSet rules, string text) =>
        Find(rules, table => [table.Table["title"]], text) is not null;

    private static string? Find(RuleSet rules, Func<TableRules, IEnumerable<Field>> hidden, string text)
    {
        var found =
            from table in rules.Tables
            from field in hidden(table)
            from value in table.Table.Samples.SelectMany(sample => sample.Rows).Select(row => row[field]).Distinct()
            from part in PartsOf(field, value ?? "")
            where text.Contains(part, StringComparison.Ordinal)
            select $"{part} of {table.Table.Name}.{field.Name}";
        return found.FirstOrDefault();
    }

    /// <summary>The random digits of a value, which occur nowhere by chance. A number or a time has none.</summary>
    private static IEnumerable<string> PartsOf(Field field, string value) => field.Kind switch
    {
        ValueKind.Json => HiddenMember().Matches(value).Select(match => match.Value),
        ValueKind.Text or ValueKind.Uuid => RandomDigits().Matches(value).Take(1).Select(match => match.Value),
        _ => [],
    };

    [GeneratedRegex(EverydayFields.HiddenMember + "[-0-9a-f]+")]
    private static partial Regex HiddenMember();

    [GeneratedRegex("[0-9a-fA-F]{12,16}")]
    private static partial Regex RandomDigits();
}
