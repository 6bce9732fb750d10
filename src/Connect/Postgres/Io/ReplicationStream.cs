using System.Buffers.Binary;
using System.Globalization;
using Millrace.Connect.Config;

namespace Millrace.Connect.Postgres.Io;

/// <summary>
/// The stream of a logical replication slot: bytes in, confirmed positions out. Owned by the task that streams; one
/// reader. A timer of its own sends the status, so that the server hears from us however busy the reader is.
/// Invariants: 1. only a position given to <see cref="Confirm"/> is ever confirmed to the server, and it never moves
/// back. 2. Status messages do not interleave. 3. A keepalive does not count as received: so the server repeats it
/// after each status until it is confirmed, and none that came at a bad moment is missed.
/// </summary>
internal sealed class ReplicationStream : IAsyncDisposable
{
    private const int FirstWithStreaming = 14;
    private const long MicrosFrom1970To2000 = 946_684_800_000_000;
    private const long LateMicros = 250_000;
    private const int WorthReading = 16 * 1024;
    private static readonly TimeSpan Gathering = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ConfirmTick = TimeSpan.FromMilliseconds(500);

    private readonly ReplicationConnection _connection;
    private readonly TimeSpan _interval;
    private readonly bool _confirms;
    private readonly SilenceWatch _silence;
    private readonly SemaphoreSlim _writing = new(1, 1);
    private readonly CancellationTokenSource _stop = new();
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
        _confirmed = request.Confirms ? (long)request.Start.Value : 0;
        _received = (long)request.Start.Value;
    }

    /// <summary>The encoding of the text in its messages; null for UTF-8.</summary>
    public ServerEncoding? ServerEncoding => _connection.ServerEncoding;

    public Lsn Confirmed => new((ulong)Volatile.Read(ref _confirmed));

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
        var timeout = await SilenceWatch.AgreeAsync(connection, cancellation);
        await connection.StartCopyBothAsync(string.Create(CultureInfo.InvariantCulture,
            $"START_REPLICATION SLOT {PostgresEndpoint.Quoted(request.Slot)} LOGICAL {request.Start} " +
            $"({protocol}, publication_names {names}{more})"), cancellation);
        var stream = new ReplicationStream(connection, request, timeout);
        stream._watching = stream._silence.RunAsync(stream._stop.Token);
        stream._statusLoop = stream.StatusLoopAsync();
        return stream;
    }

    /// <summary>The next message that is already here. Its payload is valid until <see cref="FillAsync"/>.</summary>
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
                    if (frame.Payload.Span is [(byte)'B', ..] and { Length: >= 17 } begin)
                        _isServerLate = IsLate(sent: body.Span[17..], committed: begin[9..]);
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
                ?? new EndOfStreamException("status could not be sent to PostgreSQL", _statusLoop.Exception);
        return _isServerLate && _connection is { IsLocal: true, Available: < WorthReading }
            ? GatherAsync(cancellation)
            : _connection.Input.FillAsync(cancellation);
    }

    /// <summary>Everything before <paramref name="lsn"/> is safe in the log: the server may forget it.</summary>
    public void Confirm(Lsn lsn)
    {
        if (_confirms && lsn > Confirmed)
            Volatile.Write(ref _confirmed, (long)lsn.Value);
    }

    /// <summary>Tells the server how far we are.</summary>
    /// <param name="cancellation">Ends the wait for the connection.</param>
    /// <param name="wantsKeepalive">Whether it is to say how far it is.</param>
    public async Task SendStatusAsync(CancellationToken cancellation, bool wantsKeepalive = false)
    {
        var confirmed = Confirmed.Value;
        var message = new byte[34];
        message[0] = (byte)'r';
        BinaryPrimitives.WriteUInt64BigEndian(message.AsSpan(1),
            Math.Max((ulong)Volatile.Read(ref _received), confirmed));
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

    /// <summary>A last status at an orderly stop; a server that is gone learns the position at the next start.
    /// </summary>
    public async Task TrySendStatusAsync()
    {
        try
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(2));
            await SendStatusAsync(timeout.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException or InvalidOperationException)
        {
            // The stored position counts, not what the server remembers of it.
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

    /// <summary>Both times are of the server's clock.</summary>
    private static bool IsLate(ReadOnlySpan<byte> sent, ReadOnlySpan<byte> committed) =>
        BinaryPrimitives.ReadInt64BigEndian(sent) - BinaryPrimitives.ReadInt64BigEndian(committed) > LateMicros;

    /// <summary>The walsender sends each row alone, and on loopback pays for its delivery too: when it is late, it
    /// catches up sooner with a reader that comes now and then.</summary>
    private async ValueTask GatherAsync(CancellationToken cancellation)
    {
        await Task.Delay(Gathering, cancellation);
        await _connection.Input.FillAsync(cancellation);
    }

    private void Received(ulong lsn)
    {
        if (lsn > (ulong)Volatile.Read(ref _received))
            Volatile.Write(ref _received, (long)lsn);
    }

    /// <summary>A status each interval, and sooner when the confirmed position has moved.</summary>
    private async Task StatusLoopAsync()
    {
        using var timer = new PeriodicTimer(_interval < ConfirmTick ? _interval : ConfirmTick);
        var sent = Confirmed;
        var silent = 0L;
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            silent += timer.Period.Ticks;
            var wantsKeepalive = _silence.TakeReplyRequest();
            if (!wantsKeepalive && Confirmed == sent && silent < _interval.Ticks)
                continue;
            sent = Confirmed;
            silent = 0;
            await SendStatusAsync(_stop.Token, wantsKeepalive);
        }
    }
}

/// <summary>What is asked of the server.</summary>
/// <param name="Start">Where the stream begins.</param>
internal sealed record StreamRequest(string Slot, string Publication, Lsn Start, int ServerVersion)
{
    public required TimeSpan StatusInterval { get; init; }

    /// <summary>False: the slot moves only when somebody else moves it.</summary>
    public bool Confirms { get; init; } = true;

    /// <summary>The server is to send no transaction before its commit.</summary>
    public bool NeedsWholeTransactions { get; init; }

    /// <summary>Further options of pgoutput.</summary>
    public IReadOnlyList<(string Name, string Value)> Options { get; init; } = [];

    /// <summary>Reads slot.stream.params.</summary>
    /// <exception cref="ConfigException">It is no list, or an option in it is ours to choose.</exception>
    public static IReadOnlyList<(string Name, string Value)> OptionsOf(ConnectorConfig config)
    {
        const string Property = "slot.stream.params";
        const StringSplitOptions Clean = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        var text = config.String(Property);
        return [.. text.Split(';', Clean).Select(part =>
        {
            var option = part.Split('=', 2, StringSplitOptions.TrimEntries);
            return option.Length < 2 || option[0] is "proto_version" or "publication_names" or "streaming" or "messages"
                or "binary" or "two_phase"
                ? throw new ConfigException(Property, text, "must be name=value;... of options, such as origin, that "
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
