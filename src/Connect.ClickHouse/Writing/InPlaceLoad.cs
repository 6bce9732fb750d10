using Millrace.Connect.ClickHouse.Sessions;
using Millrace.Connect.ClickHouse.Tables;
using Millrace.Connect.Sinks;
using Millrace.Pipelines.Sinks;

namespace Millrace.Connect.ClickHouse.Writing;

/// <summary>Overwrites a table's rows, so that they keep their unchanged values, and deletes the older ones.</summary>
internal sealed class InPlaceLoad(Session session, TableDdl ddl, Table table, long version) : ITableLoad
{
    public bool WritesInPlace => true;

    public async Task WriteAsync(SinkBatch rows, CancellationToken cancellation)
    {
        foreach (var some in rows.Records.Chunk(session.Settings.Config[SinkProperties.BatchSize]))
        {
            var key = session.Settings.KeyOf(some[0]);
            var columns = SourceColumn.AllOf(some, record => record.Row, key);
            var present = await ddl.PrepareAsync(table.Name, columns, key, cancellation);
            await new TableChanges(session, present, key, rows, highest: 0).WriteAsync([.. some], cancellation);
        }
    }

    public Task CompleteAsync(CancellationToken cancellation) => Task.CompletedTask;

    public async Task SwapAsync(CancellationToken cancellation)
    {
        var hasViews = table.Entry.Views.Length > 0;
        if (hasViews && !await new ViewFeed(session, table, version).TrySendDeletionsAsync(cancellation))
            ddl.ReportViews(table, "cleared of the rows that its source lacks");
        await ddl.DeleteBeforeAsync(table, Versions.OfRow(version), cancellation);
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
