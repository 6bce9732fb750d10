using Millrace.Connect;
using Millrace.Pipelines.Products;
using Millrace.Schemas.Tables;
using static Millrace.Pipelines.Definitions.Need;

namespace Millrace.Pipelines.Definitions;

/// <summary>
/// What one rule needs of a source, a target and a table. The refusals and the manual's matrix follow from
/// <see cref="All"/>, so a pair gets a rule by declaring what that needs. Immutable.
/// </summary>
/// <param name="Options">Those that give a pipeline the rule.</param>
internal sealed record RuleNeeds(
    string Name, IReadOnlyList<string> Options, Func<PipelineDefinition, bool> IsIn, IReadOnlyList<Need> Needs)
{
    public const string Impossible = "option_not_possible", ImpossibleMode = "mode_not_possible";

    public static readonly RuleNeeds Filters = new(
        "Row filters", ["--where"], it => it.Rules.Values.Any(rule => rule.Where is not null),
        [Conditions, OwnRows, Removals]);

    public static readonly RuleNeeds Names = new(
        "Other names", ["--rename"], it => it.Rules.Values.Any(rule => rule.Name is not null), [OwnRows]);

    public static readonly RuleNeeds Masks = new(
        "Masks and exclusions", ["--mask", "--exclude-columns"], it => it.Mask.Count + it.ExcludeColumns.Count > 0,
        Needs: []);

    public static readonly RuleNeeds Pseudonyms = new(
        "Pseudonyms", ["--pseudonym"], it => it.Pseudonym.Count > 0,
        [Fields, Renames, CopyBeforeRows, PlainCapture, Key])
    {
        Instead = new("hide the columns with --mask or --exclude-columns", Masks),
    };

    public static readonly RuleNeeds AllowList =
        Pseudonyms with { Name = "Allow lists", Options = ["--allow-columns"], IsIn = it => it.AllowColumns.Count > 0 };

    public static readonly RuleNeeds Casts = new(
        "Casts", ["--cast"], it => it.Cast.Count > 0, [Fields, Conversion, PlainStore])
    {
        Code = "cast_not_possible",
    };

    public static readonly RuleNeeds Modes = new(
        "Soft deletes and histories", ["--mode"], it => it.Rules.Values.Any(rule => rule.Mode is not null),
        [Fields, CommitTimes, Scans, TypedRows, Keyed, PlainRows, Key, NoInheritance])
    {
        Code = ImpossibleMode,
    };

    public static readonly RuleNeeds SharedTables = new(
        "Shared tables", ["--source-name"], it => it.SourceName is not null,
        [Fields, Scans, TypedRows, Keyed, PlainRows, Key, NoInheritance])
    {
        Instead = new("give each source's tables names of their own with --rename", Names),
    };

    /// <summary>What --source-name needs, where <see cref="TenancyOptions"/> demands that option.</summary>
    private static readonly Need PlainWithinFamily = new OfSettings(
        "a target of the source's family to write by key, without transforms and errors.tolerance",
        (pair, it) => !pair.Source.CarriesCodeTo(pair.Target) || it == PairSettings.Usual);

    public static readonly RuleNeeds Prefix = SharedTables with
    {
        Name = "A prefix",
        Options = ["--table-prefix"],
        IsIn = it => it.TablePrefix is not null,
        Needs = [Prefixes, PlainWithinFamily],
    };

    public static readonly RuleNeeds Schema = SharedTables with
    {
        Name = "One schema",
        Options = ["--target-schema"],
        IsIn = it => it.TargetSchema is not null,
        Needs = [Described, AnySchema, PlainWithinFamily],
    };

    public static readonly RuleNeeds RowIds = new(
        "Row ids", ["--row-ids"], it => it.RowIds == true, [Described, Searches, Keyed, PlainRows]);

    public static readonly RuleNeeds Cascades = new(
        "Cascades", ["--follow-cascades"], it => it.FollowCascades == true,
        [Described, UnloggedCascades, Searches, Keyed, PlainRows]);

    public static readonly RuleNeeds Order = new(
        "An order", ["--order-by"], it => it.OrderBy.Count > 0, [Described, Orders, Keyed, PlainRows])
    {
        Code = Impossible,
    };

    public static readonly RuleNeeds Partitioning = new(
        "Partitions", ["--partition-by"], it => it.PartitionBy.Count > 0, [Described, Partitions, Keyed, PlainRows])
    {
        Code = Impossible,
    };

    public static readonly RuleNeeds ApplySessions = new(
        "Several sessions", ["--apply-sessions"], it => it.ApplySessions > 1, [Migrations, Sessions]);

    public static readonly RuleNeeds FromNow = new(
        "Only new events", ["--from-now"], it => it.FromNow == true, [Events]);

    public static readonly RuleNeeds Operations = new(
        "Chosen operations", ["--operations"], it => it.Operations.Count > 0, [Events, PlainCapture]);

    public static readonly RuleNeeds ChangedColumns = new(
        "Changed columns", ["--changed-columns"], it => it.ChangedColumns.Count > 0, [Described, Events, PlainCapture]);

    public static readonly RuleNeeds ResendRows = new(
        "Rows after migrations", ["--resend-rows"], it => it.ResendRows == true, [Described, Events]);

    public static IReadOnlyList<RuleNeeds> All { get; } =
    [
        Filters, Names, Masks, Pseudonyms, AllowList, Casts, Modes, SharedTables, Prefix, Schema, RowIds, Cascades,
        Order, Partitioning, ApplySessions, FromNow, Operations, ChangedColumns, ResendRows,
    ];

    /// <summary>The finding that a plan shows; null if the request is refused without a plan.</summary>
    public string? Code { get; init; }

    private Alternative? Instead { get; init; }

    private string OptionList => string.Join(" or ", Options);

    /// <summary>Returns the refusals that a plan shows.</summary>
    /// <exception cref="ConnectorException">A rule is refused without a plan.</exception>
    public static List<Finding> Check(PipelineDefinition wanted, TargetProperties pair, PairSettings settings)
    {
        var found = new List<Finding>();
        foreach (var rule in All.Where(it => it.IsIn(wanted)))
        {
            if (rule.LackOf(pair, settings) is not { } lack)
                continue;
            var refusal = rule.RefusalOf(lack, other => other.LackOf(pair, settings) is null);
            if (rule.Fits(pair))
                refusal = refusal.With(refusal.Remedy + ". Or undo the URL's parameter or the property that causes it");
            found.Add(rule.Code is null ? throw new ConnectorException([refusal]) : refusal);
        }
        TenancyOptions.Check(wanted, pair);
        if (pair.IsStream)
            TopicOptions.CheckRules(wanted);
        return found;
    }

    /// <summary>Whether a pair has the rule, unless its settings take that away.</summary>
    public bool Fits(TargetProperties pair) => LackOf(pair, PairSettings.Usual) is null;

    /// <summary>For a reader that may have no target, as SQL.</summary>
    /// <exception cref="ConnectorException">The source lacks a fact.</exception>
    public void Require(SourceScheme source)
    {
        if (Needs.OfType<OfSource>().Select(it => it.LackOf(source)).OfType<string>().FirstOrDefault() is { } lack)
            throw new ConnectorException([RefusalOf(lack, isPossible: _ => false)]);
    }

    /// <summary>Why a table cannot have the rule, as a clause; null if it can.</summary>
    public string? LackIn(TableDefinition table) =>
        Needs.OfType<OfTable>().Where(it => !it.IsMet(table)).Select(it => $"it must have {it.Words}").FirstOrDefault();

    private string? LackOf(TargetProperties pair, PairSettings settings) =>
        Needs.Select(need => need.LackOf(pair, settings)).OfType<string>().FirstOrDefault();

    private Finding RefusalOf(string lack, Func<RuleNeeds, bool> isPossible)
    {
        var hasOtherWay = Instead is not null && isPossible(Instead.Rule);
        return new Finding(Code ?? Impossible, $"{OptionList} needs {lack}",
            $"remove {OptionList}" + (hasOtherWay ? $", and {Instead?.Advice}" : ""));
    }

    /// <param name="Rule">The advice is given only to a pair that has this rule.</param>
    private sealed record Alternative(string Advice, RuleNeeds Rule);
}
