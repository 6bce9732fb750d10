using System.Buffers.Binary;
using System.Globalization;
using Millrace.Client;
using Millrace.Connect.Config;
using Millrace.Connect.Postgres.Config;
using Millrace.Connect.Postgres.Sessions;
using Millrace.Connect.Postgres.Sessions.Io;

namespace Millrace.Connect.Postgres.Replication.Io;

/// <summary>
/// The stream of a logical replication slot: bytes in, confirmed positions out. Owned by the streaming task; one
/// reader. A timer sends status updates, so that the server gets them however busy the reader is. Invariants:
/// 1. Only a position passed to <see cref="Confirm"/> is confirmed to the server, and it never decreases.
/// 2. Status messages do not interleave.
/// 3. A keepalive's position does not count as received, so the server repeats it after each status until it is
/// confirmed, and none is missed.
/// </summary>
internal sealed class ReplicationStream : IAsyncDisposable
{
    private const int FirstWithStreaming = 14;
    private const long MicrosFrom1970To2000 = 946_684_800_000_000;
    private const long LateMicros = 250_000;
    private const int MinReadBytes = 16 * 1024;
    private static readonly TimeSpan GatherDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ConfirmTick = TimeSpan.FromMilliseconds(500);

    private readonly ReplicationConnection _connection;
    private readonly TimeSpan _interval;
    private readonly bool _confirms;
    private readonly SilenceWatch _silence;
    private readonly SemaphoreSlim _writing = new(1, 1);
    private readonly CancellationTokenSource _stop = new();
    private readonly DelayedPositions? _delayed;
    private readonly StandbyGuard? _guard;
    private long _stored;
    private long _confirmed;
    private long _received;
    private bool _isServerLate;
    private Task _statusLoop = Task.CompletedTask;
    private Task _watching = Task.CompletedTask;

    private ReplicationStream(ReplicationConnection connection, StreamRequest request, TimeSpan timeout)
    {
        _connection = connection;
        _silence = new SilenceWatch(connection, timeout);

        // The walsender has the same timeout, and must get a status in time also while the reader is busy.
        _interval = timeout > TimeSpan.Zero && timeout / 4 < request.StatusInterval
            ? timeout / 4 + TimeSpan.FromMilliseconds(1) : request.StatusInterval;
        _confirms = request.Confirms;
        _delayed = request.ConfirmDelay;
        _stored = request.Confirms ? (long)request.Start.Value : 0;
        _confirmed = _delayed is null ? _stored : 0;
        _guard = request.Guard;
        _received = (long)request.Start.Value;
    }

    /// <summary>The encoding of the text in its messages; null for UTF-8.</summary>
    public ServerEncoding? ServerEncoding => _connection.ServerEncoding;

    private Lsn Confirmed => new((ulong)Volatile.Read(ref _confirmed));

    /// <summary>Commits that wait for this stream must not wait for the delay too.</summary>
    private DelayedPositions? Delay => _guard?.Role == StandbyRole.Required ? null : _delayed;

    private ulong Limit => _guard?.Limit ?? ulong.MaxValue;

    private Lsn Stored => new((ulong)Volatile.Read(ref _stored));

    /// <summary>Starts streaming; takes over the connection. From version 14 on the server sends large transactions
    /// while they are in progress instead of keeping them.</summary>
    public static async Task<ReplicationStream> StartAsync(ReplicationConnection connection, StreamRequest request,
        CancellationToken cancellation)
    {
        var names = PostgresEndpoint.Literal(PostgresEndpoint.Quoted(request.Publication));
        var more = string.Concat(request.Options.Select(
            o => $", {PostgresEndpoint.Quoted(o.Name)} {PostgresEndpoint.Literal(o.Value)}"));
        var protocol = request.ServerVersion < FirstWithStreaming ? "proto_version '1'"
            : $"proto_version '2', streaming '{(request.NeedsWholeTransactions ? "off" : "on")}', messages 'true'";
        if (request.Guard is { } guard)
        {
            guard.Take((await connection.QueryAsync(SynchronousStandbys.Sql, cancellation))[0][0] ?? "", request.Start);
            if (guard.Refusal is { } refusal)
                throw refusal;
        }
        var timeout = await SilenceWatch.NegotiateTimeoutAsync(connection, cancellation);
        await connection.StartCopyBothAsync(string.Create(CultureInfo.InvariantCulture,
            $"START_REPLICATION SLOT {PostgresEndpoint.Quoted(request.Slot)} LOGICAL {request.Start} " +
            $"({protocol}, publication_names {names}{more})"), cancellation);
        var stream = new ReplicationStream(connection, request, timeout);
        stream._watching = stream._silence.RunAsync(stream._stop.Token);
        stream._statusLoop = stream.StatusLoopAsync();
        return stream;
    }

    /// <summary>Returns the next buffered message. Its payload is valid until <see cref="FillAsync"/>.</summary>
    public bool TryRead(out ReplicationFrame frame)
    {
        frame = default;
        while (_connection.Input.TryRead(out var type, out var body))
        {
            if (type == 'E')
                throw ReplicationConnection.Error(body.Span);
            if (type == 'c')
                throw new EndOfStreamException("PostgreSQL ended the replication stream");
            if (type != 'd' || body.Length == 0)
                continue;
            switch ((char)body.Span[0])
            {
                case 'w' when body.Length >= 25:
                    var start = new Lsn(BinaryPrimitives.ReadUInt64BigEndian(body.Span[1..]));
                    Received(BinaryPrimitives.ReadUInt64BigEndian(body.Span[9..]));
                    frame = new ReplicationFrame(start, default, false, body[25..]);
                    _isServerLate = frame.Payload.Span switch
                    {
                        [(byte)'B', ..] and { Length: >= 17 } begin =>
                            IsLate(sent: body.Span[17..], committed: begin[9..]),
                        [(byte)'S', ..] => true, // A block of a transaction in progress has filled the server's memory.
                        [(byte)'E', ..] => false,
                        _ => _isServerLate,
                    };
                    return true;
                case 'k' when body.Length >= 18:
                    var end = new Lsn(BinaryPrimitives.ReadUInt64BigEndian(body.Span[1..]));
                    frame = new ReplicationFrame(default, end, body.Span[17] == 1, default);
                    _isServerLate = false;
                    return true;
                default:
                    throw new InvalidDataException("unknown message in the replication stream");
            }
        }
        return false;
    }

    public ValueTask FillAsync(CancellationToken cancellation)
    {
        if (_statusLoop.IsFaulted)
            throw _connection.Input.Aborted
                ?? new EndOfStreamException("cannot send a status update to PostgreSQL", _statusLoop.Exception);
        return _isServerLate && _connection is { IsLocal: true, Available: < MinReadBytes }
            ? GatherAsync(cancellation)
            : ReceiveAsync(cancellation);
    }

    /// <summary>
    /// Marks everything before <paramref name="lsn"/> as durable in Kafka, so the server may discard that WAL.
    /// </summary>
    public void Confirm(Lsn lsn)
    {
        if (_confirms && lsn > Stored)
            Volatile.Write(ref _stored, (long)lsn.Value);
    }

    /// <summary>Sends a standby status update with the received and confirmed positions.</summary>
    /// <param name="cancellation">Cancels the wait for the connection.</param>
    /// <param name="wantsKeepalive">Whether to request a keepalive with the server's position.</param>
    public Task SendStatusAsync(CancellationToken cancellation, bool wantsKeepalive = false) =>
        SendStatusAsync(Confirmed.Value, wantsKeepalive, cancellation);

    /// <summary>
    /// Answers the server's request. A server that shuts down waits until all is confirmed, or until all is received if
    /// the reply confirms nothing. So a delayed confirmation is left out.
    /// </summary>
    public Task ReplyAsync(CancellationToken cancellation) =>
        SendStatusAsync(Delay is null ? Confirmed.Value : 0, wantsKeepalive: false, cancellation);

    private async Task SendStatusAsync(ulong confirmed, bool wantsKeepalive, CancellationToken cancellation)
    {
        var message = new byte[34];
        message[0] = (byte)'r';
        var written = Math.Max((ulong)Volatile.Read(ref _received), Stored.Value);
        if (confirmed != 0) // With synchronous_commit=remote_write, this position then releases commits.
            written = Math.Max(confirmed, Math.Min(written, Limit));
        BinaryPrimitives.WriteUInt64BigEndian(message.AsSpan(1), written);
        BinaryPrimitives.WriteUInt64BigEndian(message.AsSpan(9), confirmed);
        BinaryPrimitives.WriteUInt64BigEndian(message.AsSpan(17), confirmed);
        var now = (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;
        BinaryPrimitives.WriteInt64BigEndian(message.AsSpan(25), now - MicrosFrom1970To2000);
        message[33] = wantsKeepalive ? (byte)1 : (byte)0;
        await _writing.WaitAsync(cancellation);
        try
        {
            await _connection.SendAsync('d', message, cancellation);
        }
        finally
        {
            _writing.Release();
        }
    }

    /// <summary>
    /// Sends a last status update on clean shutdown. An unreachable server gets the position at the next start.
    /// </summary>
    public async Task TrySendStatusAsync()
    {
        try
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            if (Delay is null && _guard?.Refusal is null)
                Volatile.Write(ref _confirmed, (long)Stored.Value);
            await SendStatusAsync(timeout.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or InvalidOperationException)
        {
            // The stored offset is authoritative, so a lost status update is harmless.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _statusLoop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _connection.DisposeAsync();
        _stop.Dispose();
        _writing.Dispose();
    }

    /// <summary>Whether the walsender lags behind the commit. Both timestamps come from the server's clock.</summary>
    private static bool IsLate(ReadOnlySpan<byte> sent, ReadOnlySpan<byte> committed) =>
        BinaryPrimitives.ReadInt64BigEndian(sent) - BinaryPrimitives.ReadInt64BigEndian(committed) > LateMicros;

    /// <summary>
    /// Delays a read so that rows accumulate. The walsender sends each row separately, and on loopback also pays for
    /// its delivery, so a lagging one catches up sooner when reads are batched.
    /// </summary>
    private async ValueTask GatherAsync(CancellationToken cancellation)
    {
        _connection.IsMuted = true;
        await Task.Delay(GatherDelay, cancellation);
        await ReceiveAsync(cancellation);
    }

    private ValueTask ReceiveAsync(CancellationToken cancellation)
    {
        var filling = _connection.Input.FillAsync(cancellation);
        if (!filling.IsCompleted)
            _connection.IsMuted = false;
        return filling;
    }

    private void Received(ulong lsn)
    {
        if (lsn > (ulong)Volatile.Read(ref _received))
            Volatile.Write(ref _received, (long)lsn);
    }

    /// <summary>Sends a status update every interval, and sooner when the confirmed position has advanced.</summary>
    private async Task StatusLoopAsync()
    {
        var tick = _interval < ConfirmTick ? _interval : ConfirmTick;
        var sent = Confirmed;
        var silent = 0L;
        while (true)
        {
            await SharedTicks.NextAsync(tick, _stop.Token);
            if (_guard?.Refusal is { } refusal)
            {
                _connection.Abort(refusal);
                return;
            }
            var due = Math.Min((Delay?.Next(Stored, Environment.TickCount64) ?? Stored).Value, Limit);
            if (due > Confirmed.Value)
                Volatile.Write(ref _confirmed, (long)due);
            silent += tick.Ticks;
            var wantsKeepalive = _silence.TakeReplyRequest();
            if (!wantsKeepalive && Confirmed == sent && silent < _interval.Ticks)
                continue;
            sent = Confirmed;
            silent = 0;
            await SendStatusAsync(_stop.Token, wantsKeepalive);
        }
    }
}

/// <summary>The parameters of START_REPLICATION.</summary>
/// <param name="Start">The LSN at which the stream starts.</param>
internal sealed record StreamRequest(string Slot, string Publication, Lsn Start, int ServerVersion)
{
    public required TimeSpan StatusInterval { get; init; }

    /// <summary>Whether the connector confirms positions. If false, only another client advances the slot.</summary>
    public bool Confirms { get; init; } = true;

    /// <summary>Decides when a stored position is confirmed; null for at once.</summary>
    public DelayedPositions? ConfirmDelay { get; init; }

    /// <summary>Null for a stream that confirms nothing.</summary>
    public StandbyGuard? Guard { get; init; }

    /// <summary>Whether to disable streaming of in-progress transactions.</summary>
    public bool NeedsWholeTransactions { get; init; }

    /// <summary>Further options of pgoutput.</summary>
    public IReadOnlyList<(string Name, string Value)> Options { get; init; } = [];

    /// <summary>Reads slot.stream.params.</summary>
    /// <exception cref="ConfigException">The list is malformed, or has an option that the connector sets.</exception>
    public static IReadOnlyList<(string Name, string Value)> OptionsOf(ConnectorConfig config)
    {
        const StringSplitOptions Clean = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        var text = config[PostgresProperties.SlotStreamParams];
        return [.. text.Split(';', Clean).Select(part =>
        {
            var option = part.Split('=', 2, StringSplitOptions.TrimEntries);
            return option.Length < 2 || option[0] is "proto_version" or "publication_names" or "streaming" or "messages"
                or "binary" or "two_phase"
                ? throw new ConfigException(PostgresProperties.SlotStreamParams, text,
                    "must be name=value;... of options, such as origin, that "
                    + "the connector does not set itself")
                : (option[0], option[1]);
        })];
    }
}

/// <summary>A message of the stream: decoded change bytes, or a keepalive.</summary>
/// <param name="Start">Position of the change; 0 for messages without one.</param>
/// <param name="KeepaliveEnd">Keepalive: the server has sent everything before this position.</param>
/// <param name="ReplyRequested">Keepalive: the server wants a status at once.</param>
internal readonly record struct ReplicationFrame(
    Lsn Start, Lsn KeepaliveEnd, bool ReplyRequested, ReadOnlyMemory<byte> Payload)
{
    public bool IsKeepalive => Payload.IsEmpty;
}
