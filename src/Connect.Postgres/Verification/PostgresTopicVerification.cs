using Millrace.Connect.Cdc.Model;
using Millrace.Connect.Cdc.Verification;
using Millrace.Connect.Postgres.Replication;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Snapshots.Io;
using Millrace.Connect.Postgres.Verification.Io;

namespace Millrace.Connect.Postgres.Verification;

/// <summary>Scans PostgreSQL's tables. Each query's snapshot says exactly which events it has seen.</summary>
internal sealed class PostgresTopicVerification(IReadOnlyList<ComparedTable> tables, PostgresScanner scanner)
    : TopicVerification(tables, scanner.Access, scanner.Source)
{
    protected override bool IsOfOneTable(Exception error) => scanner.IsOfOneTable(error);

    protected override async Task<(IVisibleTransactions Seen, LogPosition End)> PositionAsync(
        CancellationToken cancellation)
    {
        var (seen, end) = await scanner.Session.PositionAsync(cancellation);
        return (seen, new LsnPosition(end));
    }

    protected override Task ScanAsync(
        ComparedTable table, TopicFold topic, TopicRows rows, CancellationToken cancellation) =>
        scanner.ReadAsync(table.Name, async view =>
        {
            await topic.ReadToAsync(new LsnPosition(view.High), Timeout, rows.Apply, cancellation);
            await ScanAsync(table, view, rows, cancellation);
            rows.Forget(view.Seen);
        }, cancellation);

    private async Task ScanAsync(ComparedTable table, TableView view, TopicRows rows, CancellationToken cancellation)
    {
        var read = view.Read;
        var money = await MoneyCheck.OfAsync(scanner.Session.Sql, read, cancellation);
        await scanner.Session.CopyAsync(read.Query(read.Columns + money.Columns), line =>
        {
            CopyText.Parse(line, Change.After);
            table.Rows++;
            Progress(table);
            if (!TryRender(table, read.Schema, out var key, out var row))
                return;
            if ((rows.Compare(key, row, view.Seen) ?? money.Compare(Change.After)) is { } difference)
                Found(table, key, difference);
        }, cancellation);
    }
}
