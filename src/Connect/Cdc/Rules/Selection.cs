using System.Security.Cryptography;
using System.Text;
using Millrace.Base.Config;
using Millrace.Connect.Config;

namespace Millrace.Connect.Cdc.Rules;

/// <summary>
/// The properties that decide which tables and values a journal has. They are stored with its position, so that a start
/// finds the tables that other properties add, remove or change. Immutable.
/// </summary>
internal sealed class Selection(ConnectorConfig config, IReadOnlyDictionary<string, string>? stored)
{
    private const string ColumnFamily = "column.";
    private const string FieldList = "field.exclude.list";
    private const string SaltedRule = "column.mask.hash.";

    private static readonly string[] TableLists =
    [
        "database.include.list", "database.exclude.list", "schema.include.list", "schema.exclude.list",
        "table.include.list", "table.exclude.list", "collection.include.list", "collection.exclude.list",
        "signal.data.collection", "database.names",
    ];

    /// <summary>What to store now. Targets keep a copy of it, so it has no salt.</summary>
    public Dictionary<string, string> Current { get; } = config.All
        .Where(it => TableLists.Contains(it.Key) || it.Key == FieldList || IsColumnRule(it.Key))
        .OrderBy(it => it.Key, StringComparer.Ordinal).ToDictionary(it => WithoutSalt(it.Key), it => it.Value);

    /// <summary>The configuration with the stored lists of tables; null if they are the same or unknown.</summary>
    public ConnectorConfig? Former =>
        stored?.Where(it => TableLists.Contains(it.Key) && it.Value != Current.GetValueOrDefault(it.Key)).ToList()
            is [_, ..] other ? config.With(other.UnionBy(config.All, it => it.Key).ToDictionary()) : null;

    /// <summary>A plain connector stores no column rules, so none counts as changed after it.</summary>
    private List<(Predicate<string> Before, Predicate<string> Now)> ChangedRules => field ??=
        stored is null || !stored.Keys.Any(IsColumnRule) ? [] :
        [
            .. from key in stored.Keys.Union(Current.Keys).Where(IsColumnRule)
               where stored.GetValueOrDefault(key, "") != Current.GetValueOrDefault(key, "")
               select (RuleOf(key, stored), RuleOf(key, Current)),
        ];

    /// <summary>Whether the table's rows are written otherwise than before.</summary>
    public bool Changes(IRuleTable table, IEnumerable<string> columns) => ChangesFields(table)
        || ChangedRules.Exists(rule => columns.Select(column => RuleColumn.Of(table, column).Names.ToList())
            .Any(names => names.Exists(rule.Before) != names.Exists(rule.Now)));

    /// <summary>Whether each changed rule now selects the same columns under their former and new names.</summary>
    public bool TreatsAlike(IRuleTable former, IRuleTable table, IEnumerable<(string Old, string New)> columns) =>
        ChangedRules.TrueForAll(rule => columns.All(column =>
            RuleColumn.Of(former, column.Old).Names.Any(name => rule.Now(name))
            == RuleColumn.Of(table, column.New).Names.Any(name => rule.Now(name))));

    private static bool IsColumnRule(string key) => key.StartsWith(ColumnFamily, StringComparison.Ordinal)
        && key != CaptureProperties.ColumnPropagateSourceType.Name;

    private static string WithoutSalt(string key) => !key.StartsWith(SaltedRule, StringComparison.Ordinal) ? key
        : SaltedRule + Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(key)));

    private static Predicate<string> RuleOf(string key, IReadOnlyDictionary<string, string> properties)
    {
        var patterns = ConnectorConfig.Regexes(key, properties.GetValueOrDefault(key, ""));
        var selectsAll = patterns.Count == 0 && key == CaptureProperties.ColumnIncludeList.Name;
        return name => selectsAll || patterns.Any(pattern => pattern.IsMatch(name));
    }

    /// <summary>Documents have no columns. Their list has items database.collection.field, with wildcards.</summary>
    private bool ChangesFields(IRuleTable table)
    {
        if (stored is null || !stored.ContainsKey(FieldList))
            return false;
        return ChangedItems(FieldList).Any(item => item.Contains('*', StringComparison.Ordinal)
                || item.StartsWith($"{table.FullName}.", StringComparison.OrdinalIgnoreCase))
            || Current.Keys.Where(IsColumnRule).SelectMany(ChangedItems)
                .Any(expression => FieldPaths.MayConcern(expression, table.FullName));

        HashSet<string> ChangedItems(string list)
        {
            var changed = ConfigText.Items(stored.GetValueOrDefault(list, "")).ToHashSet();
            changed.SymmetricExceptWith(ConfigText.Items(Current.GetValueOrDefault(list, "")));
            return changed;
        }
    }
}
