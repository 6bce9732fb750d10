using System.Text.RegularExpressions;
using Millrace.Configuration;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;

namespace Millrace.Unit.Connect.Pipelines;

/// <summary>The checks of a request that need no server, for every source and target.</summary>
public sealed partial class RuleNeedsTests
{
    private static readonly List<TargetProperties> Pairs = RuleReference.PairsOf(Plugins.All);

    /// <summary>A value for each option that a rule has or a fix names. A flag has none.</summary>
    private static readonly Dictionary<string, string?> Values = new()
    {
        ["--where"] = "t:a = 1",
        ["--rename"] = "t=u",
        ["--mask"] = "t.a",
        ["--exclude-columns"] = "t.b",
        ["--exclude"] = "other",
        ["--pseudonym"] = "t.c:year",
        ["--allow-columns"] = "t.*",
        ["--cast"] = "type text to varchar(9)",
        ["--mode"] = "t=history",
        ["--source-name"] = "east",
        ["--table-prefix"] = "east_",
        ["--target-schema"] = "east",
        ["--row-ids"] = null,
        ["--follow-cascades"] = null,
        ["--order-by"] = "t:a",
        ["--partition-by"] = "t:a",
        ["--apply-sessions"] = "2",
        ["--from-now"] = null,
        ["--resend-rows"] = null,
        ["--operations"] = "insert",
        ["--changed-columns"] = "t.a",
    };

    /// <summary>What the manual offers, which includes all that release 0.6.0 has accepted.</summary>
    [Theory]
    [InlineData("--where", "*", "*")]
    [InlineData("--rename", "*", "*")]
    [InlineData("--pseudonym", "*", "*", "", "sqlserver>http sqlserver>https")]
    [InlineData("--allow-columns", "*", "*", "", "sqlserver>http sqlserver>https")]
    [InlineData("--mask", "*", "*")]
    [InlineData("--from-now", "*", "http https")]
    [InlineData("--operations", "*", "http https")]
    [InlineData("--changed-columns", "postgresql mysql mariadb sqlserver", "http https")]
    [InlineData("--resend-rows", "postgresql mysql mariadb sqlserver", "http https")]
    [InlineData("--row-ids", "postgresql mysql mariadb sqlserver", "clickhouse iceberg")]
    [InlineData("--follow-cascades", "mysql mariadb", "clickhouse iceberg")]
    [InlineData("--order-by", "postgresql mysql mariadb sqlserver", "clickhouse")]
    [InlineData("--partition-by", "postgresql mysql mariadb sqlserver", "clickhouse iceberg")]
    [InlineData("--apply-sessions", "postgresql mysql mariadb", "postgresql")]
    [InlineData("--table-prefix", "mongodb sqlserver", "clickhouse iceberg postgresql mysql mariadb",
        "*>clickhouse *>iceberg postgresql>mysql postgresql>mariadb mysql>postgresql mariadb>postgresql")]
    [InlineData("--mode", "*", "clickhouse iceberg postgresql mysql mariadb")]
    [InlineData("--source-name", "*", "clickhouse iceberg postgresql mysql mariadb")]
    [InlineData("--cast", "postgresql mysql mariadb sqlserver", "clickhouse iceberg bigquery snowflake mysql mariadb",
        "mysql>postgresql mariadb>postgresql sqlserver>postgresql mongodb>*")]
    public void TheManualsPairsHaveARule(
        string option, string sources, string targets, string further = "", string but = "")
    {
        foreach (var pair in Pairs.Where(it => !it.IsStream))
        {
            var (source, target) = (pair.Source.Name.Split('+')[0], pair.Target.Name);
            var isExpected = (Has(sources, source) && Has(targets, target)) || Has(further, $"{source}>{target}")
                || Has(further, $"*>{target}") || Has(further, $"{source}>*");
            isExpected &= !Has(but, $"{source}>{target}");
            var refusal = RefusalOf(pair, PairSettings.Usual, [option]);
            Assert.True(isExpected == (refusal is null), $"{source} to {target}: {refusal?.Problem ?? "accepted"}");
        }

        static bool Has(string list, string name) => list == "*" || list.Split(' ').Contains(name);
    }

    /// <summary>A request with two rules may be refused once for each, but never for what a fix has added.</summary>
    [Fact]
    public void NoFixIsRefused()
    {
        var options = RuleNeeds.All.SelectMany(rule => rule.Options).ToList();
        PairSettings[] settings = [PairSettings.Usual, new(false, CaptureKeepsRows: false, SinkKeepsRows: false)];
        var refused = 0;
        foreach (var pair in Pairs.Where(it => !it.IsStream).DistinctBy(it => (it.Source.Name, it.Target.Limits)))
        {
            foreach (var setting in settings)
            {
                foreach (var (place, first) in options.Index())
                    refused += options.Skip(place).Count(second => FollowFixes(pair, setting, [first, second]));
            }
        }
        Assert.NotEqual(0, refused);
    }

    [Theory]
    [InlineData("mariadb", "redis", "--mode", "a target that can scan its rows")]
    [InlineData("postgresql", "clickhouse", "--follow-cascades", "unlogged cascades, and postgresql:// has none")]
    [InlineData("mongodb", "mongodb", "--mode", "a target that can scan its rows")]
    [InlineData("postgresql", "redis", "--row-ids", "a target that can find rows by any column, which Redis cannot")]
    public void ARefusalNamesWhatIsMissing(string source, string target, string option, string lack) =>
        Assert.Contains(lack, RefusalOf(PairOf(source, target), PairSettings.Usual, [option])?.Problem);

    [Theory]
    [InlineData("postgresql", "postgresql", "--apply-sessions 2 --mode t=history", "--apply-sessions")]
    [InlineData("postgresql", "postgresql", "--apply-sessions 2", null)]
    [InlineData("postgresql", "redis", "--ignore-cascades true", "--ignore-cascades")]
    [InlineData("mysql", "redis", "--ignore-cascades true", null)]
    [InlineData("mongodb", "mongodb", "--on-drop-column keep", "--on-drop-column")]
    [InlineData("postgresql", "https", "--compare repair", "--compare")]
    [InlineData("postgresql", "https", "--compare off", null)]
    public void AnOptionWithoutEffectIsReported(string source, string target, string options, string? idle)
    {
        var request = options.Split(' ').Chunk(2)
            .Aggregate(new PipelineRequest(), (sofar, it) => PipelineOption.Find(it[0])!.AddTo(sofar, it[1]));

        var found = IdleOptions.Of(request, DefinitionOf(request), PairOf(source, target));

        Assert.Equal(idle, found.SingleOrDefault()?.Problem.Split(' ')[0]);
    }

    private static TargetProperties PairOf(string source, string target) =>
        Pairs.First(it => it.Source.Name == source && it.Target.Name == target);

    /// <summary>Follows the words of each fix until the request is accepted. Returns whether it was refused.</summary>
    private static bool FollowFixes(TargetProperties pair, PairSettings settings, HashSet<string> options)
    {
        var (given, advised) = (string.Join(' ', options), new HashSet<string>());
        var attempts = 0;
        for (; RefusalOf(pair, settings, options) is { } refusal; attempts++)
        {
            var context = $"{given} from {pair.Source.Name} to {pair.Target.Name}: {refusal.Problem}: {refusal.Cure}";
            var removed = OptionsIn(Removal().Match(refusal.Cure).Value);
            Assert.False(attempts > 3 || advised.Overlaps(removed), context);
            var added = OptionsIn(refusal.Cure).Except(removed).ToList();
            advised.UnionWith(added.Except(options));
            options = [.. options.Except(removed), .. added];
        }
        return attempts > 0;

        static List<string> OptionsIn(string text) => [.. Option().Matches(text).Select(it => it.Value)];
    }

    private static Finding? RefusalOf(TargetProperties pair, PairSettings settings, IEnumerable<string> options)
    {
        var request = options.Aggregate(
            new PipelineRequest(), (sofar, name) => PipelineOption.Find(name)!.AddTo(sofar, Values[name]));
        try
        {
            request.Check();
            _ = SourceProperties.OfSelection(pair.Source, request);
            _ = pair.OfPolicies(request);
            return RuleNeeds.Check(DefinitionOf(request), pair, settings).FirstOrDefault();
        }
        catch (ConnectorException refused)
        {
            return ConnectorException.FindingOf(refused);
        }
    }

    private static PipelineDefinition DefinitionOf(PipelineRequest request) =>
        new PipelineDefinition(new(""), new("")).With(request) with
        {
            Rules = new RuleOptions(request).Apply([], [new JournalTable("s.t", "s", "t", "p.s.t")]),
        };

    [GeneratedRegex(@"\Aremove --[a-z-]+( or --[a-z-]+)*")]
    private static partial Regex Removal();

    [GeneratedRegex("--[a-z-]+")]
    private static partial Regex Option();
}
