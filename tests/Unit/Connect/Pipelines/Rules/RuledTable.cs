using System.Text;
using System.Text.Json.Nodes;
using Millrace.Configuration;
using Millrace.Connect.Cdc;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Pipelines;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Rules;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Selftests;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Tables;

namespace Millrace.Unit.Connect.Pipelines.Rules;

/// <summary>A table of PostgreSQL whose changes pass the real publisher, without a server.</summary>
internal sealed class RuledTable
{
    public const string Secret = "0123456789abcdef0123456789abcdef";

    private long _offset;

    /// <param name="columns">Each is a name and a type, and NOT NULL after an exclamation mark.</param>
    public RuledTable(string name, bool hasKey, params string[] columns)
    {
        var url = DatabaseUrl.OfSource(Plugins.All, "postgresql://none@source.invalid/none");
        var capture = SourceProperties.Of(Plugins.All, "test", url, new PipelineRequest())
            .With([new(JournalProperties.Topic.Name, "journal"), new(JournalProperties.Secret.Name, "secret")]);
        List<ColumnDefinition> all =
        [
            .. columns.Select(it => it.Split(' ', 2)).Select((parts, i) =>
                new ColumnDefinition(i + 1, parts[0], parts[1].TrimEnd('!')) { NotNull = parts[1].EndsWith('!') }),
        ];
        var definition = new TableDefinition("public", name, all, hasKey ? [all[0].Name] : []);
        Source = new SampleTable((ISampleSource)url.Scheme, Plugins.All.Validate(capture), definition);
    }

    public SampleTable Source { get; }

    public JournalTable Names => Source.Names;

    /// <summary>The payload of an entry's event, as a reader of JSON sees it.</summary>
    public static JsonNode? ValueOf(ChangeEntry entry) => PayloadOf(entry.Record.Value);

    public static JsonNode? KeyOf(ChangeEntry entry) => PayloadOf(entry.Record.Key);

    public static string? HeaderOf(ChangeEntry entry, string name) =>
        entry.Record.Header(name) is { } value ? Encoding.UTF8.GetString(value) : null;

    /// <summary>The table's plan for a target that derives its types.</summary>
    public TablePlan PlanOf(string[]? pseudonyms = null, string? where = null, string[]? casts = null)
    {
        var definition = new PipelineDefinition(new("from"), new("to"))
        {
            Pseudonym = pseudonyms ?? [],
            Cast = casts ?? [],
            Rules = where is null ? [] : [new(Names.FullName, new TableRule(Names) { Where = where })],
        };
        var sink = new Dictionary<string, string>
        {
            [PipelineDefinition.Property] = definition.Encode(),
            [PipelineSettings.PseudonymKeyProperty] = Secret,
        };
        var target = Plugins.All.TargetOf("clickhouse://target.invalid/none").Limits;
        return new TablePlans(sink, Plugins.All.SourceOf("postgresql://source.invalid/none"), target)
            .Of(Source.Described);
    }

    /// <summary>The journal's entries of a change, which have cells and rising offsets.</summary>
    public async Task<List<ChangeEntry>> EntriesOfAsync(RowChange change)
    {
        var entries = await Source.EventsOfAsync([change], TestContext.Current.CancellationToken);
        return entries.ConvertAll(it => new ChangeEntry(Names, it.Row! with { Offset = ++_offset }));
    }

    /// <summary>Applies a plan to a change, and checks that its cells and its event give the same result.</summary>
    public async Task<List<(RuleOutcome Outcome, ChangeEntry? Entry)>> ApplyAsync(TablePlan plan, RowChange change)
    {
        var results = new List<(RuleOutcome, ChangeEntry?)>();
        foreach (var entry in await EntriesOfAsync(change))
        {
            var ofCells = new PlanRunner().Apply(plan, entry);
            var ofEvent = new PlanRunner().Apply(plan, entry with { Record = entry.Record });
            Assert.Equal((ofEvent.Outcome, TextOf(ofEvent.Entry)), (ofCells.Outcome, TextOf(ofCells.Entry)));
            Assert.False(ofCells.Entry is { Row: null }, "The rules have lost the cells.");
            results.Add(ofCells);
        }
        return results;
    }

    /// <summary>The same for a change that the target gets as one entry.</summary>
    public async Task<ChangeEntry> WrittenAsync(TablePlan plan, RowChange change) =>
        Assert.Single(await ApplyAsync(plan, change)).Entry
        ?? throw new InvalidOperationException("It is not written.");

    /// <summary>All bytes that a target could get of an entry.</summary>
    public static string TextOf(ChangeEntry? entry) => entry?.Record is not { } record ? ""
        : string.Join('\n', record.Headers.Select(it => it.Value).Prepend(record.Value).Prepend(record.Key)
            .Select(bytes => Encoding.UTF8.GetString(bytes ?? [])));

    private static JsonNode? PayloadOf(byte[]? json) => json is null ? null : JsonNode.Parse(json)?["payload"];
}
