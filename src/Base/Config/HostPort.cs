using System.Globalization;

namespace Millrace.Base.Config;

/// <summary>A host and a port as settings write them: <c>kafka1:9092</c> or <c>[::1]:9092</c>.</summary>
/// <param name="Host">A name or an address, without brackets.</param>
/// <param name="Port">From 0 to 65535.</param>
public readonly record struct HostPort(string Host, int Port)
{
    /// <summary>Parses HOST:PORT; null if the text has no valid port, or no host where one is required.</summary>
    /// <param name="text">The address.</param>
    /// <param name="allowEmptyHost">Accepts <c>:9092</c>, which for a listener means every interface.</param>
    public static HostPort? Parse(string text, bool allowEmptyHost = false)
    {
        var colon = text.LastIndexOf(':');
        if (colon < 0 || !ushort.TryParse(text.AsSpan(colon + 1), CultureInfo.InvariantCulture, out var port))
            return null;
        var host = text[..colon].Trim('[', ']');
        return host.Length > 0 || allowEmptyHost ? new HostPort(host, port) : null;
    }

    /// <summary>Parses HOST or HOST:PORT; an IPv6 address needs brackets to have a port. Null if malformed.</summary>
    public static HostPort? Parse(string text, int defaultPort)
    {
        var colon = text.LastIndexOf(':');
        var hasPort = text.StartsWith('[') ? colon > text.IndexOf(']') : colon >= 0 && colon == text.IndexOf(':');
        return hasPort ? Parse(text) : text.Trim('[', ']') is { Length: > 0 } host ? new(host, defaultPort) : null;
    }

    /// <summary>Parses a comma-separated list such as bootstrap.servers; null if any entry is malformed.</summary>
    public static List<HostPort>? ParseList(string text)
    {
        var addresses = new List<HostPort>();
        foreach (var entry in ConfigText.Parts(text))
        {
            if (entry.Contains('/') || Parse(entry) is not { } address)
                return null;
            addresses.Add(address);
        }
        return addresses;
    }

    /// <summary>Parses bootstrap.servers. Like Kafka's client, it ignores a prefix such as PLAINTEXT://.</summary>
    public static List<HostPort>? ParseBootstrap(string text) => ParseList(string.Join(',', ConfigText.Parts(text)
        .Select(entry => entry.Split("://", 2) is [var name, var address] && name.All(IsOfName) ? address : entry)));

    public override string ToString() => Host.Contains(':') ? $"[{Host}]:{Port}" : $"{Host}:{Port}";

    private static bool IsOfName(char c) => char.IsAsciiLetterOrDigit(c) || c is '-' or '%' or '.' or '_';
}
