using Millrace.Connect.Cdc.Plugins;
using Millrace.Connect.Config;
using Millrace.Connect.Copying;
using Millrace.Connect.Journal;
using Millrace.Connect.Runtime;
using Millrace.Pipelines.Control;
using Millrace.Pipelines.Definitions;
using Millrace.Pipelines.Running;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Sources;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <inheritdoc cref="ISourceDatabase"/>
internal sealed class SourceDatabase(
    IConnectors connectors, ConnectorConfig capture, ICatalogSession session, FedSource source, SourceRuns runs)
    : ISourceDatabase
{
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(20);

    private IRawCopyView? _view;

    /// <summary>Null unless this node writes the source's tables.</summary>
    public required Brake? Brake { get; init; }

    public required LogEnd End { get; init; }

    public Task<List<string?[]>> QueryAsync(string sql, CancellationToken cancellation) =>
        SqlCaptures.TranslatedAsync(async () =>
        {
            try
            {
                return (await session.QueryAsync(sql, cancellation)).Rows;
            }
            catch (Exception e) when (session.IsRefusal(e))
            {
                throw new SqlException(SqlState.NotSupported, $"the database reports {e.Message.Split('\n')[0]}");
            }
        });

    public Task<Moment?> BeginAsync(IReadOnlyList<CatalogEntry> tables, CancellationToken cancellation) =>
        SqlCaptures.TranslatedAsync(async () =>
        {
            await CloseViewAsync();
            using var moment = await MeetAsync(tables, cancellation);
            if (moment is not null)
                await session.QueryAsync(_view!.BeginSql, cancellation);
            return moment?.Retain();
        });

    public Task<TableOrigin> OriginOfAsync(CatalogEntry table, CancellationToken cancellation) =>
        SqlCaptures.TranslatedAsync(async () =>
        {
            var found = _view!.Tables.FirstOrDefault(it => it.Names.FullName == table.CapturedTable)
                ?? throw new SqlException(
                    SqlState.NotSupported, $"the source no longer has table {table.CapturedTable}");
            var masked = (await _view.DescribeAsync([found], cancellation))[0].Row?.Fields?
                .Where(it => it.Schema.Parameters?.Any(note => note.Key is "masked" or "truncateLength") == true);
            return new TableOrigin($"{SqlType.Quote(found.Names.Schema)}.{SqlType.Quote(found.Names.Name)}",
                [.. (masked ?? []).Select(it => it.Name)],
                PipelineDefinition.RulesOf(source.Pipeline.AsSink()).GetValueOrDefault(found.Names.FullName)?.Where);
        });

    public async ValueTask DisposeAsync()
    {
        await session.DisposeAsync();
        await CloseViewAsync();
    }

    private ValueTask CloseViewAsync() => Interlocked.Exchange(ref _view, null)?.DisposeAsync() ?? default;

    /// <summary>
    /// Opens a view of the database. A moment equals it if the run has stopped just there, or if the tables have not
    /// changed between a moment before it and one after it.
    /// </summary>
    private async Task<Moment?> MeetAsync(IReadOnlyList<CatalogEntry> tables, CancellationToken cancellation)
    {
        var database = ((ICapturePlugin)connectors.Plugins.Of(capture.Given)).CopySourceOf(capture, _ => { });
        using var journal = new CaptureJournal(capture, connectors.BootstrapServers);
        using var earlier = await runs.MomentAsync(source.Entry, cancellation);
        if (await journal.EndAsync(cancellation) is not { } before)
            return null;
        using var hold = Brake is null ? null : await Brake.HoldAsync(cancellation);
        _view = (IRawCopyView)await database.OpenViewAsync(readers: 1, before.Source, cancellation);
        End.RequestMark();
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        timeout.CancelAfter(CatchUpTimeout);
        try
        {
            var at = await JournalSearch.FindAsync(journal, database, _view.Position, before, () => { }, timeout.Token);
            if (at is null)
                return null;
            hold?.MoveTo(at.Offset);
            await runs.AwaitAsync(source.Entry, checkpoint => OffsetOf(checkpoint) >= at.Offset, timeout.Token);
            using var moment = await runs.MomentAsync(source.Entry, cancellation);
            var hasStopped = hold is { Ended.IsCompleted: false }
                && OffsetOf(runs.CheckpointOf(source.Entry)) == at.Offset;
            return hasStopped || !tables.Any(it => moment.HasChangedSince(earlier, it.StoreId))
                ? moment.Retain() : null;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return null;
        }

        long? OffsetOf(SourceCheckpoint? checkpoint) =>
            FedPosition.Of(checkpoint) is { IsCopying: false, At: var it } && it.Journal == before.Journal
                ? it.Offset : null;
    }
}
