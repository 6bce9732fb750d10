using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Config;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Control;

/// <summary>Checks the pseudonyms, the allow list and the locks of a sink that is not stored yet.</summary>
/// <param name="stored">The options that the pipeline has so far.</param>
internal sealed class PseudonymPlan(
    SourceScheme source, ConnectorConfig capture, ConnectorConfig sink, PipelineOptions stored)
{
    private const string Impossible = "pseudonym_not_possible";

    private readonly PseudonymRules _before = new(stored), _after = PseudonymRules.Of(sink.Given);

    /// <summary>A stop may name a column of the log, which the source has renamed or dropped since.</summary>
    public bool IsStopped { get; init; }

    private bool ChangesKey => _before.NeedsKey && _before.Options.PseudonymKey != _after.Options.PseudonymKey;

    public bool Changes(SurveyedTable table) =>
        !(_before.IsEmpty && _after.IsEmpty) && (table.IsCollection
            ? ChangesKey || !FieldRules.AreAlike(_before.Options, _after.Options, table.Names.FullName)
            : table.Columns.Any(it => Changes(table.Names.FullName, it.Name)));

    /// <summary>A target whose pipeline was lost with its server must not lose its rules by an oversight.</summary>
    public IEnumerable<Finding> CheckLost(Checkpoint? checkpoint)
    {
        if (checkpoint is null || Core.TargetState.Parse(checkpoint.State).Pseudonyms is not { } written)
            yield break;
        var lost = written.Rules.Except(_after.Options.Pseudonym).Select(it => $"--pseudonym '{it}'")
            .Concat(written.Allowed.Except(_after.Options.AllowColumns).Select(it => $"--allow-columns '{it}'"));
        if (string.Join(' ', lost) is [_, ..] options)
            yield return new Finding(Impossible,
                "the target was written with further rules, without which it would get clear values", $"add {options}");
        if (written.Key is { } key && _after is { NeedsKey: true, Options.PseudonymKey: null })
            yield return new Finding(Impossible, $"the target's pseudonyms were made with {key}, which this pipeline "
                + "lacks", key == PseudonymKey.Own ? PseudonymKey.Recover : $"add --pseudonym-key '{key}'");
    }

    /// <summary>A plan's line about the withheld columns that the change publishes.</summary>
    public IEnumerable<string> Publications(List<SurveyedTable> tables)
    {
        var names = ColumnsWhere(tables, (table, it) => _before.Withholds(table, it) && !_after.Hides(table, it));
        if (names.Count > 0)
            yield return $"this publishes the clear values of {NameList.Of(names)}, also those of existing rows";
    }

    /// <param name="written">The tables that the target has already.</param>
    /// <exception cref="ConnectorException">The key or a row filter does not fit the rules.</exception>
    public List<Finding> Check(List<SurveyedTable> tables, IEnumerable<SurveyedTable> written)
    {
        var rules = new TableRules(source, sink.Given);
        List<Finding> found = [.. CheckNames(tables), .. CheckLocks(tables)];
        foreach (var table in written.Where(Changes).Where(ReplacesValues).Select(it => it.Names.FullName))
            found.Add(rules.ModeOf(table) is null ? OfEarlierValues(table) : new Finding(Impossible,
                $"table {table} has a mode or is shared, so it could keep the values of its former rules",
                "leave the table out with --exclude, "
                + (rules.SharesTables ? "delete this source's rows" : "drop it")
                + " in the target, and then give --include with the rules"));
        if (!_after.NeedsKey && _after.Options.PseudonymKey != _before.Options.PseudonymKey)
            found.Add(Hint(IdleOptions.Code, "no rule uses --pseudonym-key", "give a --pseudonym with hmac"));
        if (_after.IsEmpty)
            return found;
        _ = PseudonymKey.Of(_after, sink.Given);
        foreach (var table in tables.Where(Changes).Union(tables.Except(written)).Where(it => it.Obstacle is null))
            _ = rules.ConditionOf(_after.Apply(table.Published));
        found.AddRange(tables.Where(it => it is { Obstacle: null, IsCollection: false })
            .SelectMany(it => _after.ObstaclesOf(it.Published))
            .Select(problem => new Finding(Impossible, problem, PseudonymLimits.Fix)));
        var excluded = _after.Decided is null ? ColumnsWhere(tables, _after.Excludes) : [];
        if (excluded.Count > 0)
            found.Add(Hint("columns_excluded", $"--allow-columns excludes {NameList.Of(excluded)}", "none is needed"));
        if (_after.NeedsKey && !_before.NeedsKey && _after.Options.PseudonymKey is null)
            found.Add(Hint("pseudonym_key_kept", "Millrace keeps the key of the pseudonyms with the pipeline, so no "
                + "other pipeline can make the same ones", "none is needed. To use your own, give --pseudonym-key"));
        if (capture[JournalProperties.WritesTopics])
            found.Add(Hint("column_in_topics", "only the target has the rules, so the tables' topics have clear values",
                "give --no-topics, or restrict who may read the topics"));
        else if (capture[JournalProperties.Streams].FirstOrDefault(it => it != sink.Name) is { } stream)
            found.Add(Hint("column_in_topics",
                $"only the target has the rules, so the topics of stream {stream} may have clear values",
                "hide the columns in that stream too, or restrict who may read its topics"));
        return found;
    }

    private static List<string> ColumnsWhere(List<SurveyedTable> tables, Func<string, string, bool> selects) =>
    [
        .. from table in tables
           from column in table.Columns
           where selects(table.Names.FullName, column.Name)
           select $"{table.Listed}.{column.Name}",
    ];

    private static Finding Hint(string code, string problem, string fix) =>
        new(code, problem, fix) { Severity = Severity.Hint };

    private static Finding OfEarlierValues(string table) => Hint(Core.WrittenPseudonyms.EarlierValues,
        $"the target has the earlier values of {table} until it is copied again. Rows and columns that the target "
        + "keeps, its old snapshots and its backups have them even then", "to be certain, copy to an empty target");

    /// <summary>The target has no earlier value of a column that was withheld.</summary>
    private bool ReplacesValues(SurveyedTable table) => table.IsCollection
        || ColumnsWhere([table], (name, column) => Changes(name, column) && !_before.Withholds(name, column)).Count > 0;

    private bool Changes(string table, string column) =>
        _before.ActionOf(table, column) != _after.ActionOf(table, column)
        || (ChangesKey && _after.RuleOf(table, column) is { NeedsKey: true });

    private IEnumerable<Finding> CheckNames(List<SurveyedTable> tables)
    {
        var columns = tables.SelectMany(table => table.Columns, (table, column) => $"{table.Listed}.{column.Name}");
        foreach (var name in NamesOf(_after.Options).Except(NamesOf(_before.Options)))
        {
            var pattern = PseudonymRules.PatternOf(name);
            if (source.HasDocuments || columns.Any(column => pattern.IsMatch(column)))
                continue;
            var unknown = new Finding(Impossible, $"'{name}' matches no column of the copied tables",
                "correct it in --pseudonym, --allow-columns or --lock");
            yield return IsStopped ? unknown with { Severity = Severity.Hint } : unknown;
        }

        static IEnumerable<string> NamesOf(PipelineOptions options) =>
            PseudonymOptions.ColumnsOf(options).Concat(options.AllowColumns).Concat(options.Lock);
    }

    /// <summary>The stored locks count too, so that one change cannot remove both a rule and its lock.</summary>
    private IEnumerable<Finding> CheckLocks(List<SurveyedTable> tables)
    {
        var selection = new TableSelection(capture);
        var (before, after) = (_before.Options, _after.Options);
        var hidden = before.Mask.Concat(before.ExcludeColumns).Select(PseudonymRules.PatternOf).ToList();
        var columns = tables.SelectMany(table => table.Columns, (table, column) => (Table: table, column.Name));
        foreach (var locked in before.Lock.Union(after.Lock))
        {
            var pattern = PseudonymRules.PatternOf(locked);
            foreach (var (own, column) in columns.Where(it => pattern.IsMatch($"{it.Table.Listed}.{it.Name}")))
            {
                if (selection.Masks(own.Listed, column) || selection.Omits(own.Listed, column))
                    continue;
                var (table, name) = (own.Names.FullName, $"{own.Listed}.{column}");
                var losesRule = hidden.Exists(it => it.IsMatch(name))
                    || (_before.Hides(table, column) && Changes(table, column));
                if (losesRule && before.Lock.Contains(locked))
                    yield return new Finding("rule_locked", $"the rule of {name} is locked, and this would change it",
                        $"keep the rule, or first give --unlock {locked} in a change of its own");
                else if (!_after.Hides(table, column) && after.Lock.Contains(locked))
                    yield return new Finding("rule_locked", $"{name} is locked, but would be published in clear",
                        "hide it with --pseudonym, --mask or --exclude-columns, or remove its lock");
            }
        }
    }
}
