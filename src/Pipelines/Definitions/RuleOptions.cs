using System.Collections.Immutable;
using System.Text;
using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules.Filters.Syntax;

namespace Millrace.Pipelines.Definitions;

/// <summary>Reads a request's --where, --rename, --mode and --move-rules. A wrong one is a ConnectorException.
/// </summary>
internal sealed class RuleOptions(PipelineRequest request)
{
    private const int MaxRules = 500;
    private const int MaxTableLength = 500;
    private const int MaxNameBytes = 63;

    private readonly List<Item> _filters = ItemsOf(request.Where, "--where", ':', "CONDITION");
    private readonly List<Item> _names = ItemsOf(request.Rename, "--rename", '=', "NAME");
    private readonly List<Item> _modes = ItemsOf(request.Mode, "--mode", '=', "MODE");
    private readonly List<Item> _moves = ItemsOf(request.MoveRules, "--move-rules", '=', "TABLE");

    public bool IsEmpty => _filters.Count + _names.Count + _modes.Count + _moves.Count == 0;

    public static RowFilter Parse(string table, string condition)
    {
        try
        {
            return new FilterParser(condition).Parse();
        }
        catch (FilterException wrong)
        {
            throw new ConnectorException(
                $"the row filter of {table} is not valid: {wrong.Message}", FilterParser.Syntax, wrong);
        }
    }

    /// <summary>The checks that need no database.</summary>
    public void Check()
    {
        foreach (var (table, condition) in _filters)
            _ = condition is null ? null : Parse(table, condition);
        if (_names.Find(item => item.Value is { } name && !IsPossible(name)) is { } wrong)
            throw new ConnectorException($"the name that --rename gives to {wrong.Table} is not possible",
                $"use up to {MaxNameBytes} bytes of letters, digits, _ and -, without a schema or millrace_ in front");
        if (_modes.Find(item => item.Value is { } mode && !TableRule.Modes.Contains(mode)) is { } unknown)
            throw new ConnectorException(
                $"the --mode of {unknown.Table} is not known", $"give {string.Join(" or ", TableRule.Modes)}");

        static bool IsPossible(string name) => Encoding.UTF8.GetByteCount(name) <= MaxNameBytes
            && name.All(letter => char.IsLetterOrDigit(letter) || letter is '_' or '-')
            && !name.StartsWith("millrace_", StringComparison.OrdinalIgnoreCase);
    }

    /// <summary>Whether some rules have all that the request asks for.</summary>
    public bool AreMetBy(IEnumerable<TableRule> rules) => _moves.Count == 0
        && _filters.TrueForAll(item => rules.Any(rule => rule.Where == item.Value && Matches(item.Table, rule.Table)))
        && _modes.TrueForAll(item => rules.Any(rule => rule.Mode == item.Value && Matches(item.Table, rule.Table)))
        && _names.TrueForAll(item => rules.Any(rule => rule.Name == item.Value && Matches(item.Table, rule.Table)));

    /// <summary>Warns of the rules that a repeated command does not have.</summary>
    public IEnumerable<Finding> KeptOf(IEnumerable<TableRule> rules) =>
        from rule in rules
        where (rule.Where is not null && !_filters.Exists(item => Matches(item.Table, rule.Table)))
            || (rule.Name is not null && !_names.Exists(item => Matches(item.Table, rule.Table)))
        select new Finding("option_kept", $"the pipeline keeps its --where or --rename for {rule.Table.FullName}",
            "none is needed. To end that, give --where TABLE: or --rename TABLE= to the command pipeline alter")
        { Severity = Severity.Hint };

    /// <summary>Returns the rules with the request's changes. A table that has a rule may be gone.</summary>
    /// <param name="copied">The tables that the pipeline selects.</param>
    public ImmutableDictionary<string, TableRule> Apply(
        ImmutableDictionary<string, TableRule> stored, IEnumerable<JournalTable> copied)
    {
        var tables = copied.UnionBy(stored.Values.Select(rule => rule.Table), table => table.FullName).ToList();
        var rules = stored.ToBuilder();
        foreach (var move in _moves)
        {
            // An interrupted command may have moved them already.
            var to = RuleOf(move.Value ?? "");
            if (rules.ContainsKey(to.Table.FullName) && !rules.Values.Any(rule => Matches(move.Table, rule.Table)))
                continue;
            var from = RuleOf(move.Table);
            if (!rules.Remove(from.Table.FullName))
                throw new ConnectorException($"table {move.Table} has no rules to move", "remove --move-rules");
            rules[to.Table.FullName] =
                to with { Where = to.Where ?? from.Where, Name = to.Name ?? from.Name, Mode = to.Mode ?? from.Mode };
        }

        Set("--where", _filters.ConvertAll(item => RuleOf(item.Table) with { Where = item.Value }));
        Set("--rename", _names.ConvertAll(item => RuleOf(item.Table) with { Name = item.Value }));
        Set("--mode", _modes.ConvertAll(item => RuleOf(item.Table) with { Mode = item.Value }));
        foreach (var (table, rule) in rules)
            RequireSameVersions(stored.GetValueOrDefault(table), rule);
        var wanted = rules.Where(it => it.Value is not { Where: null, Name: null, Mode: null }).ToImmutableDictionary();
        return wanted.Count <= MaxRules ? wanted : throw TooMany();

        TableRule RuleOf(string name)
        {
            var table = Find(name, tables);
            return rules.GetValueOrDefault(table.FullName) ?? new TableRule(table);
        }

        void Set(string option, List<TableRule> changed)
        {
            foreach (var same in changed.GroupBy(rule => rule.Table.FullName))
                rules[same.Key] = same.ToList() is [var only] ? only
                    : throw new ConnectorException($"{option} names table {same.Key} twice", "give one for each table");
        }
    }

    private static void RequireSameVersions(TableRule? old, TableRule now)
    {
        if (old is { Mode: not null } && (old.Mode, old.Name) != (now.Mode, now.Name))
            throw new ConnectorException(
                $"table {old.Table.FullName} keeps its mode {old.Mode} and its name, so that no version is lost",
                "leave the table out with --exclude, and copy it to another name with a second pipeline");
    }

    private static ConnectorException TooMany() =>
        new($"at most {MaxRules} tables can have a row filter or a name", "divide them among several pipelines");

    private static bool Matches(string name, JournalTable table) =>
        name == table.FullName || TableSelection.Selects(name, table);

    private static JournalTable Find(string name, List<JournalTable> tables)
    {
        var pattern = TableSelection.PatternOf(name, TableSelection.TableParts);
        var found = tables.FindAll(table => pattern.IsMatch($"{table.Schema}.{table.Name}")) is [_, ..] whole ? whole
            : tables.FindAll(table => Matches(name, table));
        return tables.Find(table => table.FullName == name) ?? (found is [var only] ? only
            : throw new ConnectorException(
                $"'{name}' matches {(found is [] ? "none" : "several")} of the copied tables",
                $"name one of {NameList.Of((found is [] ? tables : found).Select(table => table.FullName))}"));
    }

    private static List<Item> ItemsOf(IReadOnlyList<string?> given, string option, char separator, string value) =>
        given.Count > MaxRules ? throw TooMany() :
        [
            .. given.Select(text => text?.Split(separator, 2, StringSplitOptions.TrimEntries)
                is [{ Length: > 0 and <= MaxTableLength } table, var rest]
                ? new Item(table, rest.Length == 0 ? null : rest)
                : throw new ConnectorException($"a value of {option} names no table", $"give TABLE{separator}{value}")),
        ];

    /// <param name="Value">Null removes the table's filter or name.</param>
    private sealed record Item(string Table, string? Value);
}
