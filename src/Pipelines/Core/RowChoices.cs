using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Millrace.Connect;
using Millrace.Pipelines.Rules.Casts.Syntax;

namespace Millrace.Pipelines.Core;

/// <summary>A definition's --tables and --exclude.</summary>
/// <param name="Tables">Empty for all.</param>
internal sealed record TableLists(IReadOnlyList<string> Tables, IReadOnlyList<string> Excluded);

/// <summary>The parts of a definition that decide which rows a copy writes, and where. Pure.</summary>
internal sealed partial record RowChoices(
    TableLists Lists, ImmutableDictionary<string, TableRule> Rules, IReadOnlyList<string> Casts)
{
    private static readonly RowChoices Defaults = new(new([], []), [], []);

    /// <summary>Null for a state that has no lists.</summary>
    public static RowChoices? Of(TargetState state) =>
        state.Lists is { } lists ? new(lists, state.Rules, state.Casts ?? []) : null;

    /// <summary>Reports store it, so its text must not change.</summary>
    public string Digest()
    {
        var text = string.Join(' ', OptionsAfter(Defaults).Select(it => $"{it.Name} {Quoted(it.Value ?? "")}"));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 16);
    }

    /// <summary>The options with which 'pipeline alter' turns earlier choices into these; empty if they are equal.
    /// </summary>
    public List<CommandOption> OptionsAfter(RowChoices earlier)
    {
        var options = new List<CommandOption>();
        if (!Lists.Tables.ToHashSet().SetEquals(earlier.Lists.Tables))
            AddList("--tables", Lists.Tables.DefaultIfEmpty("*"));
        AddList("--exclude", Lists.Excluded.Except(earlier.Lists.Excluded));
        AddList("--include", earlier.Lists.Excluded.Except(Lists.Excluded));
        foreach (var table in Rules.Keys.Union(earlier.Rules.Keys).Order(StringComparer.Ordinal))
        {
            var (before, now) = (earlier.Rules.GetValueOrDefault(table), Rules.GetValueOrDefault(table));
            if (before?.Where != now?.Where)
                Add("--where", $"{table}:{now?.Where}");
            if (before?.Name != now?.Name)
                AddList("--rename", [$"{table}={now?.Name}"]);
            if (before?.Mode != now?.Mode)
                AddList("--mode", [$"{table}={now?.Mode}"]);
        }

        foreach (var rule in Casts.SequenceEqual(earlier.Casts) ? [] : Casts.Prepend(CastRules.None))
            Add("--cast", rule);
        return options;

        void Add(string option, string value) => options.Add(new(option, value));

        void AddList(string option, IEnumerable<string> names)
        {
            var items = names.Order(StringComparer.Ordinal)
                .Select(name => name.Replace(",", @"\,", StringComparison.Ordinal));
            if (string.Join(',', items) is { Length: > 0 } list)
                Add(option, list);
        }
    }

    private static string Quoted(string value) =>
        PlainWord().IsMatch(value) ? value : $"\"{SpecialInQuotes().Replace(value, @"\$0")}\"";

    [GeneratedRegex(@"\A[\w.,:=-]+\z")]
    private static partial Regex PlainWord();

    [GeneratedRegex(@"[""\\$`]")]
    private static partial Regex SpecialInQuotes();
}
