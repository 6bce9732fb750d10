using Millrace.Connect.Copying;
using Millrace.Pipelines.Definitions;
using Millrace.Streams.Catalogs;
using Millrace.Streams.Moments;
using Millrace.Streams.Queries;
using Millrace.Streams.Values;

namespace Millrace.Web.Sources;

/// <inheritdoc cref="ISourceDatabase"/>
internal sealed class SourceDatabase(ICatalogSession session, SourceMeeting meeting) : ISourceDatabase
{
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
            using var moment = await meeting.MeetAsync(tables, cancellation);
            if (moment is not null)
                await session.QueryAsync(((IRawCopyView)meeting.View).BeginSql, cancellation);
            return moment?.Retain();
        });

    public Task<TableOrigin> OriginOfAsync(CatalogEntry table, CancellationToken cancellation) =>
        SqlCaptures.TranslatedAsync(async () =>
        {
            var found = meeting.View.Tables.FirstOrDefault(it => it.Names.FullName == table.CapturedTable)
                ?? throw new SqlException(
                    SqlState.NotSupported, $"the source no longer has table {table.CapturedTable}");
            var masked = (await meeting.View.DescribeAsync([found], cancellation))[0].Row?.Fields?
                .Where(it => it.Schema.Parameters?.Any(note => note.Key is "masked" or "truncateLength") == true);
            var rules = PipelineDefinition.RulesOf(meeting.Source.Pipeline.AsSink());
            return new TableOrigin($"{SqlType.Quote(found.Names.Schema)}.{SqlType.Quote(found.Names.Name)}",
                [.. (masked ?? []).Select(it => it.Name)], rules.GetValueOrDefault(found.Names.FullName)?.Where);
        });

    public async ValueTask DisposeAsync()
    {
        await session.DisposeAsync();
        await meeting.DisposeAsync();
    }
}
