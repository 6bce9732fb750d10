using System.Buffers.Binary;
using System.Net;
using System.Text;
using Millrace.Base;
using Millrace.Broker.Sasl;

namespace Millrace.Broker.Io.Logins;

/// <summary>
/// The SASL exchange that opens an etcd tunnel through a SASL controller listener. etcd holds the ACLs and knows none
/// itself, so the caller must be this node's own user or a super user. Thread-safe; not for a connection's loop.
/// The caller sends a mark and the mechanism. Then messages alternate, each after its 32-bit size. A refusal closes.
/// </summary>
/// <param name="own">This node's login.</param>
internal sealed class TunnelLogins(NodeLogin own)
{
    /// <summary>No Kafka frame begins with this byte.</summary>
    private const byte Mark = 0xFD;

    private const int MaxMessageBytes = 64 << 10;

    /// <summary>The logins of the node and its controller listener. Set before that listener accepts.</summary>
    public (NodeLogins Node, ListenerLogins Listener) Accepting { get; set; }

    /// <exception cref="IOException">The login failed.</exception>
    public async Task LogInAsync(Stream stream, CancellationToken stop)
    {
        var client = await own.BeginAsync().WaitAsync(stop).ConfigureAwait(false);
        try
        {
            await stream.WriteAsync((byte[])[Mark, .. Framed(client.Mechanism)], stop).ConfigureAwait(false);
            for (var message = client.First; message is not null;)
            {
                await stream.WriteAsync(Framed(message), stop).ConfigureAwait(false);
                message = client.Next(Encoding.UTF8.GetString(await ReadAsync(stream, stop).ConfigureAwait(false)));
            }
        }
        catch (Exception failure) when (failure is IOException or InvalidDataException)
        {
            throw new IOException(
                $"it does not accept this node's {client.Mechanism} login; its log has the reason", failure);
        }
    }

    /// <exception cref="IOException">The login failed, which is reported.</exception>
    public async Task AcceptAsync(Stream stream, IPAddress caller, CancellationToken stop)
    {
        var (node, listener) = Accepting;
        var mark = new byte[1];
        await stream.ReadExactlyAsync(mark, stop).ConfigureAwait(false);
        var mechanism = mark[0] != Mark ? ""
            : Encoding.UTF8.GetString(await ReadAsync(stream, stop).ConfigureAwait(false));
        var (last, login) = listener.Begin(mechanism) is { } exchange
            ? await RunAsync(exchange, stream, stop).ConfigureAwait(false)
            : ("", Login.Refused("it uses none of the listener's mechanisms"));
        if (login.Principal is { } principal && (login.TokenId is not null
            || (principal.Name != listener.Own!.User && !node.Authorizer.IsSuperUser($"{principal}"))))
            login = Login.Refused("it is not a node: its principal is not in super.users", principal.Name);
        node.Audit(login, mechanism, listener.Settings.Listener, caller, clientId: "etcd");
        if (login.Principal is null)
        {
            node.Log($"Refused an etcd connection from {caller.As("client_host")}: "
                + $"{login.Reason.As("reason")}.");
            await Task.Delay(TimeSpan.FromMilliseconds(listener.Settings.FailureDelayMs), stop).ConfigureAwait(false);
            throw new IOException(login.Reason);
        }

        await stream.WriteAsync(Framed(last), stop).ConfigureAwait(false);
    }

    /// <summary>Returns the outcome with the server's last message, which is not yet sent.</summary>
    private static async Task<(string Last, Login Login)> RunAsync(
        SaslExchange exchange, Stream stream, CancellationToken stop)
    {
        while (true)
        {
            var message = await ReadAsync(stream, stop).ConfigureAwait(false);
            var step = await exchange.StepAsync(message).ConfigureAwait(false);
            if (step.Outcome is { } login)
                return (step.Challenge, login);
            await stream.WriteAsync(Framed(step.Challenge), stop).ConfigureAwait(false);
        }
    }

    private static byte[] Framed(string message)
    {
        byte[] frame = [0, 0, 0, 0, .. Encoding.UTF8.GetBytes(message)];
        BinaryPrimitives.WriteInt32BigEndian(frame, frame.Length - sizeof(int));
        return frame;
    }

    private static async Task<byte[]> ReadAsync(Stream stream, CancellationToken stop)
    {
        var prefix = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(prefix, stop).ConfigureAwait(false);
        var message = BinaryPrimitives.ReadInt32BigEndian(prefix) is >= 0 and <= MaxMessageBytes and var size
            ? new byte[size]
            : throw new IOException($"a SASL message may have at most {MaxMessageBytes} bytes");
        await stream.ReadExactlyAsync(message, stop).ConfigureAwait(false);
        return message;
    }
}
