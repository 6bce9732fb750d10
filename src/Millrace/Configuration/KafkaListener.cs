using Millrace.Base.Config;
using Millrace.Broker;

namespace Millrace.Configuration;

/// <summary>One entry of <c>listeners</c> or <c>advertised.listeners</c>: <c>NAME://HOST:PORT</c>.</summary>
/// <param name="Name">In upper case; PLAINTEXT where the entry is only HOST:PORT.</param>
/// <param name="Host">Without brackets; empty where the entry has none.</param>
/// <param name="Port">Null where the entry is malformed.</param>
/// <param name="HasName">False where the entry is only HOST:PORT.</param>
internal sealed record KafkaListener(string Name, string Host, int? Port, bool HasName)
{
    public static List<KafkaListener> ParseAll(string text) => [.. ConfigText.Items(text).Select(Parse)];

    private static KafkaListener Parse(string entry)
    {
        var parts = entry.Split("://", 2);
        var (hasName, address) = (parts.Length == 2, parts[^1]);
        var name = hasName ? parts[0].ToUpperInvariant() : BrokerListener.DefaultName;
        return HostPort.Parse(address, allowEmptyHost: hasName) is var (host, port)
            ? new KafkaListener(name, host, port, hasName)
            : new KafkaListener(name, address, null, hasName);
    }
}
