using System.Text;
using System.Text.Json.Nodes;
using Millrace.Client.Routing;
using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Cdc.Signals;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Config;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Connect.Sinks.Tasks;
using Millrace.Pipelines.Targets;
using Millrace.Pipelines.Topics;

namespace Millrace.Pipelines.Released;

/// <summary>
/// Finds the place in a journal from which a target continues that was written without one. That is the journal's
/// origin, because a capture begins its journal at its stored position. Each step can be repeated.
/// </summary>
internal sealed class Handover(ConnectorPlugins plugins, TargetContext context, IJournal journal)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    /// <summary>The properties of a released sink that is within its initial copy, or has failed a check.</summary>
    private static readonly string[] Unfinished = ["pipeline.stage", "pipeline.problem"];
    private readonly CapturePlugin _plugin = (CapturePlugin)plugins.Of(context.Capture.Given);

    private TopicAccess Access => field ??=
        _plugin.Kind.Access(context.Capture, context.Capture.BootstrapServers ?? context.BootstrapServers);

    /// <summary>Returns null if no plain connector has written the topics.</summary>
    public static async Task<Takeover?> OfTopicsAsync(
        ConnectorPlugins plugins, TargetContext context, IJournal journal, CancellationToken cancellation)
    {
        var handover = new Handover(plugins, context, journal);
        var (start, end) = await handover.StartAsync(cancellation);
        return end is null ? null : await handover.TakeOverAsync(start, end, cancellation);
    }

    /// <summary>Applies what a released sink has not read of the topics. Returns null for any other sink.</summary>
    public static async Task<Takeover?> OfSinkAsync(
        ConnectorPlugins plugins, TargetContext context, IJournal journal, CancellationToken cancellation)
    {
        if (!ReleasedPipelines.IsReleased(context.Config.Given))
            return null;
        var handover = new Handover(plugins, context, journal);
        var (start, end) = await handover.StartAsync(cancellation);
        using var unread = new UnreadRecords(((SinkPlugin)plugins.Of(context.Config.Given)).Sink, context);
        var isAtEnd = end is not null && !Unfinished.Any(context.Config.Given.ContainsKey)
            && await unread.ApplyAsync(end, cancellation);
        return await handover.TakeOverAsync(start, isAtEnd ? end : null, cancellation);
    }

    /// <summary>Waits for the journal, before which the plain connector may still write.</summary>
    private async Task<(JournalPosition Start, PlainEnd? End)> StartAsync(CancellationToken cancellation)
    {
        JournalPosition? last;
        while ((last = await journal.EndAsync(cancellation)) is null)
            await Task.Delay(Pause, cancellation);
        using var router = new RequestRouter(context.Capture.ClientSettings(Access.BootstrapServers));
        var end = await PlainEnd.FindAsync(router, Access, cancellation);
        return (await journal.OriginAsync(cancellation) ?? last, end);
    }

    /// <param name="end">What the target has; null if that is not known.</param>
    private async Task<Takeover> TakeOverAsync(JournalPosition start, PlainEnd? end, CancellationToken cancellation)
    {
        var tables = await TablesAtAsync(start, cancellation);
        var names = tables.ConvertAll(table => table.FullName);
        var isSeamless = end is not null && Parse(end.Position).Covers(Parse(start.Source));
        if (!isSeamless || JsonNode.Parse(end!.Position) is not JsonObject position
            || (bool?)position["snapshot_completed"] == false)
            return new Takeover(start, tables, names);
        var unread = SnapshotQueue.FromJson(position["incremental_snapshot"] as JsonObject).Tables
            .Select(read => read.Table).Concat(position["resync"]?.AsArray().Select(table => $"{table}") ?? []);
        return new Takeover(start, tables, [.. names.Intersect(unread)]);
    }

    /// <summary>The source's present tables, without the migrations that follow a position.</summary>
    private async Task<List<JournalTable>> TablesAtAsync(JournalPosition start, CancellationToken cancellation)
    {
        await using var scanner = _plugin.NewVerification(context.Capture, context.BootstrapServers).NewScanner();
        await scanner.OpenAsync(cancellation);
        var tables = new Dictionary<string, JournalTable?>();
        foreach (var name in scanner.Tables)
        {
            if (await scanner.DescribeAsync(name, cancellation) is { } table)
                tables[name] = new JournalTable(name, table.Schema, table.Table, table.Topic);
        }
        var now = await scanner.EndAsync(cancellation);
        var migrated = new HashSet<string>();
        using var reader = journal.ReadAfter(start, JournalContent.Definitions);
        for (var at = start; MigrationProperties.AreProvided(context.Capture.All) && !Parse(at.Source).Covers(now);)
        {
            foreach (var entry in await reader.ReadAsync(cancellation))
            {
                if (entry is ChangeEntry { Table: { } table, Migration: { } migration } && migrated.Add(table.FullName))
                    tables[table.FullName] = migration.Before is null || migration.RenamesTable ? null : table;
                at = (entry as CommitEntry)?.Position ?? at;
            }
        }
        return [.. tables.Values.OfType<JournalTable>()];
    }

    private Connect.Cdc.Model.LogPosition Parse(string position) => Access.Parse(Encoding.UTF8.GetBytes(position));
}
