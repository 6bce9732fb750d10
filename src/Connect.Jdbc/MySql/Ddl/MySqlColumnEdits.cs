using System.Text.RegularExpressions;
using Millrace.Schemas.Tables;

namespace Millrace.Connect.Jdbc.MySql.Ddl;

/// <summary>Recognizes the forms of ALTER TABLE whose whole effect is known without the catalog. Pure.</summary>
internal static partial class MySqlColumnEdits
{
    private const RegexOptions Options =
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    private const string Name = @"(\w+|`\w+`)";
    private const string Text = @"('[^'\\]*')+";
    private const string Size = $@"\s*([0-9]+|{Text})\s*";
    private const string Column = $@"(COLUMN\s+)?{Name}\s+(?!SERIAL\b)\w+(\s*\({Size}(,{Size})*\))?";
    private const string Detail = $@"UNSIGNED|(NOT\s+)?NULL|COMMENT\s+{Text}|FIRST|AFTER\s+{Name}";
    private const string Added = $@"(?<added>ADD)\s+{Column}(\s+({Detail}|DEFAULT\s+(b?{Text}|[-.\w]+)))*";
    private const string Comments = @"\A(\s|-- [^\n]*\n|/\*\s[^*]*\*/)*";
    private const string Start = $@"{Comments}ALTER\s+TABLE\s+{Name}\s+";
    private const string Indexed = $@"\s*{Name}\s*";

    /// <summary>Whether it only adds a plain index, or columns whose defaults are the old rows' values.</summary>
    public static bool OnlyExtends(Migration migration) => AddedIndex().IsMatch(migration.Statement ?? "")
        || (Additions().Match(migration.Statement ?? "") is { Success: true, Groups: var clauses }
            && clauses["added"].Captures.Count == migration.Added.Count()
            && migration.Added.All(it => it.IsFilled ? it.Fill is not null : !it.NotNull));

    /// <summary>The column whose default the statement drops; null if it does anything else.</summary>
    public static ColumnDefinition? DroppedDefaultOf(Migration migration)
    {
        var name = DroppedDefault().Match(migration.Statement ?? "").Groups["column"].Value.Trim('`');
        return migration.Table.Columns.FirstOrDefault(it => it.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
    }

    [GeneratedRegex($@"{Start}(?>{Added}\s*(,\s*|;?\s*\z))+\z", Options)]
    private static partial Regex Additions();

    [GeneratedRegex($@"({Comments}CREATE\s+INDEX\s+{Name}\s+ON\s+{Name}"
        + $@"|{Start}ADD\s+(INDEX|KEY)\s+{Name})\s*\({Indexed}(,{Indexed})*\)[\s;]*\z", Options)]
    private static partial Regex AddedIndex();

    [GeneratedRegex($@"{Start}ALTER\s+(COLUMN\s+)?(?<column>{Name})\s+DROP\s+DEFAULT[\s;]*\z", Options)]
    private static partial Regex DroppedDefault();
}
