using System.Diagnostics;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

public sealed partial class PgConnection
{
    private static string CopyField(string? text, bool isCsv)
    {
        if (text is null)
            return isCsv ? "" : @"\N";
        if (!isCsv)
            return text.Replace(@"\", @"\\").Replace("\n", @"\n").Replace("\r", @"\r").Replace("\t", @"\t");
        var needsQuotes = text is "" or @"\." || text.AsSpan().ContainsAny(",\"\r\n");
        return needsQuotes ? $"\"{text.Replace("\"", "\"\"")}\"" : text;
    }

    private async Task<SqlDescription> DescriptionOfAsync(Statement? statement, List<SqlType> given)
    {
        if (statement is null or SessionStatement or FetchRows || IsSetting(statement))
            return new SqlDescription(given, statement is ShowStatement show ? Show(show).Columns : null);
        var query = (statement as CopyOut)?.Query ?? (statement as DeclareCursor)?.Query;
        var description = await new PgCatalog(_settings, ProcessId)
            .BindAsync(session, () => session.DescribeAsync(query ?? statement, given, closing), closing);
        return query is null ? description : description with { Columns = null };
    }

    /// <summary>Executes a portal, or continues it, and writes its rows and its end.</summary>
    private async Task RunAsync(Portal portal, long maxRows)
    {
        RequireUser();
        _current = portal.Prepared;
        switch (portal.Prepared.Command?.Statement)
        {
            case null:
                wire.Begin('I').End();
                break;
            case DeclareCursor or SessionStatement or CopyOut when portal.Result is not null:
                throw new SqlException(SqlState.NotInPrerequisiteState, "the portal cannot be run again");
            case SessionStatement statement:
                portal.Result = new SqlResult("");
                Complete(await ApplyAsync(statement));
                break;
            case DeclareCursor declare:
                await DeclareAsync(portal, declare);
                break;
            case FetchRows fetch:
                await FetchAsync(portal, fetch, maxRows);
                break;
            case CopyOut copy:
                await WatchAsync(portal, () => CopyAsync(portal, copy));
                break;
            case var statement:
                await WatchAsync(portal, () => ReturnAsync(portal, statement, maxRows));
                break;
        }
    }

    /// <summary>Applies cancel requests and statement_timeout to a portal while it runs.</summary>
    private async Task WatchAsync(Portal portal, Func<Task> run)
    {
        if (portal.HasFailed)
            throw new SqlException(SqlState.NotInPrerequisiteState, "the cursor has failed and cannot be run again");
        lock (_lock)
        {
            _running = !_isCancelled ? portal.Cancellation
                : throw new SqlException(SqlState.QueryCanceled, "canceling statement due to user request");
        }
        portal.Cancellation.CancelAfter(_settings.StatementTimeout ?? Timeout.InfiniteTimeSpan);
        try
        {
            await run();
        }
        catch (Exception error) when (error is SqlException or OperationCanceledException)
        {
            portal.HasFailed = true;
            if (error is SqlException { State: not SqlState.QueryCanceled })
                throw;
            throw new SqlException(SqlState.QueryCanceled,
                $"canceling statement due to {(_isCancelled ? "user request" : "statement timeout")}");
        }
        finally
        {
            lock (_lock)
                _running = null;
            portal.Cancellation.CancelAfter(Timeout.InfiniteTimeSpan);
        }
    }

    private async Task<SqlResult> StartAsync(Portal portal, Statement statement)
    {
        if (IsSetting(statement))
            return Started(portal, Show((ShowStatement)statement));
        var isChange = SqlSession.IsChange(statement);
        if (isChange && _settings.IsReadOnly)
            throw new SqlException(PgState.ReadOnly, "cannot change anything in a read-only transaction");
        IsolateReads();
        var cancellation = portal.Cancellation.Token;
        var result = await new PgCatalog(_settings, ProcessId)
            .BindAsync(session, () => session.ExecuteAsync(statement, portal.Parameters, cancellation), cancellation);
        if (isChange)
            NoteChange();
        return Started(portal, result);
    }

    private SqlResult Started(Portal portal, SqlResult result)
    {
        portal.ColumnTypes = TypesOf(result.Columns ?? []);
        if (portal.Prepared.ColumnTypes?.SequenceEqual(portal.ColumnTypes, PgType.ByOid) != false)
            return portal.Result = result;
        result.Release?.Invoke();
        throw new SqlException(SqlState.NotSupported, "cached plan must not change result type");
    }

    private PgType[] TypesOf(IReadOnlyList<Column> columns)
    {
        var types = Types;
        return [.. columns.Select(column => types.OfValue(column.Type))];
    }

    private async Task ReturnAsync(Portal portal, Statement statement, long maxRows)
    {
        var result = portal.Result ?? await StartAsync(portal, statement);
        if (result.Columns is not { } columns)
        {
            Complete(result.Command);
            return;
        }
        if (portal.Prepared.Description is null)
            WriteColumns(columns, portal.ColumnTypes, []);
        var (count, isDone) = await SendAsync(
            portal, row => WriteRow('D', row, portal, portal.Formats), maxRows, isPaged: maxRows < long.MaxValue);
        if (isDone)
            Complete(result.Command == "SELECT" ? $"SELECT {count}" : result.Command);
        else
            wire.Begin('s').End();
    }

    private async Task DeclareAsync(Portal portal, DeclareCursor declare)
    {
        if (!IsInTransaction && !declare.Holds)
            throw new SqlException(PgState.NoTransaction, "DECLARE CURSOR can only be used in transaction blocks")
            {
                Hint = "Send BEGIN first, or declare the cursor WITH HOLD.",
            };
        RequireFreePortal(declare.Name);
        var query = new Prepared(portal.Prepared.Text, portal.Prepared.Command! with { Statement = declare.Query })
        {
            Description = new SqlDescription([], null),
        };
        var cursor = _portals[declare.Name] = new Portal(query, portal.Parameters, closing)
        {
            IsCursor = true,
            Holds = declare.Holds,
        };
        try
        {
            await WatchAsync(cursor, () => StartAsync(cursor, declare.Query));
        }
        catch (SqlException)
        {
            await ClosePortalAsync(declare.Name);
            throw;
        }
        portal.Result = new SqlResult("");
        Complete("DECLARE CURSOR");
    }

    private async Task FetchAsync(Portal portal, FetchRows fetch, long maxRows)
    {
        _current = null; // The places of the cursor's errors are in an earlier text.
        var cursor = PortalOf(fetch.Cursor);
        var columns = cursor.Result?.Columns
            ?? throw new SqlException(PgState.UndefinedCursor, $"\"{fetch.Cursor}\" is not an open cursor");
        if (portal.Prepared.Description is null && !fetch.Skips)
            WriteColumns(columns, cursor.ColumnTypes, []);
        Action<Datum[]> write = fetch.Skips ? _ => { } : row => WriteRow('D', row, cursor, portal.Formats);
        await WatchAsync(cursor, async () =>
        {
            var (count, isDone) = await SendAsync(cursor, write,
                Math.Min(fetch.Count - portal.Fetched, maxRows), isPaged: true, fetch.Timeout);
            if ((portal.Fetched += count) < fetch.Count && count == maxRows && !isDone)
                wire.Begin('s').End();
            else
                Complete($"{(fetch.Skips ? "MOVE" : "FETCH")} {count}");
        });
    }

    private async Task CopyAsync(Portal portal, CopyOut copy)
    {
        var columns = (await StartAsync(portal, copy.Query)).Columns!;
        var format = copy.IsBinary ? 1 : 0;
        wire.Begin('H').Byte(format).Short(columns.Count);
        foreach (var _ in columns)
            wire.Short(format);
        wire.End();
        if (copy.HasHeader)
            WriteLine(columns.Select(column => column.Name));
        var count = copy.IsBinary ? await CopyBinaryAsync(portal) : (await SendAsync(portal,
            row => WriteLine(columns.Select((column, i) => PgValues.Format(row[i], InZone(column.Type)))),
            long.MaxValue)).Count;
        wire.Begin('c').End();
        Complete($"COPY {count}");

        void WriteLine(IEnumerable<string?> fields)
        {
            var line = string.Join(copy.IsCsv ? ',' : '\t', fields.Select(field => CopyField(field, copy.IsCsv)));
            wire.Begin('d').Utf8(line).Byte('\n').End();
        }
    }

    /// <summary>Npgsql expects the header in the message of the first row, as PostgreSQL sends it.</summary>
    private async Task<long> CopyBinaryAsync(Portal portal)
    {
        byte[] header = [.. "PGCOPY\n"u8, 0xff, .. "\r\n\0"u8, .. new byte[2 * sizeof(int)]];
        var (count, _) = await SendAsync(portal, row =>
        {
            WriteRow('d', row, portal, [true], header);
            header = [];
        }, long.MaxValue);
        wire.Begin('d').Bytes(header).Short(-1).End();
        return count;
    }

    /// <summary>Writes rows until the result ends or the limit is reached.</summary>
    /// <param name="isPaged">Whether a subscription stops once it has some rows, and waits for no more.</param>
    /// <param name="timeout">How long a paged subscription waits for its first row.</param>
    private async Task<(long Count, bool IsDone)> SendAsync(
        Portal portal, Action<Datum[]> write, long maxRows, bool isPaged = false, TimeSpan? timeout = null)
    {
        var count = 0L;
        var started = Stopwatch.GetTimestamp();
        var isEndless = portal.Result!.IsEndless;
        for (var hasWaited = false; ; hasWaited = true)
        {
            for (; portal.HasRow && count < maxRows; count++)
            {
                write(portal.Take());
                if (wire.IsFull)
                    await FlushAsync();
            }
            if (count == maxRows || (isEndless && isPaged
                && (count > 0 || (hasWaited && Stopwatch.GetElapsedTime(started) >= timeout))))
                return (count, false);
            if (isEndless)
                await FlushAsync();
            if (isEndless && HasLeft())
                throw new EndOfStreamException();
            if (isEndless)
                RequireUser();
            if (!await portal.FillAsync())
                return (count, true);
        }
    }

    private void WriteColumns(IReadOnlyList<Column> columns, IReadOnlyList<PgType> types, IReadOnlyList<bool> formats)
    {
        var known = Types;
        wire.Begin('T').Short(columns.Count);
        foreach (var (i, column) in columns.Index())
        {
            var relation = known.OidOf(column.Origin);
            wire.Text(column.Name).Int(relation).Short(relation == 0 ? 0 : column.Origin!.Position)
                .Int(types[i].Oid).Short(types[i].Length)
                .Int(PgType.ModifierOf(column.Type)).Short(Portal.IsBinary(formats, i) ? 1 : 0);
        }
        wire.End();
    }

    private void WriteRow(
        char message, Datum[] row, Portal source, IReadOnlyList<bool> formats, ReadOnlySpan<byte> header = default)
    {
        var columns = source.Result!.Columns!;
        var types = source.ColumnTypes;
        wire.Begin(message).Bytes(header).Short(columns.Count);
        try
        {
            for (var i = 0; i < columns.Count; i++)
                PgValues.Write(wire, row[i], InZone(columns[i].Type), Portal.IsBinary(formats, i), types[i]);
        }
        catch
        {
            wire.Abandon();
            throw;
        }
        wire.End();
    }

    private SqlType InZone(SqlType type) => type.Leaf switch
    {
        { Kind: TypeKind.TimestampTz } => type.In(_settings.TimeZone),
        { Declared: not null, OtherName: "tstzrange" or "tstzmultirange" } =>
            PgValues.WithBoundsIn(_settings.TimeZone, type),
        _ => type,
    };

    private void Complete(string tag)
    {
        WriteNotices();
        wire.Begin('C').Text(tag).End();
    }
}
