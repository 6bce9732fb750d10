using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Millrace.Protocol.Messages;
using Millrace.Protocol.Wire;

namespace Millrace.Unit.Broker.Io;

/// <summary>A blocking connection to a broker that can pipeline requests of non-flexible versions.</summary>
internal sealed class NodeClient : IDisposable
{
    public const int TimeoutMs = 20_000;

    public NodeClient(IPEndPoint address, string? from = null)
    {
        Socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { ReceiveTimeout = TimeoutMs };
        if (from is not null)
            Socket.Bind(new IPEndPoint(IPAddress.Parse(from), 0));
        Socket.Connect(address);
    }

    public Socket Socket { get; }

    /// <summary>Sends the requests in one write.</summary>
    public void Send(params (ApiKey Api, short Version, IMessage Body)[] requests)
    {
        using var writer = new WireWriter();
        foreach (var (api, version, body) in requests)
        {
            var start = writer.Length;
            writer.Int32(0);
            new RequestHeader((short)api, version, 1, "test").Write(writer);
            body.Write(writer, version);
            writer.PatchInt32(start, writer.Length - start - sizeof(int));
        }

        Socket.Send(writer.WrittenSpan);
    }

    public T Receive<T>(short version)
        where T : IMessage, new()
    {
        using var stream = new NetworkStream(Socket);
        var frame = new byte[sizeof(int)];
        stream.ReadExactly(frame);
        stream.ReadExactly(frame = new byte[BinaryPrimitives.ReadInt32BigEndian(frame)]);
        var reader = new WireReader(frame.AsMemory(sizeof(int)));
        return reader.Struct<T>(version);
    }

    public T Call<T>(ApiKey api, short version, IMessage request)
        where T : IMessage, new()
    {
        Send((api, version, request));
        return Receive<T>(version);
    }

    /// <summary>The broker's address in a Metadata response.</summary>
    public string Advertised() =>
        Call<MetadataResponse>(ApiKey.Metadata, 1, new MetadataRequest { Topics = [] }).Brokers
            .Select(broker => $"{broker.Host}:{broker.Port}").Single();

    public void AssertClosed() => Assert.Equal(0, Socket.Receive(new byte[1]));

    public void Dispose() => Socket.Dispose();
}
