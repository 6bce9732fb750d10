using System.Net;
using Millrace.Core.Configs;

namespace Millrace.Configuration;

/// <summary>
/// One of Kafka's listeners, <c>NAME://HOST:PORT</c>. The server has one, that of its clients: what Kafka says of
/// others, such as the controllers', is read to find it.
/// </summary>
internal sealed record KafkaListener(string Name, string Address)
{
    private const string Plaintext = "PLAINTEXT";

    /// <summary>The clients' one.</summary>
    /// <param name="listeners">The value of listeners.</param>
    /// <param name="controllers">That of controller.listener.names.</param>
    /// <param name="protocols">That of listener.security.protocol.map.</param>
    /// <exception cref="InvalidConfigException">There is not one, or it wants more than plain text.</exception>
    public static KafkaListener OfClients(string listeners, string controllers, string protocols)
    {
        var served = All(listeners, "0.0.0.0")
            .Where(each => !ConfigText.Items(controllers).Contains(each.Name)).ToList();
        if (served is not [var only])
        {
            throw new InvalidConfigException("listeners", listeners,
                "there is one listener, for clients: keep that; controller.listener.names tells which are not");
        }

        var protocol = ConfigText.Items(protocols).Select(pair => pair.Split(':'))
            .FirstOrDefault(pair => pair is [var name, _] && name == only.Name)?[1] ?? only.Name;
        return protocol == Plaintext ? only : throw new InvalidConfigException("listeners", listeners,
            $"{protocol} is not there yet, only {Plaintext}: keep the port where only those come who may read all");
    }

    /// <summary>Where clients of this listener are told to come to.</summary>
    /// <param name="advertised">The value of advertised.listeners.</param>
    /// <exception cref="InvalidConfigException">Others are said, and this one is not.</exception>
    public string Advertised(string advertised)
    {
        var all = All(advertised, Dns.GetHostName()).ToList();
        return (all.Count > 1 ? all.Find(each => each.Name == Name) : all.FirstOrDefault())?.Address
            ?? throw new InvalidConfigException("advertised.listeners", advertised, $"says nothing of {Name}://");
    }

    private static IEnumerable<KafkaListener> All(string listeners, string defaultHost) =>
        ConfigText.Items(listeners).Select(listener =>
            listener.Split("://", 2) is not [var name, var address] ? new KafkaListener(Plaintext, listener)
            : new KafkaListener(name, address.StartsWith(':') ? defaultHost + address : address));
}
