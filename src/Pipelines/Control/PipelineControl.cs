using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Status;
using static Millrace.Pipelines.Control.PipelineProperties;

namespace Millrace.Pipelines.Control;

/// <summary>
/// Creates and steers pipelines with the rights that the given connectors have. A refusal is a
/// <see cref="PipelineException"/>, and bad input or a database's error a <see cref="ConnectorException"/>.
/// </summary>
public sealed class PipelineControl(IConnectors connectors)
{
    /// <summary>Names a SQL object that reads a source connector's topics; null in a process without SQL.</summary>
    public Func<string, CancellationToken, Task<string?>>? SqlReaderOf { get; init; }

    /// <summary>Creates the pipeline, unless it exists, a finding is an error, or this is a dry run.</summary>
    public Task<PipelinePlan> CreateAsync(PipelineRequest request, bool isDryRun, CancellationToken cancellation) =>
        new PipelineSetup(connectors, request).RunAsync(isDryRun, cancellation);

    public PipelineStatus Status(string name) => new PipelineStates(connectors).Of(name);

    /// <summary>The capture continues, so that the source need not retain its log.</summary>
    public async Task PauseAsync(string name) =>
        PipelineException.ThrowIf(await connectors.TargetAsync(Status(name).Name, TargetState.Paused));

    /// <summary>Also repeats what has failed.</summary>
    public async Task ResumeAsync(string name)
    {
        var capture = Status(name).Capture;
        if (connectors.Properties(name)?.ContainsKey(Refused) == true)
            PipelineException.ThrowIf(
                await connectors.PatchAsync(name, new Dictionary<string, string?> { [Refused] = null }, []));
        foreach (var report in connectors.States.Where(it => it.Name == name || it.Name == capture))
        {
            PipelineException.ThrowIf(report.State == "FAILED" ? await connectors.RestartAsync(report.Name)
                : await connectors.TargetAsync(report.Name, TargetState.Started));
        }
    }

    /// <summary>Has the source read tables again, while it follows their changes.</summary>
    /// <param name="name">The pipeline.</param>
    /// <param name="tables">As in <see cref="PipelineRequest.Tables"/>; empty for all.</param>
    public Task ResyncAsync(string name, IReadOnlyList<string> tables) => PipelineVerification.SnapshotAsync(
        connectors, Status(name).Capture, tables.DefaultIfEmpty("*").Select(it => TableSelection.Expression(it, 2)));

    /// <summary>Compares the target's tables and rows with the source's, while both may change.</summary>
    public Task<PipelineVerdict> VerifyAsync(string name, CancellationToken cancellation) =>
        new PipelineVerification(connectors, Status(name)).RunAsync(repairs: false, cancellation);

    /// <summary>Like <see cref="VerifyAsync"/>, and repairs the rows that differ. The verdict is about the result.
    /// </summary>
    public Task<PipelineVerdict> RepairAsync(string name, CancellationToken cancellation) =>
        new PipelineVerification(connectors, Status(name)).RunAsync(repairs: true, cancellation);

    /// <summary>If the target can take the source's place, advances its sequences.</summary>
    public async Task<PipelineVerdict> CutoverAsync(string name, CancellationToken cancellation)
    {
        var status = Status(name);
        if (status.State != "following")
            throw new PipelineException(RefusalKind.Conflict, $"pipeline {name} is {status.State}",
                "a cutover needs a pipeline that is following its source");
        var source = await connectors.ConfigAsync(status.Capture, cancellation);
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        var position = new PipelinePosition(connectors, name, status.Capture);

        // Changes that were committed before the request reach the topics first, so any later record is a new write.
        await position.AwaitTopicsAsync(cancellation);
        var (verdict, isQuiet) = await CompareAsync();
        if (!isQuiet) // The marker of the last transaction can follow its position.
            (verdict, isQuiet) = await CompareAsync();
        if (!isQuiet || !verdict.IsEqual)
            return new PipelineVerdict(false, [.. verdict.Report, isQuiet ? "Do not switch: the target differs."
                : "Do not switch: the source is still being written. Stop its writers, and run the cutover again."]);
        if (source.Given.ContainsKey(TableSelection.MaskProperty))
            return new PipelineVerdict(false, [.. verdict.Report, "Do not switch: the target has masked columns."]);
        var sink = await connectors.ConfigAsync(name, cancellation);
        var sequences = !HasCatalogs(sink.Given) ? null : await RelationalCopierOf(connectors.Plugins, sink)
            .AdvanceSequencesAsync(PairOf(connectors.Plugins, source, sink), cancellation);
        List<string> report =
        [
            .. verdict.Report,
            .. Status(name).Warnings.Select(warning => $"warning: {warning}"),
            "not copied: views, triggers, procedures and grants; between products, also PostgreSQL's generated "
                + "columns, and the defaults, indexes and constraints that migrations have added",
            sequences is null ? "sequences are not copied between these databases"
                : $"sequences advanced: {sequences.Count}",
            .. (sequences?.Missing ?? []).Select(column => $"the target does not count {column}. "
                + "Fix: make it an identity or AUTO_INCREMENT column"),
        ];
        if (sequences is { Missing.Count: > 0 })
            return new PipelineVerdict(false, [.. report, "Do not switch: inserts would fail in the target."]);
        var mayLackCounters = sequences is null && DatabaseUrl.IsRelationalOf(status.Source)
            && DatabaseUrl.IsRelationalOf(status.Target);
        if (mayLackCounters)
            return new PipelineVerdict(true, [.. report, "The target has every row of the source. Before you switch, "
                + "give it the source's identities and sequences, and advance them past the copied values."]);
        return new PipelineVerdict(true, [.. report, "It is safe to switch: the target has every row of the source."]);

        async Task<(PipelineVerdict, bool)> CompareAsync()
        {
            var before = await topics.EndsAsync(cancellation);
            var compared = await VerifyAsync(name, cancellation);
            await position.AwaitTopicsAsync(cancellation);
            return (compared, !(await topics.EndsAsync(cancellation)).Except(before).Any());
        }
    }

    /// <summary>
    /// Deletes the sink. With the last pipeline of a capture that SQL does not use, it also deletes the source
    /// connector, its slot, its publication and its topics. The target keeps its tables.
    /// </summary>
    /// <param name="name">The pipeline.</param>
    /// <param name="keepsCapture">Leaves the source connector and its topics, for other consumers.</param>
    /// <param name="cancellation">Cancels the reading of the connectors.</param>
    public async Task DeleteAsync(string name, bool keepsCapture, CancellationToken cancellation)
    {
        var capture = Status(name).Capture;
        var isShared = connectors.States.Any(other => other.Name != name && other.Type == ConnectorType.Sink
            && connectors.Properties(other.Name)?.GetValueOrDefault(Capture) == capture);
        var isUnused = connectors.Properties(capture)?.ContainsKey(CaptureProperties.UsedBySql.Name) == false;
        if (keepsCapture || isShared || !isUnused)
        {
            await DeleteSinkAsync();
            return;
        }
        if (CaptureControl.SinksOf(connectors, capture).FirstOrDefault(sink => sink != name) is { } reader)
            throw new PipelineException(RefusalKind.Conflict, $"connector {reader} reads the topics of {name}",
                "delete that connector first, or give --keep-capture");
        if (SqlReaderOf is not null && await SqlReaderOf(capture, cancellation) is { } relation)
            throw new PipelineException(RefusalKind.Conflict, $"\"{relation}\" in SQL reads the topics of {name}",
                "drop it first, or give --keep-capture");
        await DeleteCaptureAsync(await connectors.ConfigAsync(capture, cancellation), DeleteSinkAsync);

        // A target that is gone must not keep its pipeline alive.
        async Task DeleteSinkAsync()
        {
            if (await connectors.DeleteAsync(name, dropSlot: true) is not null)
                PipelineException.ThrowIf(await connectors.DeleteAsync(name, dropSlot: false));
        }
    }

    /// <summary>
    /// Deletes a source connector with its publication, slot and topics. What the database may refuse comes first, so
    /// that the request can be repeated.
    /// </summary>
    /// <param name="deleteReader">Runs while the topics still exist.</param>
    internal async Task DeleteCaptureAsync(ConnectorConfig source, Func<Task>? deleteReader = null)
    {
        IEnumerable<string> schemas = [SourceUrl(source.Given).Database];
        if (source.Given.TryGetValue("publication.name", out var publication))
        {
            var tables = await connectors.Plugins.Of(source.Given).TablesAsync(source, CancellationToken.None);
            schemas = tables.Select(table => table.Name.Split('.')[0]).Append("public").Distinct();
            var session = SessionOf(connectors.Plugins, source);
            PipelineException.ThrowIf(await connectors.TargetAsync(source.Name, TargetState.Stopped));
            await RelationalCopierOf(connectors.Plugins, session)
                .DropPublicationAsync(session, publication, CancellationToken.None);
        }
        PipelineException.ThrowIf(await connectors.DeleteAsync(source.Name, dropSlot: true));
        await (deleteReader?.Invoke() ?? Task.CompletedTask);
        using var topics = new PipelineTopics(source, connectors.BootstrapServers);
        await topics.DeleteAsync(await topics.OwnAsync(schemas, CancellationToken.None), CancellationToken.None);
    }
}
