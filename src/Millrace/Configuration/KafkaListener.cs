using Millrace.Broker;
using Millrace.Core.Configs;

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
        var colon = address.LastIndexOf(':');
        return colon >= (hasName ? 0 : 1) && ushort.TryParse(address.AsSpan(colon + 1), out var port)
            ? new KafkaListener(name, address[..colon].Trim('[', ']'), port, hasName)
            : new KafkaListener(name, address, null, hasName);
    }
}
