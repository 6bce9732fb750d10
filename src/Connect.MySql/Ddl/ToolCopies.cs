using System.Text.RegularExpressions;

namespace Millrace.Connect.MySql.Ddl;

/// <summary>
/// Knows the names of the tables that online schema-change tools fill and later discard: gh-ost,
/// pt-online-schema-change and LHM.
/// </summary>
internal static partial class ToolCopies
{
    public static bool IsCopy(TableName name) => Copy().IsMatch(name.Table);

    /// <summary>The tables that this one may be a copy of. A tool may put more than one underscore first.</summary>
    public static IEnumerable<TableName> OriginalsOf(TableName name)
    {
        var original = Copy().Match(name.Table).Groups["table"].Value;
        for (; original.Length > 0; original = original[0] == '_' ? original[1..] : "")
            yield return name with { Table = original };
    }

    /// <summary>Whether a rename puts a filled copy in the place of its table.</summary>
    public static bool IsSwap(TableName from, TableName to) =>
        Copy().Match(from.Table).Groups["new"].Success && OriginalsOf(from).Any(it => it.Table == to.Table);

    [GeneratedRegex(@"^(_(?<table>.+)_(?<new>gho|new)|_(?<table>.+?)(_\d{14})?_(del|old)|(?<new>lhmn)_(?<table>.+)"
        + @"|lhma_(\d+_){0,7}(?<table>.+))$")]
    private static partial Regex Copy();
}
