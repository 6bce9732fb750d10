using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;
using Millrace.Base;
using Millrace.Connect.Cdc.Records;
using Millrace.Connect.Transforms;

namespace Millrace.Connect.Jdbc.Polling;

/// <summary>
/// Polls one table or the query. Owned by one task. Invariants:
/// 1. An offset is stored only after all rows with that position, so a restart neither repeats nor skips one of them.
/// 2. In bulk mode a poll is one Kafka transaction.
/// 3. Each poll describes the columns in the transaction that reads them.
/// </summary>
internal sealed partial class TablePoll(
    SourceSession session, PolledTable table, RecordOutput output, long? serverStart)
{
    private const string OffsetAhead = "offset_ahead";
    private readonly PollingSettings _settings = session.Settings;
    private readonly RestoreCheck _restores = new(session, table, serverStart);
    private RowRecords? _records;
    private bool _isChecked;

    public async Task RunAsync(CancellationToken cancellation)
    {
        // The clock is read first, so that the transaction sees every row that was committed by then.
        var clock = await session.ClockAsync(cancellation);
        await session.BeginAsync(cancellation);
        List<ResultColumn> columns;
        try
        {
            columns = await session.DescribeAsync(table, clock, cancellation);
        }
        catch (DbException e) when (table.Name is not null && e.SqlState is "42P01" or "42S02")
        {
            await session.QueryAsync("ROLLBACK", cancellation); // The table is dropped; the next search reports it.
            return;
        }

        if (_records is null || !_records.Columns.SequenceEqual(columns))
            _records = new RowRecords(table, columns, _settings);
        var select = $"SELECT {string.Join(", ", columns.Select(column => column.Expression))} FROM {table.From}";
        try
        {
            await (_settings.UsesIncrementing || _settings.UsesTimestamp
                ? ReadNewAsync(select, new OffsetColumns(session, table, columns), clock, cancellation)
                : ReadAllAsync(select, cancellation));
        }
        catch (FormatException e)
        {
            throw new ConnectorException($"a row of {table.Label} has no valid offset: {e.Message}",
                "correct the row or db.timezone, or leave the row out with a query", e);
        }
        Invariant.That(output.Uncompleted == 0);
        await session.QueryAsync("COMMIT", cancellation);
        foreach (var finding in _records.Findings)
            output.Report(finding);
    }

    private async Task ReadAllAsync(string select, CancellationToken cancellation)
    {
        output.Started();
        await session.ReadAsync(table.Name is null ? select : $"{select} {_settings.Suffix}",
            row => output.WriteAsync(_records!.Of(row), cancellation), cancellation);
        if (output.Uncompleted > 0)
            await output.CompleteAsync(cancellation);
    }

    private async Task ReadNewAsync(
        string select, OffsetColumns offsets, DatabaseClock clock, CancellationToken cancellation)
    {
        var now = offsets.NowMicros(clock);
        var start = await StartAsync(offsets, now, cancellation);
        if (!_isChecked)
            await CheckAsync(select, offsets, start, clock, cancellation);
        output.Started();
        var limit = now - _settings.Config[PollingProperties.TimestampDelayIntervalMs] * 1000;
        var batchRows = _settings.Config[PollingProperties.BatchMaxRows];

        // A LIMIT may cut the rows of the last position, so these wait until another position follows.
        List<ConnectRecord>? waiting = Limit().IsMatch(_settings.Suffix) ? [] : null;
        PollPosition? last = null;
        var lastRow = new object[_records!.Columns.Count];
        await session.ReadAsync(
            $"{select} WHERE {offsets.After(start, limit)} ORDER BY {offsets.Order} {_settings.Suffix}", TakeAsync,
            cancellation);
        if (last is not { } end)
            return;
        if (waiting is not null)
            await session.ReadAsync($"{select} WHERE {offsets.At(end)}",
                row => output.WriteAsync(_records!.Of(row), cancellation), cancellation);
        await CompleteAsync(end);

        ValueTask CompleteAsync(PollPosition position) => output.CompleteAsync(table.Partition,
            _restores.Marked(offsets.OffsetOf(position), select, lastRow, output.Offsets.Find(table.Partition)),
            cancellation);

        async ValueTask TakeAsync(object[] row)
        {
            var position = offsets.PositionOf(row);
            if (last is { } previous && previous != position)
            {
                for (var i = 0; i < waiting?.Count; i++)
                    await output.WriteAsync(waiting[i], cancellation);
                waiting?.Clear();
                if (output.Uncompleted >= batchRows)
                    await CompleteAsync(previous);
            }
            last = position;
            row.CopyTo(lastRow, 0);
            if (waiting is null)
                await output.WriteAsync(_records!.Of(row), cancellation);
            else
                waiting.Add(_records!.Of(row));
        }
    }

    private async Task<PollPosition> StartAsync(OffsetColumns offsets, long nowMicros, CancellationToken cancellation)
    {
        if ((output.Offsets.Find(table.Partition) ?? output.Offsets.Find(table.OldPartition)) is { } stored)
            return offsets.PositionOf(stored);
        if (!_settings.UsesTimestamp || _settings.Config[PollingProperties.TimestampInitial].Length == 0)
            return default;
        if (long.Parse(_settings.Config[PollingProperties.TimestampInitial], CultureInfo.InvariantCulture)
            is var millis and not -1)
            return offsets.OnOwnClock(new PollPosition(millis * 1000, null));

        // "Now" is stored at once. Otherwise a restart before the first row would skip the rows written meanwhile.
        var start = new PollPosition(nowMicros - 1, null);
        await output.CompleteAsync(table.Partition, offsets.OffsetOf(start), cancellation);
        return start;
    }

    /// <summary>Reports an offset that new rows may be below, as after TRUNCATE or a restore.</summary>
    private async Task CheckAsync(
        string select, OffsetColumns offsets, PollPosition start, DatabaseClock clock, CancellationToken cancellation)
    {
        _isChecked = true;
        if (output.Offsets.Find(table.Partition) is { } marked
            && await _restores.RunAsync(marked, select, offsets, cancellation) is { } judged)
            await output.CompleteAsync(table.Partition, judged, cancellation);
        var isAhead = _settings.UsesTimestamp ? start.Micros > offsets.NowMicros(clock)
            : start.Number is { } last && table.Name is not null
                && await session.QueryAsync($"SELECT MAX({offsets.Number}) FROM {table.From}", cancellation)
                    is [[{ } highest]]
                && long.TryParse(highest, CultureInfo.InvariantCulture, out var number) && number < last;
        var found = offsets.Findings(clock).Concat(_restores.Findings(output.Offsets.Find(table.Partition))).ToList();
        if (isAhead)
            found.Add(Finding.Wrong(OffsetAhead, table.FullName, $"{table.Label}: the offset is after "
                + (_settings.UsesTimestamp ? "the database's time" : "every row") + ", and rows below it are not read",
                "if the table was restored or its numbers have restarted, stop the connector and reset the offset"));
        if (output.Offsets.Find(table.Partition) is { } stored && offsets.IsOfOtherQuery(stored))
            found.Add(new Finding("query_changed", "the query has changed, and continues at the former one's offset, "
                + "so rows below it are not read", "to read them, stop the connector and reset the offset")
            { Severity = Severity.Hint });
        output.Report(finding => finding.Name is OffsetAhead or OffsetColumns.OtherZone or RestoreCheck.Name
            && finding.Table == table.FullName, found);
    }

    [GeneratedRegex(@"\b(limit|fetch)\b", RegexOptions.IgnoreCase)]
    private static partial Regex Limit();
}
