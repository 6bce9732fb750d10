using Millrace.Base;
using Millrace.Client;
using Millrace.Client.Routing;
using Millrace.Connect;
using Millrace.Connect.Journal;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Schemas.Changes;
using Millrace.Schemas.Converters;

namespace Millrace.Pipelines.Targets;

/// <summary>Saves and reports the rows of one table that a copy finds only in the target. Single use.</summary>
internal sealed class ExtraRowLog(TargetContext context, JournalTable table)
{
    /// <summary>A record of this size fits a topic's default limit.</summary>
    public const int MaxRowBytes = 1_000_000;
    private const int MaxMebibytes = 32;

    /// <summary>The source may have erased some of the rows on purpose, so they do not stay for ever.</summary>
    private const int RetentionDays = 30;
    public const string KeptFinding = "rows_kept";

    private string? _refusal =
        context.HidesFieldsOf(table.FullName) ? "they may be older than a rule that hides a field" : null;

    /// <summary>How much more may be saved.</summary>
    public long FreeBytes { get; private set; } = context.HidesFieldsOf(table.FullName) ? 0 : MaxMebibytes << 20;

    /// <summary>How many rows the topic has got.</summary>
    public long Saved { get; private set; }

    private string Pipeline => context.Config.Name;

    private string Topic => Pipeline + RemovedRows.Suffix;

    private Remedy Resync => Remedy.Resync(Pipeline, table.FullName);

    public static string Rows(long count) => count == 1 ? "1 row" : $"{count} rows";

    /// <summary>The stop before a copy deletes rows of a table that has missed some of the source's changes.</summary>
    /// <param name="rows">The rows in words, with their number if that is known.</param>
    public static TableRefusedException AskAfterInterruption(string pipeline, string fullName, string rows) =>
        new(fullName, $"the copy of {fullName} would delete {rows} that only the target has. The table has missed "
            + "changes during an interrupted copy, so your own rows look like those that the source has deleted")
        {
            Remedy = "save what you need of them. To delete them, run " + Remedy.Resync(pipeline, fullName),
        };

    /// <summary>The stop before a copy overwrites unsaved rows with those of a source that may have been restored.
    /// </summary>
    /// <param name="obstacle">A sentence that says why they are not saved.</param>
    public static TableRefusedException AskAfterRestart(string pipeline, string fullName, string obstacle) =>
        new(fullName, "the source has lost the pipeline's position and has restarted since, so it may have been "
            + $"restored, and rows of {fullName} may have changes that only the target has. {obstacle}")
        {
            Remedy = "if the source was restored, first save what you need from the target; run "
                + Remedy.Resync(pipeline),
        };

    /// <summary>Call it before the rows are deleted. A topic that refuses them for good is only reported.</summary>
    /// <param name="rows">JSON objects.</param>
    public async Task SaveAsync(IEnumerable<byte[]> rows, CancellationToken cancellation)
    {
        var fitting = rows.Where(row => row.Length <= MaxRowBytes).ToList();
        if (fitting.Count == 0 || context.BootstrapServers.Length == 0) // A selftest has no cluster.
            return;
        using var router = new RequestRouter(context.Config.Cluster(context.BootstrapServers, $"connector-{Pipeline}"));
        var removed = new RemovedRows(context.Config, router, table.Topic, context.Log)
        {
            Topic = Topic,
            Key = table.FullName,
            RetentionMs = RetentionDays * TimeSpan.MillisecondsPerDay,
        };
        try
        {
            await removed.KeepAsync(fitting, cancellation);
            context.Log.Info($"saved {fitting.Count.As("rows")} rows of {table.FullName.As("table")} in topic "
                + $"{Topic.As("kept_in")}, before a copy deletes or replaces them");
            Saved += fitting.Count;
            FreeBytes -= fitting.Sum(row => row.LongLength);
        }
        catch (Exception e) when (e is ClusterException { IsRetriable: false } or ConnectorException)
        {
            (_refusal, FreeBytes) = ((e as ConnectorException)?.Problem ?? e.Message, 0);
        }
    }

    /// <summary>Call it after the copy's commit, also if there were no such rows.</summary>
    public void Report(CopyOrder order, long count)
    {
        context.Withdraw(it => it.Name == KeptFinding && (it.Table ?? table.FullName) == table.FullName);
        if (count == 0 || !order.Of(table.FullName).ReportsExtraRows)
            return;
        var finding = order.Of(table.FullName).KeepsExtraRows ? Kept(order, count) : Deleted(count);
        context.Noted(finding.Problem);
        context.Found(finding with { Severity = Severity.Hint, Table = table.FullName });
    }

    /// <summary>Call it after the copy's commit, for the rows of a table that <see cref="TableOrder.MayBeOnlyCopy"/>.
    /// </summary>
    public void ReportReplaced(long count)
    {
        if (count == 0)
            return;
        var finding = new Finding("rows_replaced", $"the copy of {table.FullName} has replaced {Rows(count)} with "
            + $"those of a source that may have been restored. {SavedOf(count)}",
            $"none is needed. If the source was restored, read them from the topic within {RetentionDays} days");
        context.Noted(finding.Problem);
        context.Found(finding with { Severity = Severity.Hint, Table = table.FullName });
    }

    /// <summary>Stops the copy of a table that <see cref="TableOrder.MayBeOnlyCopy"/> unless so many rows are saved.
    /// </summary>
    /// <exception cref="TableRefusedException">Overwriting them needs the user's consent.</exception>
    public void RequireSaved(long count)
    {
        if (Saved < count && context.Deletions.Defaults.StopsAtPossibleRestore)
            throw AskAfterRestart(
                Pipeline, table.FullName, $"Its copy would delete or replace {Rows(count)}. {SavedOf(count)}");
    }

    /// <summary>The stop before a copy deletes the rows of dropped partitions.</summary>
    public TableRefusedException AskAbout(string partition, long count) => new(table.FullName,
        $"the source has removed {partition} of {table.FullName}, which would delete {Rows(count)} in the target")
    {
        Remedy = "save what you need of them. To delete them this once, run " + Resync
            + ". To follow all such migrations, run "
            + (context.Deletions.Policies.Command(Pipeline, Removal.DroppedPartition, DropPolicies.Follow)
                ?? Remedy.Alter(Pipeline, "--allow-drops")),
    };

    /// <summary>
    /// Lets a copy delete unsaved rows if the source's waiting changes account for the table's new number of rows. The
    /// rows are then the source's deletes, or the pipeline's own under other keys or values.
    /// </summary>
    /// <param name="added">How many rows the copy adds in return.</param>
    /// <exception cref="TableRefusedException">Deleting them needs the user's consent.</exception>
    public async Task RequireOwnAsync(CopyOrder order, long deleted, long added, CancellationToken cancellation)
    {
        if (await GrowthAsync(order, cancellation) is not { } growth || growth == added - deleted)
            return;
        throw new TableRefusedException(table.FullName,
            $"the copy of {table.FullName} would delete {Rows(deleted)} that only the target has. {SavedOf(deleted)}")
        {
            Remedy = "save what you need of them. To delete them, run " + Resync,
        };
    }

    /// <summary>How many rows the source has added since the target's position; null after a truncate.</summary>
    private async Task<long?> GrowthAsync(CopyOrder order, CancellationToken cancellation)
    {
        var json = new JsonRecords(withSchemas: true, replaceNull: false);
        var growth = 0L;
        await foreach (var changes in order.ChangesOf(table.FullName, cancellation))
        {
            foreach (var bytes in changes.Select(change => change.Record.ValueBytes).Where(bytes => !bytes.IsNull))
            {
                var operation = ChangeReader.Read(json.Read(bytes.Prefix, bytes.Own).Value).Code;
                if (operation == "t")
                    return null;
                growth += operation switch { "c" => 1, "d" => -1, _ => 0 };
            }
        }
        return growth;
    }

    private Finding Kept(CopyOrder order, long count) => new(KeptFinding,
        $"the copy of {table.FullName} has kept {Rows(count)} that it did not find in the source, with the old values",
        order.Archives.Contains(table.FullName) ? "none is needed: the connectors' settings keep such rows"
            : "none is needed. To delete such rows, run " + Remedy.Repair(Pipeline));

    private Finding Deleted(long count) => new("rows_deleted",
        $"the copy of {table.FullName} has deleted {Rows(count)} that only the target had. {SavedOf(count)}",
        "none is needed. They can be rows that the source has deleted, or that now have other keys or row ids. "
        + $"If you need such a row, read it from the topic within {RetentionDays} days");

    private string SavedOf(long count) => Saved >= count ? $"Topic {Topic} has a copy"
        : _refusal is not null ? $"Only {Saved} could be saved in topic {Topic}: {_refusal}"
        : $"Topic {Topic} has {Saved} of them, because it takes {MaxMebibytes} MiB of a table and 1 MB of a row";
}
