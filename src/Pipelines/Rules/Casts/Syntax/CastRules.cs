using Millrace.Connect;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Casts.Syntax;

/// <summary>
/// A pipeline's cast rules. A column gets one: a rule for the column before one for its type, a narrower before a
/// wider, a later before an earlier, and the defaults last. Immutable.
/// </summary>
internal sealed class CastRules
{
    public const string Defaults = "defaults", None = "none";
    public const string LostFinding = "cast_lost";

    private const int MaxRules = 500;

    /// <summary>What pgloader does by default, where the usual types do not do it already.</summary>
    private static readonly string[] DefaultRules =
    [
        "type tinyint(1) to boolean using tinyint-to-boolean", "type set to text[]", "type point to point",
        "type linestring to path",
        .. "date datetime timestamp".Split(' ').Select(type => $"type {type} using zero-dates-to-null"),
        .. "char varchar tinytext text mediumtext longtext json".Split(' ')
            .Select(type => $"type {type} using remove-null-characters"),
    ];

    private readonly List<CastRule> _ranked;

    /// <exception cref="ConnectorException">A text is no rule.</exception>
    public CastRules(IReadOnlyList<string> texts)
    {
        Texts = texts;
        var defaults = texts.Contains(Defaults) ? DefaultRules : [];
        _ranked =
        [
            .. texts.Reverse().Select(Parse).Where(rule => rule.Cast is not null).OrderByDescending(rule => rule.Rank),
            .. defaults.Select(text => Parse(text) with { Text = Defaults }),
        ];
    }

    public static Finding NotBetweenProducts { get; } = new("cast_not_possible",
        "--cast needs a target that can convert the source's types, but both servers are one product", "remove --cast");

    public IReadOnlyList<string> Texts { get; }

    /// <summary>Limits the rules to some tables, by their full names; null for all.</summary>
    public Func<string, bool>? AppliesTo { get; init; }

    /// <exception cref="ConnectorException">A text is no rule.</exception>
    public static CastRule Parse(string text) => new CastParser(text).Parse();

    /// <summary>Returns stored rules with those of a request.</summary>
    /// <exception cref="ConnectorException">They are too many.</exception>
    public static List<string> Merge(IReadOnlyList<string> stored, IReadOnlyList<string> given)
    {
        var rules = stored.Select(Parse).ToList();
        foreach (var rule in given.Select(Parse).Where(rule => !rules.Exists(known => known.Text == rule.Text)))
        {
            rules.RemoveAll(known => rule.Text == None || rule.Replaces(known));
            if (rule.Cast is not null || rule.Text == Defaults)
                rules.Add(rule);
            if (rules.Count > MaxRules)
                throw new ConnectorException(
                    $"a pipeline can have {MaxRules} cast rules", "select columns by their type, or with *");
        }
        return rules.ConvertAll(rule => rule.Text);
    }

    /// <summary>The rules of a request that only select, although no stored rule has that selector.</summary>
    public static IEnumerable<Finding> IdleRemovals(IReadOnlyList<string> stored, IReadOnlyList<string> given) =>
        from rule in given.Except([Defaults, None]).Select(Parse)
        where rule.Cast is null && !stored.Select(Parse).Any(rule.Replaces)
        select Idle(rule.Text, "it removes a rule that the pipeline does not have", "add to TYPE or using FUNCTION");

    public CastRule? RuleOf(TableDefinition table, ColumnDefinition column) =>
        AppliesTo?.Invoke(table.FullName) == false ? null : _ranked.Find(rule => rule.Selects(table, column));

    /// <summary>A key keeps its values, because two rows could otherwise become one.</summary>
    public ColumnCast? Of(TableDefinition table, ColumnDefinition column)
    {
        var cast = RuleOf(table, column)?.Cast;
        if (cast is not null && table.Key.Contains(column.Name))
            cast = cast with { Function = CastFunction.None, DropsNotNull = false };
        return cast is null or { Type: null, Function: CastFunction.None, DropsDefault: false, DropsNotNull: false }
            ? null : cast;
    }

    /// <summary>Whether other rules give a table other columns or values.</summary>
    public bool Differ(CastRules others, TableDefinition table) =>
        table.Columns.Any(column => Of(table, column) != others.Of(table, column));

    /// <summary>Gives the columns their casts, and takes away what those drop. It can be repeated.</summary>
    public Migration Apply(Migration migration) => _ranked.Count == 0 ? migration
        : migration with { Before = Apply(migration.Before), After = Apply(migration.After) };

    /// <summary>Warns of each rule that no column gets. A later table may have such a column.</summary>
    public IEnumerable<Finding> WithoutEffect(IEnumerable<TableDefinition> tables)
    {
        var used = tables.SelectMany(table => table.Columns.Select(column => RuleOf(table, column)?.Text));
        return Texts.Except(used).Select(text => Idle($"{text}",
            "no copied column matches it, or another rule comes first", "correct it, unless it is for a later table"));
    }

    /// <summary>Warns of each column that loses its cast, because it or its table gets another name.</summary>
    public IEnumerable<Finding> LostIn(Migration migration)
    {
        if (migration is not { Before: { } before, After: { } after })
            yield break;
        foreach (var (old, now) in migration.Kept.Where(it => migration.RenamesTable || it.Old.Name != it.New.Name))
        {
            if (Of(before, old) is not { } cast || cast == Of(after, now))
                continue;
            yield return new Finding(LostFinding,
                $"column {before.FullName}.{old.Name} has become {after.FullName}.{now.Name}, on which the cast rule "
                + $"\"{RuleOf(before, old)?.Text}\" has no effect",
                "give pipeline alter a --cast for the new name, unless you have done so")
            { Severity = Severity.Hint, Table = after.FullName };
        }
    }

    private static Finding Idle(string rule, string reason, string fix) =>
        new("cast_without_effect", $"the cast rule \"{rule}\" has no effect: {reason}", fix)
        { Severity = Severity.Hint };

    private TableDefinition? Apply(TableDefinition? table) => table is null ? null : table with
    {
        Columns =
        [
            .. table.Columns.Select(column => Of(table, column) is not { } cast ? column : column with
            {
                Cast = cast,
                NotNull = column.NotNull && !cast.DropsNotNull,
                Default = cast.DropsDefault ? null : column.Default,
            }),
        ],
    };
}
