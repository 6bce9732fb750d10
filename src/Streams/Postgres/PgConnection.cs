using System.Collections.Concurrent;
using Millrace.Streams.Planning;
using Millrace.Streams.Sessions;
using Millrace.Streams.Syntax;
using Millrace.Streams.Values;

namespace Millrace.Streams.Postgres;

/// <summary>
/// Serves a client that has logged in, with PostgreSQL's simple and extended query protocols.
/// 1. Rows are computed only as fast as the client reads them, so a slow client holds one batch and one buffer.
/// 2. After an error in the extended protocol, messages are skipped until Sync.
/// 3. Only <see cref="Cancel"/> may be called from another thread.
/// </summary>
/// <param name="closing">Ends the connection.</param>
public sealed partial class PgConnection(PgStream wire, SqlSession session, string user, CancellationToken closing)
{
    public const string Database = "millrace";

    /// <summary>The application_name of <c>millrace sql</c>.</summary>
    public const string OwnClient = "millrace sql";

    private const int MaxStatements = 1000, MaxStatementChars = 8 << 20, MaxPortals = 32;

    private readonly Dictionary<string, Prepared> _statements = [];
    private readonly Dictionary<string, Portal> _portals = [];
    private readonly ConcurrentQueue<(string Text, bool IsWarning)> _notices = [];
    private readonly PgSettings _settings = new(user, session.ServerDefaults);
    private readonly Lock _lock = new();
    private CancellationTokenSource? _running;
    private bool _isCancelled;
    private bool _isIdle;
    private bool _isSkipping;

    /// <summary>The statement to which the place of an error refers.</summary>
    private Prepared? _current;

    public int ProcessId { get; init; }

    /// <summary>The key that a cancel request must have.</summary>
    public int Secret { get; init; }

    /// <summary>Whether the client has closed its end, which an idle subscription would not notice.</summary>
    public Func<bool> HasLeft { get; init; } = () => false;

    /// <summary>Whether the user still exists.</summary>
    public Func<bool> IsUserValid { get; init; } = () => true;

    /// <summary>Our own client loads no types, so it gets only those that each of its releases knows.</summary>
    private PgTypes Types => _settings["application_name"] == OwnClient ? PgTypes.Basic
        : PgTypes.Of(session.Catalog, session.ServerDefaults);

    /// <summary>Cancels the request that is being handled, if there is one.</summary>
    public void Cancel()
    {
        lock (_lock)
        {
            _isCancelled = true;
            _ = _running?.CancelAsync();
        }
    }

    /// <summary>Returns when the client ends the session.</summary>
    /// <param name="parameters">The settings of the startup message.</param>
    /// <exception cref="SqlException">The connection must end with this error.</exception>
    /// <exception cref="IOException">The connection is lost.</exception>
    public async Task RunAsync(IEnumerable<KeyValuePair<string, string>> parameters)
    {
        session.Notice = _settings.Warn = text => _notices.Enqueue((text, IsWarning: true));
        session.Inform = text => _notices.Enqueue((text, IsWarning: false));
        foreach (var (name, value) in parameters)
        {
            try
            {
                _settings.Start(name, value);
            }
            catch (SqlException refused) when (!name.Equals("client_encoding", StringComparison.OrdinalIgnoreCase))
            {
                // Drivers send the time zone of their machine unasked.
                session.Notice($"ignored a connection parameter: {refused.Message}");
            }
        }
        _settings.Report(wire);
        wire.Begin('K').Int(ProcessId).Int(Secret).End();
        try
        {
            await ReadyAsync();
            while (await wire.ReadAsync("QPBDECSHFXdcf", isLoggedIn: true, closing) is { Type: not 'X' } message)
                await HandleAsync(message);
        }
        finally
        {
            await ClosePortalsAsync(_ => true);
        }
    }

    private static bool IsBinary(PgMessage message) => message.Short() is <= 1 and var code ? code == 1
        : throw PgMessage.Violation("unsupported format code");

    private static string NameIn(PgMessage message) => message.Text() is { Length: <= Limits.NameLength } name ? name
        : throw new SqlException(SqlState.InvalidName, $"a name must have at most {Limits.NameLength} characters");

    private void RequireUser()
    {
        if (!IsUserValid())
            throw new SqlException(PgState.InvalidAuthorization, $"user \"{user}\" no longer exists");
    }

    private async Task HandleAsync(PgMessage message)
    {
        if (_isSkipping && message.Type != 'S')
            return;
        lock (_lock)
        {
            _isCancelled = _isCancelled && !_isIdle;
            _isIdle = false;
            _current = null;
        }
        try
        {
            await (message.Type switch
            {
                _ when message.IsTooLarge => throw new SqlException(
                    SqlState.LimitExceeded, $"the message has more than {PgStream.MaxMessageBytes} bytes"),
                'Q' => QueryAsync(message),
                'P' => ParseAsync(message),
                'B' => BindAsync(message),
                'D' => DescribeAsync(message),
                'E' => ExecuteAsync(message),
                'C' => CloseAsync(message),
                'F' => throw SqlException.Unsupported("the function call protocol"),
                _ => Task.CompletedTask,
            });
        }
        catch (SqlException error) when (error.State != PgState.InvalidAuthorization)
        {
            closing.ThrowIfCancellationRequested();
            WriteNotices();
            wire.Report("ERROR", error, PositionOf(error));
            _isSkipping = true;
        }
        if (message.Type is 'Q' or 'S' or 'F')
            await ReadyAsync();
        else if (message.Type == 'H' || _isSkipping || wire.IsFull)
            await FlushAsync();
    }

    /// <summary>PostgreSQL counts code points, from 1.</summary>
    private int PositionOf(SqlException error)
    {
        if (error.At.Line == 0 || _current is not var (text, command))
            return 0;
        var offset = Math.Clamp(error.At.Offset + (command?.Offset ?? 0), 0, text.Length);
        return 1 + text.Take(offset).Count(unit => !char.IsLowSurrogate(unit));
    }

    private async Task ReadyAsync()
    {
        if (!IsInTransaction)
            await EndTransactionAsync();
        WriteNotices();
        _settings.Report(wire);
        wire.Begin('Z').Byte(IsInTransaction ? 'T' : 'I').End();
        _isSkipping = false;
        _isIdle = true;
        await FlushAsync();
    }

    private Task FlushAsync()
    {
        WriteNotices();
        return wire.FlushAsync(closing);
    }

    private void WriteNotices()
    {
        while (_notices.TryDequeue(out var notice))
        {
            if (notice.IsWarning && _settings.ShowsWarnings)
                wire.Report("WARNING", new SqlException(PgState.Warning, notice.Text));
            else if (_settings.ShowsNotices)
                wire.Report("NOTICE", new SqlException(PgState.Success, notice.Text));
        }
    }

    private List<PgCommand> Parse(string text)
    {
        _current = new Prepared(text, null);
        return PgCommand.Parse(text);
    }

    private async Task QueryAsync(PgMessage message)
    {
        var text = message.Text();
        message.End();
        await ClosePortalAsync("");
        var commands = Parse(text);
        if (commands.Count == 0)
            wire.Begin('I').End();
        foreach (var command in commands)
        {
            await using var portal = new Portal(new Prepared(text, command), [], closing);
            await RunAsync(portal, long.MaxValue);
            if (wire.IsFull)
                await FlushAsync();
        }
    }

    private async Task ParseAsync(PgMessage message)
    {
        var name = NameIn(message);
        var text = message.Text();
        var given = message.List(message.Int);
        message.End();
        _statements.Remove("");
        if (_statements.ContainsKey(name))
            throw new SqlException(PgState.DuplicateStatement, $"prepared statement \"{name}\" already exists");
        var commands = Parse(text);
        if (commands.Count > 1)
            throw new SqlException(SqlState.SyntaxError, "cannot insert multiple commands into a prepared statement");
        var prepared = _current = new Prepared(text, commands.FirstOrDefault());
        if (given.Exists(oid => oid != 0 && Types.Find(oid) is null))
            await session.CatalogAsync(closing); // The client can have a new type from another node.
        var declared = given.ConvertAll(Types.OfParameter);
        var description = await DescriptionOfAsync(
            prepared.Command?.Statement, declared.ConvertAll(it => it?.Type ?? SqlType.Unknown));
        prepared = prepared with
        {
            Description = description,
            ParameterTypes =
                [.. description.Parameters.Select((type, i) => declared.ElementAtOrDefault(i) ?? Types.OfValue(type))],
            ColumnTypes = description.Columns is { } columns ? TypesOf(columns) : null,
        };
        if (name != "" && (_statements.Count >= MaxStatements || _statements.Values.Append(prepared)
            .Sum(it => it.Text.Length + it.ParameterTypes.Count) > MaxStatementChars))
            throw new SqlException(SqlState.LimitExceeded,
                $"a connection may keep {MaxStatements} prepared statements with {MaxStatementChars} characters");
        _statements[name] = prepared;
        wire.Begin('1').End();
    }

    private async Task BindAsync(PgMessage message)
    {
        var name = NameIn(message);
        var prepared = StatementOf(NameIn(message));
        var formats = message.List(() => IsBinary(message));
        var values = message.List(message.Value);
        var results = message.List(() => IsBinary(message));
        message.End();
        var types = prepared.Description!.Parameters;
        if (values.Count != types.Count || (formats.Count > 1 && formats.Count != types.Count))
            throw PgMessage.Violation(
                $"bind message supplies {values.Count} parameters, but the statement requires {types.Count}");
        if (results.Count > 1 && results.Count != ColumnsOf(prepared).Columns?.Count)
            throw PgMessage.Violation("bind message has not one result format for each column");
        var parameters = values.Select((value, i) => new SqlParameter(types[i], PgValues.Read(
            value, prepared.ParameterTypes[i], InZone(types[i]), Portal.IsBinary(formats, i), _settings.TimeZone)));
        if (name == "")
            await ClosePortalAsync(name);
        RequireFreePortal(name);
        _portals[name] = new Portal(prepared, [.. parameters], closing) { Formats = results };
        wire.Begin('2').End();
    }

    private Task DescribeAsync(PgMessage message)
    {
        var (isStatement, name) = Target(message);
        var portal = isStatement ? null : PortalOf(name);
        var prepared = portal?.Prepared ?? StatementOf(name);
        var (columns, types) = portal?.Result?.Columns is { } own ? (own, portal.ColumnTypes) : ColumnsOf(prepared);
        if (isStatement)
        {
            wire.Begin('t').Short(prepared.ParameterTypes.Count);
            foreach (var type in prepared.ParameterTypes)
                wire.Int(type.Oid);
            wire.End();
        }
        if (columns is null || prepared.Command?.Statement is CopyOut)
            wire.Begin('n').End();
        else
            WriteColumns(columns, types!, portal?.Formats ?? []);
        return Task.CompletedTask;
    }

    private Task ExecuteAsync(PgMessage message)
    {
        var portal = PortalOf(NameIn(message));
        var maxRows = message.Int();
        message.End();
        return RunAsync(portal, maxRows > 0 ? maxRows : long.MaxValue);
    }

    private async Task CloseAsync(PgMessage message)
    {
        var (isStatement, name) = Target(message);
        if (isStatement)
            _statements.Remove(name);
        else
            await ClosePortalAsync(name);
        wire.Begin('3').End();
    }

    private static (bool IsStatement, string Name) Target(PgMessage message)
    {
        var kind = (char)message.Byte();
        var name = NameIn(message);
        message.End();
        return kind is 'S' or 'P' ? (kind == 'S', name) : throw PgMessage.Violation("invalid message subtype");
    }

    private Prepared StatementOf(string name) => _statements.GetValueOrDefault(name)
        ?? throw new SqlException(PgState.UndefinedStatement, $"prepared statement \"{name}\" does not exist");

    private Portal PortalOf(string name) => _portals.GetValueOrDefault(name)
        ?? throw new SqlException(PgState.UndefinedCursor, $"cursor \"{name}\" does not exist");

    private (IReadOnlyList<Column>? Columns, IReadOnlyList<PgType>? Types) ColumnsOf(Prepared prepared) =>
        prepared.Command?.Statement is FetchRows { Skips: false } fetch && PortalOf(fetch.Cursor) is var cursor
        ? (cursor.Result?.Columns, cursor.ColumnTypes) : (prepared.Description?.Columns, prepared.ColumnTypes);

    private void RequireFreePortal(string name)
    {
        if (_portals.ContainsKey(name))
            throw new SqlException(PgState.DuplicateCursor, $"cursor \"{name}\" already exists");
        if (name != "" && _portals.Keys.Count(it => it != "") >= MaxPortals)
            throw new SqlException(SqlState.LimitExceeded, $"a connection may have {MaxPortals} open cursors");
    }

    private async Task ClosePortalAsync(string name)
    {
        if (_portals.Remove(name, out var portal))
            await portal.DisposeAsync();
    }

    private async Task ClosePortalsAsync(Func<Portal, bool> matches)
    {
        foreach (var (name, _) in _portals.Where(it => matches(it.Value)).ToList())
            await ClosePortalAsync(name);
    }
}
