using Confluent.Kafka;

namespace Millrace.Clients.Quick;

internal static class Discarding
{
    /// <summary>Destroys a client on another thread, because librdkafka sometimes never returns from that.</summary>
    public static void Discard(this IClient client) => new Thread(client.Dispose) { IsBackground = true }.Start();
}
