using Millrace.Connect;
using Millrace.Connect.Cdc.Rules;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Pipelines.Core;
using Millrace.Pipelines.Targets;
using Millrace.Schemas.Converters;

namespace Millrace.Pipelines.Topics;

/// <summary>
/// Reports the <see cref="ClearValues"/> of the tables that are copied. A new mask and a table's rename each order a
/// copy, and each copy reads the whole topic. Owned by one task.
/// </summary>
internal sealed class ClearValuesReport(TargetContext context, TopicAccess access)
{
    private const string Note = "former-tables";
    private const int RecordsPerReport = 1000;

    private readonly ColumnRules _rules = new(context.Capture);
    private Dictionary<string, List<FormerTable>>? _formerTables;

    /// <summary>The name that the events have for their source, if that is not the topics' prefix.</summary>
    public string? LogicalName { get; init; }

    /// <summary>Null if the tables' topics have the migrations.</summary>
    public AnnouncedValues? Announced { get; init; }

    public async Task<ClearValues> BeginAsync(JournalTable table, CancellationToken cancellation)
    {
        var name = NameOf(table);
        return new ClearValues(context.Capture, name, RulesOf(name), await FormerTablesAsync(cancellation));
    }

    /// <summary>The same for a topic without migrations, in which Avro and Protobuf may have adjusted names.</summary>
    public ClearValues Begin(DescribedTable table, TopicRoute route)
    {
        var name = NameOf(table.Table.Names);
        var columns = (table.Row?.Fields ?? []).Select(it => new RenamedColumn(it.Name, it.Name)).Concat(route.Renamed)
            .ToLookup(it => SchemaNames.Scrubbed(it.Former), it => it.Present);
        Func<string, ColumnRuleKind?>? ofField = null;
        if (RulesOf(name) is { } ruleOf)
            ofField = seen => columns[SchemaNames.Scrubbed(seen)].Append(seen).Select(ruleOf).Min();
        return new ClearValues(context.Capture, name, ofField, new Dictionary<string, List<FormerTable>>())
        {
            Server = LogicalName ?? context.Capture[CaptureProperties.TopicPrefix],
        };
    }

    /// <param name="values">Has got the records of the table's topic.</param>
    public async Task EndAsync(
        ClearValues values, JournalTable table, Action progressed, CancellationToken cancellation)
    {
        if (values.FormerTables.Count > 0)
        {
            var all = await FormerTablesAsync(cancellation);
            all[NameOf(table)] = values.FormerTables;
            await context.Notes.WriteAsync(Note, StoredJson.Write(all), cancellation);
        }
        var count = 0;
        var found = await values.FinishAsync(table.Topic, async (topic, apply) =>
        {
            using var fold = new TopicFold(access, topic);
            await fold.ReadAllAsync(record =>
            {
                apply(record);
                if (++count % RecordsPerReport == 0)
                    progressed();
            }, cancellation);
        });
        var announced = Announced is not null && RulesOf(NameOf(table)) is { } ruleOf
            ? await Announced.FindAsync(table.FullName, ruleOf, progressed, cancellation) : [];
        found.InsertRange(0, announced);
        context.Withdraw(it => it.Name == ClearValues.FindingName && it.Table == table.FullName);
        if (found.Count == 0)
            return;
        var next = announced.Count == 0 && found[^1].Topic == table.Topic
            ? "The table's topic is then written again, without its history. Or wait until it is compacted, and run "
            : "Then run ";

        // Without their announcements, the other tables need their rows too.
        var resync = Remedy.Resync(
            context.Capture[CaptureProperties.TopicPrefix], announced.Count == 0 ? table.FullName : null);
        var finding = values.FindingOf(found, deletes => $"once the table is copied, run {deletes}. {next}" + resync);
        context.Found(finding with { Table = table.FullName });
    }

    public bool HasRules(JournalTable table) => RulesOf(NameOf(table)) is not null;

    private static string NameOf(JournalTable table) => $"{table.Schema}.{table.Name}";

    private Func<string, ColumnRuleKind?>? RulesOf(string table) =>
        ClearValues.RulesOf(_rules, context.Source?.ListedNameOf(context.Capture, table) ?? table);

    private async Task<Dictionary<string, List<FormerTable>>> FormerTablesAsync(CancellationToken cancellation) =>
        _formerTables ??= StoredJson.Read<Dictionary<string, List<FormerTable>>>(
            await context.Notes.ReadAsync(Note, cancellation) ?? "{}");
}
