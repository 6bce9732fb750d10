using System.Text.RegularExpressions;
using Millrace.Streams.Syntax;

namespace Millrace.Streams.Importing;

/// <param name="IsReused">Whether another column has the former name now.</param>
internal sealed record RenamedColumn(string From, string To, bool IsReused);

/// <summary>
/// Compares an imported text with the one that PostgreSQL writes now. That has the present names of tables and columns,
/// which a view here follows without a change of its text. Since version 16 it omits needless qualifiers.
/// </summary>
/// <param name="tables">The present names of the stored text's tables by those in it, both with their schemas.</param>
internal sealed partial class TextComparison(
    SourceText stored, IReadOnlyDictionary<string, string> tables, List<RenamedColumn> columns)
{
    /// <summary>Returns where a present text ends in the stored one; null if that differs from it.</summary>
    /// <param name="at">The first token of the stored text to compare.</param>
    public int? EndOfMatch(int at, SourceText present)
    {
        for (var next = 0; next < present.End;)
        {
            if (!stored.IsName(at) || !present.IsName(next))
            {
                if (stored[at].Kind != present[next].Kind || stored[at++].Text != present[next++].Text)
                    return null;
                continue;
            }
            var isLabelOrType = stored.Is(at - 1, "as", "::");
            var old = ReadName(stored, ref at);
            var now = ReadName(present, ref next);
            var isSame = tables.TryGetValue(string.Join('.', old), out var table) ? table == string.Join('.', now)
                : isLabelOrType || stored.Is(at, "(") ? old.SequenceEqual(now) : IsSameColumn(old, now);
            if (!isSame)
                return null;

            // A view's column keeps its name, so renaming a table's column adds or removes a label.
            if (present.Is(next, "as") && !stored.Is(at, "as") && present[next + 1].Text == old[^1])
                next += 2;
            else if (stored.Is(at, "as") && !present.Is(next, "as") && stored[at + 1].Text == now[^1])
                at += 2;
        }
        return at;
    }

    private static List<string> ReadName(SourceText text, ref int at)
    {
        List<string> parts = [text[at++].Text];
        for (; text.Is(at, ".") && text.IsName(at + 1); at += 2)
            parts.Add(text[at + 1].Text);
        return parts;
    }

    private bool IsSameColumn(List<string> old, List<string> now)
    {
        if (old is [var qualifier, _] && now is [var other, _] && !IsSameAlias(qualifier, other))
            return false;
        if (old[^1] == now[^1])
            return !columns.Exists(it => it.From == old[^1] && it.IsReused);
        return columns.Exists(it => it.From == old[^1] && it.To == now[^1])
            || (old is [var alias] && now is [var renamed] && IsSameAlias(alias, renamed));
    }

    /// <summary>A table's name is its alias, with a number from its second use on.</summary>
    private bool IsSameAlias(string old, string now) => old == now || tables.Any(table =>
        new[] { "", AliasNumber().Match(old).Value }.Any(number =>
            old == table.Key.Split('.')[^1] + number && now == table.Value.Split('.')[^1] + number));

    [GeneratedRegex("_[0-9]+$")]
    private static partial Regex AliasNumber();
}
