using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Rules.Filters.Syntax;
using Millrace.Pipelines.Rules.Modes;
using Millrace.Pipelines.Rules.Plans;
using Millrace.Pipelines.Sinks;
using Millrace.Pipelines.Targets;

namespace Millrace.Pipelines.Verifying;

/// <summary>Lets a comparison see the rows of both sides as the tables' plans relate them. Owned by one task.</summary>
internal sealed class PlannedRows(VerificationPass pass)
{
    private readonly PlanRunner _runner = new();
    private readonly Dictionary<string, TablePlan> _plans = [];

    public TableRecords Records => field ??= new(pass.Sink, pass.Config);

    /// <summary>Returns a reader of the target's current rows, which disposes of the given one.</summary>
    /// <param name="tables">At least those that have a mode, casts, row ids or cascades.</param>
    public ISinkReader Around(ISinkReader stored, IReadOnlyCollection<DescribedTable> tables)
    {
        var reader = CurrentRows.Of(stored, tables, pass.Plan.Tables.ModeOf, Records);
        return pass.Plan.ReshapesRows
            ? new StoreRows(reader, stored as IRowFinder, pass.Plan, Records, tables) : reader;
    }

    /// <summary>Has the next scans give the rows that the target must have.</summary>
    /// <param name="isCompared">Says whether a row is compared that the filter may or may not select.</param>
    public void Select(ScannedSource source, JournalTable table, Func<bool> isCompared)
    {
        var plan = PlanOf(table);
        source.Rewrite = plan.Pseudonyms is null ? null : record => Shown(new(table, table.Topic, record));
        source.Selects = plan.Filter is null ? null : record => plan.Selects(record.Row) switch
        {
            Truth.Undecided => isCompared(),
            var truth => truth == Truth.True,
        };
    }

    /// <summary>A change's record after its pseudonyms. The casts follow the sink's transforms.</summary>
    public ReadRecord Shown(ChangeEntry change)
    {
        try
        {
            return change.Table is not { } table || PlanOf(table).Pseudonyms is not { } pseudonyms ? change.Record
                : _runner.Rewrite(change, pseudonyms.Apply).Record;
        }
        catch (TableRefusedException refused)
        {
            throw new ConnectorException(refused.Message, "then compare again", refused);
        }
    }

    private TablePlan PlanOf(JournalTable table) =>
        _plans.GetValueOrDefault(table.FullName) ?? (_plans[table.FullName] = pass.Plan.Of(table.FullName));
}
