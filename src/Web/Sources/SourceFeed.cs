using System.Diagnostics;
using Millrace.Client;
using Millrace.Client.Consuming;
using Millrace.Connect;
using Millrace.Connect.Config;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Hosting;
using Millrace.Pipelines.Products;
using Millrace.Pipelines.Running;
using Millrace.Pipelines.Status;
using Millrace.Pipelines.Targets;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Inputs;
using Millrace.Streams.Queries;
using Millrace.Streams.Sessions;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <summary>
/// Runs the pipeline of a source's tables, once for each of the source's revisions. It notes a stop in the catalog,
/// where the statements of all nodes see it. Single use.
/// </summary>
internal sealed class SourceFeed(
    IConnectors connectors, SqlEngine engine, CatalogEntry entry, Func<CancellationToken, Task<ISourceSession>> open)
{
    private const long ReportedLagMs = 3000;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(500);

    /// <summary>Errors that last longer count as a stop.</summary>
    private static readonly TimeSpan RetryTime = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan ZoneInterval = TimeSpan.FromSeconds(30), ImportInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan PollTimeout = TimeSpan.FromMinutes(1);

    private IReadOnlyDictionary<string, string> _secrets = new Dictionary<string, string>();
    private volatile string? _journal;

    public required Brake Brake { get; init; }

    private bool IsStoppedForRehearsal => connectors.Plugins.Context.IsRehearsal
        && connectors.States.FirstOrDefault(it => it.Name == entry.Connector)?.State
            is null or "UNASSIGNED" or "STOPPED";

    /// <summary>Runs until it is cancelled, or the source is dropped.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        // The pipeline would take a long restore of the store for a frozen connection.
        (await open(cancellation)).Dispose();

        // The tables are copied from the database even while their capture is stopped.
        while (IsStoppedForRehearsal && Latest() is not null)
            await SharedTicks.NextAsync(Tick, cancellation);
        for (var source = Latest(); source is not null && !cancellation.IsCancellationRequested; source = Latest())
        {
            await RunAsync(source, cancellation);

            // On another node, the pipeline can have written a note after DROP SOURCE.
            if (Latest() is null)
                await ForgetAsync(connectors, entry);
        }

        FedSource? Latest() => FedSource.In(engine.Catalog.Current, entry);
    }

    /// <inheritdoc cref="ISqlConnectors.ForgetAsync"/>
    public static async Task ForgetAsync(IConnectors connectors, CatalogEntry source)
    {
        if (connectors.Properties(source.Connector) is not { } kept || !JournalProperties.HasJournal(kept))
            return;
        var capture = await connectors.ConfigAsync(source.Connector, CancellationToken.None);
        using var notes = new StateTopic(capture, connectors.BootstrapServers);
        await notes.ForgetAsync(SqlSource.ReaderPrefix + source.Id, CancellationToken.None);
        await new PipelineRemoval(connectors).NarrowAsync(source.Connector, SqlSource.ReaderPrefix + source.Id);
    }

    private async Task RunAsync(FedSource source, CancellationToken cancellation)
    {
        var pipeline = source.Pipeline;
        var output = new ConnectorOutput(notice => engine.Host.Log(notice.From("source", entry.Name)),
            text => SourceOptions.Respell(Secrets.Redact(text, _secrets)))
        {
            Render = command => SourceOptions.StatementOf(command, entry.Name),
        };
        var run = new HostedRun(new PipelineHost { Connectors = connectors }, pipeline.Reader, pipeline.Capture, output)
        {
            Sql = new SqlReader(pipeline, (context, token) => OpenAsync(source, context, token)),
        };
        var definition = PipelineDefinition.Of(pipeline.AsSink(), new Dictionary<string, string>());
        var policy = new RunPolicy(pipeline.Reader, run.Repairs)
        {
            Jobs = definition.Jobs ?? PipelineSettings.DefaultJobs,
            SetsAside = definition.OnError == PipelineOptions.SetAside,
            Adopts = true,
            Brake = Brake,
            IsOfCapture = true,
        };
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        var running = run.RunAsync(policy, _ => Task.CompletedTask, ended.Token);
        var following = Task.WhenAll(
            PollAsync(ZoneInterval, token => ReadZoneAsync(source, token), ended.Token),
            PollAsync(ImportInterval, CheckImportsAsync, ended.Token));
        await WatchAsync(source, run.Progress, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await ended.CancelAsync();
        await following.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await running;
    }

    private async Task<ITarget> OpenAsync(FedSource source, TargetContext context, CancellationToken cancellation)
    {
        _secrets = context.Capture.Given;
        var scheme = connectors.Plugins.SourceOf(context.Capture);
        if (scheme.HasDocuments && !context.Capture.All["capture.mode"].Contains("full", StringComparison.Ordinal))
            throw new ConnectorException($"the updates of connector {entry.Connector} lack their documents",
                "remove its capture.mode, and run " + Remedy.Resync(source.Pipeline.Reader));
        _journal = context.Capture[JournalProperties.Topic];
        await EncryptJournalAsync(_journal, cancellation);
        return new TablesTarget(await open(cancellation), new(source, engine.Catalog, scheme, context), context)
        {
            CreatesTopics = !source.Capture.LacksTopics,
        };
    }

    /// <summary>The capture does that before its first record, unless it may not read its topics' settings.</summary>
    private async Task EncryptJournalAsync(string journal, CancellationToken cancellation)
    {
        var catalog = engine.Catalog.Current;
        var topics = catalog.Entries.Values.Where(it => it.Input == entry.Name)
            .Select(table => catalog.RelationOf(table).Topic).OfType<string>();
        if (engine.Host.Limits.MasterKeys is not null && await engine.Server.IsAnyEncryptedAsync(topics, cancellation)
            && await engine.Server.AwaitTopicAsync(journal, cancellation) is not null)
            await engine.Server.EncryptAsync(journal, cancellation);
    }

    /// <summary>Returns when the source has another revision.</summary>
    private async Task WatchAsync(FedSource source, RunProgress progress, CancellationToken cancellation)
    {
        var retrying = Stopwatch.StartNew();
        for (var now = source; now?.Revision == source.Revision; now = now.Again(engine.Catalog.Current))
        {
            var report = progress.Summary;
            if (report.Phase != RunPhase.Retrying)
                retrying.Restart();
            var problem = report.Phase == RunPhase.Failed ? report.Problem
                : retrying.Elapsed > RetryTime ? now.Capture.Problem ?? report.Problem : null;
            if (problem != now.Capture.Problem)
                await source.ChangeAsync(
                    engine.Catalog, it => it.With(it.Capture with { Problem = problem }), cancellation)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await NoteFindingsAsync(now, report, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await NoteLagAsync(cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await SharedTicks.NextAsync(Tick, cancellation);
        }
    }

    /// <summary>A text that only counts something does not rewrite the catalog.</summary>
    private Task NoteFindingsAsync(FedSource source, RunReport report, CancellationToken cancellation)
    {
        var wrong = report.Findings.Where(it => it.IsWrong)
            .Select(it => new SqlFinding(it.Name, it.Problem, it.Cure) { Table = it.Table }).ToList();
        var noted = (source.Entry.Findings ?? []).Select(it => (it.Name, it.Table));
        return wrong.Select(it => (it.Name, it.Table)).ToHashSet().SetEquals(noted) ? Task.CompletedTask
            : source.ChangeAsync(engine.Catalog,
                it => it.Catalog.With(entry.Name, it.Entry with { Findings = wrong.Count > 0 ? wrong : null }),
                cancellation);
    }

    /// <summary>Asks the broker only while the tables are behind. The pipeline's own report has the stored
    /// position, which an idle source seldom writes.</summary>
    private async Task NoteLagAsync(CancellationToken cancellation)
    {
        var lag = 0L;
        if (FedPosition.Of(engine.Sources.CheckpointOf(entry)) is { At: var position } && _journal is { } journal
            && DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - position.CurrentAtMs > ReportedLagMs)
        {
            var ends = await engine.Server.OffsetsAsync(journal, OffsetSpec.LastStable, cancellation);
            lag = Math.Max(0, ends.Values.Sum() - position.Offset);
        }
        engine.Sources.Lags[entry.Id] = lag;
    }

    /// <summary>No log shows a change of the time zone, a view or a function. The pipeline reports outages.</summary>
    private static async Task PollAsync(
        TimeSpan interval, Func<CancellationToken, Task> read, CancellationToken cancellation)
    {
        while (true)
        {
            await Task.Delay(interval, cancellation);
            using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            timeout.CancelAfter(PollTimeout);
            await read(timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task CheckImportsAsync(CancellationToken cancellation) =>
        engine.Imports.RunAsync(entry, engine.Host.Captures!, cancellation);

    private async Task ReadZoneAsync(FedSource source, CancellationToken cancellation)
    {
        if (source.Again(engine.Catalog.Current)?.Capture.Facts is not { TimeZone: not null } known)
            return;
        var capture = await connectors.ConfigAsync(entry.Connector, cancellation);
        var zone = await connectors.Plugins.SourceOf(capture).TimeZoneAsync(capture, cancellation);
        if (zone != known.TimeZone)
            await source.ChangeAsync(engine.Catalog,
                it => it.With(it.Capture with { Facts = (it.Capture.Facts ?? known) with { TimeZone = zone } }),
                cancellation);
    }
}
