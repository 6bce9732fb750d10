using Millrace.Connect;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Rules.Pseudonyms;
using Millrace.Schemas.Tables;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Reports the copied columns that the source links to a mask, an exclusion or a pseudonym. It changes nothing.
/// </summary>
internal sealed class LeakSurvey(SourceSurvey survey, PseudonymRules pseudonyms)
{
    public const string Code = "hidden_values_shown";

    /// <summary>Whether a column that is certain to have hidden values is an error.</summary>
    public bool Refuses { get; init; }

    /// <summary>The name in the fixes' commands; null if the fixes name options for the running command.</summary>
    public string? Pipeline { get; init; }

    /// <summary>Returns one finding for each table, unless the user has accepted it.</summary>
    /// <param name="tables">The selected tables.</param>
    public async Task<List<Finding>> CheckAsync(
        List<SurveyedTable> tables, IReadOnlyList<string> accepted, CancellationToken cancellation)
    {
        if (!survey.Selection.HidesColumns && pseudonyms.IsEmpty)
            return [];
        var copied = tables.Where(it => it.Whole.Creation is not null).ToDictionary(it => it.Names.FullName);
        var search = new LeakSearch((table, column) => copied.GetValueOrDefault(table.FullName) is { } own
            ? own.Published.Creation?.Table.Find(column) is not { IsMasked: false }
                || pseudonyms.Hides(table.FullName, column)
            : HasRule(table.FullName, column));
        var leaks = search.Linked(await WithParentsAsync(tables, cancellation))
            .Where(leak => copied.ContainsKey(leak.Table.FullName));
        return
        [
            .. leaks.GroupBy(leak => leak.Table.FullName, (table, same) => FindingOf(copied[table], [.. same]))
                .Where(finding => !accepted.Any(finding.IsNamedBy)),
        ];
    }

    /// <summary>An allow list excludes every column of a table that is not copied, and so says nothing of it.</summary>
    private bool HasRule(string table, string column) => survey.Selection.Masks(table, column)
        || survey.Selection.Omits(table, column) || pseudonyms.RuleOf(table, column) is not null;

    /// <summary>A chain of foreign keys may pass through tables that are not copied.</summary>
    private async Task<List<TableDefinition>> WithParentsAsync(
        List<SurveyedTable> tables, CancellationToken cancellation)
    {
        var (all, known) = (SurveyedTable.DefinitionsOf(tables), tables.Select(it => it.Names.FullName).ToHashSet());
        try
        {
            while (all.SelectMany(it => it.AllParts).Select(part => part.Parent?.FullName).OfType<string>()
                .Where(known.Add).ToList() is [_, ..] parents)
                all.AddRange(SurveyedTable.DefinitionsOf(await survey.Of(parents).TablesAsync(cancellation)));
        }
        catch (ConnectorException refused) when (!refused.IsUnreachable)
        {
            // The login needs no right on a table that is not copied. The chain then ends there.
        }
        return all;
    }

    private Finding FindingOf(SurveyedTable table, List<Leak> leaks)
    {
        List<CommandOption> hiding = [.. leaks.Select(leak => OptionFor(table, leak))];
        if (hiding.Find(option => option.Name == "--exclude") is { } whole)
            hiding = [whole];
        var finding = new Finding(Code, $"{string.Join("; ", leaks)}, which is published in clear", Cure: "")
        {
            Severity = Refuses && leaks.Exists(it => it.Kind != LeakKind.SharesKey) ? Severity.Error : Severity.Hint,
            Table = table.Names.FullName,
        };
        return finding.With(Give(hiding) + ". If those values are no secret, " + Give([new("--accept", finding.Id)]));
    }

    /// <summary>Chooses the option that hides the least, among those that the checks accept for the column.</summary>
    private CommandOption OptionFor(SurveyedTable table, Leak leak)
    {
        var name = CommandOption.PatternOf($"{table.Listed}.{leak.Column.Name}");
        var rule = (pseudonyms.Options as PipelineDefinition)?.Rules.GetValueOrDefault(table.Names.FullName);
        var isFiltered = rule?.Where is { } filter
            && RuleOptions.Parse(table.Listed, filter).Columns.Any(it => it.MayBe(leak.Column.Name));
        var keepsVersions = rule?.Mode is not null || pseudonyms.Options.SourceName is not null;
        if (!isFiltered && !keepsVersions && pseudonyms.RuleOf(leak.Origin.FullName, leak.Secret) is not null
            && PseudonymLimits.MethodFor(leak.Table, leak.Column) is { } method)
            return new("--pseudonym", $"{name}:{method}");
        return table.Columns.First(it => it.Name == leak.Column.Name) switch
        {
            var column when column.IsKey || isFiltered => new("--exclude", CommandOption.PatternOf(table.Listed)),
            { HoldsMask: true } => new("--mask", name),
            _ => new("--exclude-columns", name),
        };
    }

    private Remedy Give(List<CommandOption> options) => Pipeline is null ? $"give {string.Join(' ', options)}"
        : "run " + Remedy.Command(RemedyCommand.Alter, Pipeline, options);
}
