using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Released;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Rules.Pseudonyms;

/// <summary>Compares a session's rules with those that its target was written with.</summary>
internal sealed class PseudonymChange(
    PseudonymRules rules, ICopySource source, TableRules tableRules, TargetContext context)
{
    /// <summary>Gives the topic that a stream's table has, which it keeps when it is renamed.</summary>
    public required Func<string, string?> TopicOf { get; init; }

    private OwnTopics? Stream => OwnTopics.Of(context.Config.Name, context.Config.Given, context.Capture.Given);

    /// <summary>Returns a state with the rules, in which each table whose rules have changed needs a copy.</summary>
    /// <exception cref="ConnectorException">The same reference now leads to another key.</exception>
    public async Task<TargetState> OrderAsync(TargetState state, CancellationToken cancellation)
    {
        var old = state.Pseudonyms ?? new WrittenPseudonyms([], []);
        var now = Written();
        var hasOtherKey = old.KeyCheck != now.KeyCheck;
        if (hasOtherKey && old.Key is not null && now.Key == PseudonymKey.Own)
            throw new ConnectorException($"the target's pseudonyms were not made with {now.Key} for this pipeline",
                old.Key == now.Key ? PseudonymKey.Recover : $"give --pseudonym-key '{old.Key}'")
            { Code = PseudonymKey.Changed };
        if (hasOtherKey && old.Key == now.Key)
            throw new ConnectorException($"{now.Key} has another key than the target's pseudonyms were made with",
                "restore the key. To replace all pseudonyms, give --pseudonym-key with another reference")
            { Code = PseudonymKey.Changed };

        state = state with { Pseudonyms = rules.IsEmpty ? null : now };
        var isSame = !hasOtherKey && old.Rules.SequenceEqual(now.Rules) && old.Allowed.SequenceEqual(now.Allowed)
            && PseudonymOptions.AreSame(old.Decided, now.Decided);
        if (isSame || state.Tables.IsEmpty)
            return state;

        var before = new PseudonymRules(new PipelineRequest { Pseudonym = old.Rules, AllowColumns = old.Allowed })
        {
            Decided = old.Decided,
            Qualifier = rules.Qualifier,
        };
        var present = (await source.DescribeAsync(cancellation)).Select(it => it.Creation?.Table)
            .OfType<TableDefinition>().ToList();

        // The source may have renamed a hidden column since the target's position.
        var definitions = present.Concat(old.Tables ?? []).ToLookup(table => table.FullName);
        var names = present.Select(table => table.FullName).ToHashSet();
        var copied = new List<string>();
        foreach (var (table, progress) in state.Tables.Where(it => it.Value.Phase != TablePhase.Deselected))
        {
            var changed = definitions[table].SelectMany(it => it.Columns).Where(it => Changes(table, it.Name)).ToList();
            var changesFields = context.Source?.HasDocuments == true
                && (hasOtherKey || !FieldRules.AreAlike(before.Options, rules.Options, table));
            if (context.Source?.HasDocuments == true ? changesFields : changed.Count > 0 || !names.Contains(table))
                copied.Add(table);
            var hidesMore = (changesFields && !rules.IsEmpty)
                || changed.Exists(it => rules.Hides(table, it.Name) && !before.Withholds(table, it.Name));
            if (hidesMore && Stream is { } own && progress.Names is { Topic: var topic })
                ReportTopic(table, TopicOf(table) ?? own.Rename(topic), own.Migrations);
            else if (progress.IsOwned && hidesMore && KeepsRows(table))
                Report(table);
        }
        return copied.Count == 0 ? state : state.Order(copied, CopyReasons.PseudonymsChanged);

        bool Changes(string table, string column) =>
            before.ActionOf(table, column) != rules.ActionOf(table, column)
            || (hasOtherKey && rules.RuleOf(table, column) is { NeedsKey: true });
    }

    private WrittenPseudonyms Written() => new(rules.Options.Pseudonym, rules.Options.AllowColumns)
    {
        Key = rules.NeedsKey ? rules.Options.PseudonymKey ?? PseudonymKey.Own : null,
        KeyCheck = rules.NeedsKey ? PseudonymKey.Of(rules, context.Config.Given).Check : null,
        Decided = rules.Decided,
    };

    private bool KeepsRows(string table)
    {
        var listed = context.Source?.ListedNameOf(context.Capture, table) ?? table;
        return context.Deletions.SkipsDeletes || context.Kept.Of(table)?.HasRows == true
            || tableRules.ModeOf(table) is not null || SnapshotLimits.Find(context.Capture, table, listed) is not null;
    }

    private void Report(string table) => context.Found(Finding.Wrong(WrittenPseudonyms.EarlierValues, table,
        $"the target keeps rows of {table} that no copy replaces, with their values from before the present rules",
        "delete those rows in the target, and run " + Accept(table)));

    private void ReportTopic(string table, string topic, string migrations) => context.Found(Finding.Wrong(
        WrittenPseudonyms.EarlierValues, table, $"the topic of {table} keeps its events from before the present rules",
        $"once the table is copied, run 'millrace topic delete {topic} --force', which is then written again. "
        + $"If topic {migrations} has a default of such a column, delete it too, and resync all tables. Then run "
        + Accept(table)));

    private Remedy Accept(string table) =>
        Remedy.Alter(context.Config.Name, "--accept", $"{WrittenPseudonyms.EarlierValues}:{table}");
}
